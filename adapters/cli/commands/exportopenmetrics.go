package commands

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/adapters/format/openmetrics"
	"github.com/raftmetrics/raftmetrics/adapters/format/promtsdb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	formatOpenMetrics = "openmetrics"
	// windowSamplesMax is the number of samples above which a time range is exported in halves.
	windowSamplesMax = 500_000
	// windowMillisMax keeps a range below the longest duration of PromQL.
	windowMillisMax = 100 * 365 * 24 * 3_600_000
	// splitFailuresMax bounds the consecutive failures after which a range is halved. That many reduce the longest one
	// to seconds.
	splitFailuresMax = 30
)

// openMetricsExport writes metrics as PromQL's range selectors return them, so that Prometheus computes the same
// results from them: in milliseconds, with NaN and infinities, and with OTLP deltas as totals.
type openMetricsExport struct {
	*session
	options  *exportOptions
	out      *bufio.Writer
	progress *cli.Progress

	tags       url.Values // the parameters of --tag
	failures   int        // since the last success
	warnings   []string
	quoted     map[string]bool  // metrics that only Prometheus 3 reads
	histograms map[string]bool  // metrics with native histograms
	spellings  bounds.Spellings // of --bounds-from
	unknown    map[string]bool  // metrics whose spelling they do not show
}

func (e *openMetricsExport) run(ctx context.Context, names []string) error {
	e.tags = url.Values{}
	e.quoted = map[string]bool{}
	e.histograms = map[string]bool{}
	e.unknown = map[string]bool{}
	if err := e.loadSpellings(ctx); err != nil {
		return fmt.Errorf("read --bounds-from: %w", err)
	}
	// A block that ends in the future would make Prometheus reject its scrapes until then.
	now, err := e.Now(ctx)
	if err = errors.Join(err, e.addTags(e.tags)); err != nil {
		return err
	}
	from, to, err := e.rangeMillis(ctx, 0, now.UnixMilli())
	if err != nil {
		return err
	}
	if from > to {
		return fault.Field("--from", "is after --to, which is now by default", "an earlier time")
	}
	for _, name := range names {
		e.progress.Step("export %s", name)
		if err := e.exportRange(ctx, name, from, to); err != nil {
			return fmt.Errorf("export %s: %w", name, err)
		}
	}
	_, _ = e.out.WriteString(openmetrics.End) // Flush returns the error.
	if err := e.out.Flush(); err != nil {
		return err
	}
	e.progress.End()
	e.warn(e.warnings)
	if len(e.quoted) > 0 {
		e.warn([]string{"only promtool 3 reads the metric or label names of " + show.Abbreviate(sortedKeys(e.quoted))})
	}
	if len(e.unknown) > 0 {
		e.warn([]string{"--bounds-from does not show how to spell some bounds of " +
			show.Abbreviate(sortedKeys(e.unknown)) +
			", so those series may not continue; let Prometheus scrape them into that directory, and export again"})
	}
	if len(e.histograms) > 0 {
		return fault.Newf(fault.Unprocessable, "native_histograms", "all was exported but the native histograms of "+
			"%s, which OpenMetrics cannot hold; Prometheus can query them by remote read",
			show.Abbreviate(sortedKeys(e.histograms)))
	}
	return nil
}

func (e *openMetricsExport) loadSpellings(ctx context.Context) error {
	if e.options.boundsFrom == "" {
		return nil
	}
	parts, err := promtsdb.Open(e.options.boundsFrom)
	if err != nil {
		return err
	}
	e.spellings = bounds.Spellings{}
	for _, p := range parts {
		e.progress.Step("read the bounds of %s", p.Name())
		if err := p.EachLabels(ctx, e.spellings.Add); err != nil { // Other parts have mostly the same series.
			e.warnings = append(e.warnings, "--bounds-from: "+err.Error())
		}
	}
	return errors.Join(ctx.Err(), promtsdb.Close(parts))
}

// rawSeries is a series in the result of a range selector.
type rawSeries struct {
	Metric     map[string]string
	Values     [][2]any
	Histograms json.RawMessage
}

var errWindowTooLarge = errors.New("the range has too many samples")

// exportRange writes the samples of a metric between two times, inclusive. It halves the range itself, because it
// exports the results of PromQL, which have no pages.
func (e *openMetricsExport) exportRange(ctx context.Context, name string, from, to int64) error {
	found, err := e.fetchRange(ctx, name, from, to)
	if err == nil {
		e.failures = 0
		return e.write(name, found)
	}
	if !errors.Is(err, errWindowTooLarge) {
		e.failures++
		// The count omits histograms and NaNs, and a small server has less memory than a window needs.
		isTooLarge := slices.Contains([]string{"execution", "timeout", "too_many_samples"}, fault.From(err).Code())
		if !isTooLarge || from == to || e.failures > splitFailuresMax {
			return err
		}
	}
	middle := from + (to-from)/2
	if err := e.exportRange(ctx, name, from, middle); err != nil {
		return err
	}
	return e.exportRange(ctx, name, middle+1, to)
}

func (e *openMetricsExport) fetchRange(ctx context.Context, name string, from, to int64) ([]rawSeries, error) {
	query := maps.Clone(e.tags)
	query.Set("from", time.UnixMilli(from).UTC().Format(time.RFC3339Nano))
	query.Set("to", time.UnixMilli(to).UTC().Format(time.RFC3339Nano))
	count, err := e.CountSamples(ctx, name, query)
	if err != nil && fault.KindOf(err) != fault.NotFound {
		return nil, err
	}
	if (count > windowSamplesMax && from < to) || to-from > windowMillisMax {
		return nil, errWindowTooLarge
	}
	var response struct {
		Data     struct{ Result []rawSeries }
		Warnings []string
	}
	query = url.Values{"query": {fmt.Sprintf("%s[%dms]", e.selector(name), to-from+1)}, "time": query["to"]}
	_, err = e.Do(ctx, client.Request{Path: "/api/v1/query", Query: query}, func(body io.Reader) error {
		return json.NewDecoder(e.progress.Reader(body)).Decode(&response)
	})
	for _, warning := range response.Warnings {
		if !slices.Contains(e.warnings, warning) {
			e.warnings = append(e.warnings, warning)
		}
	}
	return response.Data.Result, err
}

// selector returns the PromQL for the series of a metric that --tag selects.
func (e *openMetricsExport) selector(name string) string {
	matchers := []string{fmt.Sprintf("__name__=%q", name)}
	for _, key := range sortedKeys(e.tags) {
		var patterns []string
		for _, value := range e.tags[key] {
			patterns = append(patterns, regexp.QuoteMeta(value))
		}
		matchers = append(matchers, fmt.Sprintf("%q=~%q", strings.TrimPrefix(key, "tag."), strings.Join(patterns, "|")))
	}
	return "{" + strings.Join(matchers, ",") + "}"
}

func (e *openMetricsExport) write(name string, found []rawSeries) error {
	// Both spellings of a bound become one series, whose samples promtool needs in order.
	merged := map[string][][2]any{}
	for _, s := range found {
		if e.spellings != nil && !e.spellings.Restore(s.Metric) {
			e.unknown[name] = true
		}
		series, quoted := openmetrics.Series(s.Metric)
		if quoted {
			e.quoted[name] = true
		}
		if len(s.Histograms) > 0 {
			e.histograms[name] = true
		}
		merged[series] = append(merged[series], s.Values...)
	}
	for _, series := range sortedKeys(merged) {
		points := merged[series]
		slices.SortStableFunc(points, func(a, b [2]any) int { return int(client.MillisOf(a) - client.MillisOf(b)) })
		isTied := func(a, b [2]any) bool { return client.MillisOf(a) == client.MillisOf(b) }
		for _, point := range slices.CompactFunc(points, isTied) {
			value, _ := point[1].(string)
			line := openmetrics.AppendSample(e.out.AvailableBuffer(), series, value, client.MillisOf(point))
			if _, err := e.out.Write(line); err != nil {
				return err
			}
		}
	}
	return nil
}
