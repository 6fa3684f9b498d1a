package history

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// A shard compares a sample only with its own series and millisecond. This file handles the three cases in which the
// cluster has it elsewhere: as a rule's result at another time, as the total of a delta series, which the OpenMetrics
// export writes, and with another spelling of its bound.

// overlapSeriesMax is the number of series that one query of resolveOverlaps selects.
const overlapSeriesMax = 500

// histogramBits stands for a stored histogram. It is a NaN that no sample has.
const histogramBits = math.MaxUint64

// findRules finds the metrics that rules write. A dry run waits neither for a server nor for the rules.
func (h *directoryImport) findRules(ctx context.Context) (err error) {
	if !h.options.DryRun {
		h.rules, err = h.awaitSchedules(ctx, h.ToMillis)
	} else if _, err = h.cluster.Now(ctx); err == nil {
		h.rules, err = h.fetchSchedules(ctx)
	}
	if fault.KindOf(err) == fault.Forbidden {
		h.observer.RulesUnreadable()
	} else if err != nil {
		return h.tolerate(fmt.Errorf("check which series rules write: %w", err))
	}
	return nil
}

// findDeltas returns the sorted names of the metrics that have delta series in the hours of a batch. Other times
// may be in an archive that is down.
func (h *directoryImport) findDeltas(ctx context.Context, batch []prompb.TimeSeries) ([]string, error) {
	from, to := int64(math.MaxInt64), int64(math.MinInt64)
	for _, series := range batch {
		for _, sample := range series.Samples {
			from, to = min(from, sample.Timestamp), max(to, sample.Timestamp)
		}
	}
	if from > to {
		return nil, nil
	}
	start, end := time.UnixMilli(from).Truncate(time.Hour), time.UnixMilli(to).Truncate(time.Hour).Add(time.Hour)
	form := url.Values{
		"match[]": {fmt.Sprintf("{%s=%q}", metric.TemporalityTag, metric.TemporalityDelta)},
		"start":   {strconv.FormatInt(start.Unix(), 10)},
		"end":     {strconv.FormatInt(end.Unix(), 10)},
	}
	last := h.deltas.Load()
	if last == nil || last.request != form.Encode() {
		last = &deltaListing{request: form.Encode()}
		if err := h.read(ctx, "/api/v1/label/__name__/values", form, last); err != nil {
			return nil, err
		}
		h.deltas.Store(last)
	}
	return last.Names, nil
}

// deltaListing is a response to findDeltas. Most batches of a block have the same hours, and share one.
type deltaListing struct {
	Names   []string `json:"data"`
	request string
}

// read decodes a response of Prometheus' API.
func (h *directoryImport) read(ctx context.Context, path string, form url.Values, response any) error {
	body, err := h.cluster.FetchWithRetries(ctx, client.Request{
		Method: http.MethodPost, Path: path, ContentType: "application/x-www-form-urlencoded",
		Body: []byte(form.Encode()),
	})
	if err != nil {
		return err
	}
	return json.Unmarshal(body, response)
}

// overlap is where else the cluster may have the samples of a series.
type overlap struct {
	series *prompb.TimeSeries
	key    string
	groups []*rule.GroupStatus
	copies []string // the keys under which PromQL returns them
}

func (h *directoryImport) overlapsOf(batch []prompb.TimeSeries, deltas []string) (all []overlap) {
	var builder labels.ScratchBuilder
	for i := range batch {
		set := batch[i].ToLabels(&builder, nil)
		o := overlap{series: &batch[i], groups: h.rules.groupsOf(set)}
		if _, hasDeltas := slices.BinarySearch(deltas, set.Get(model.MetricNameLabel)); hasDeltas {
			o.copies = append(o.copies, set.String())
		}
		if h.relabeler.NormalizesBounds() {
			if other := set.Map(); bounds.Normalize(other) { // An earlier import may not have known its type.
				o.copies = append(o.copies, labels.FromMap(other).String())
			}
		}
		if len(o.groups)+len(o.copies) > 0 {
			o.key = set.String()
			all = append(all, o)
		}
	}
	return all
}

// resolveOverlaps changes a batch so that none of its samples counts twice.
func (h *directoryImport) resolveOverlaps(ctx context.Context, batch []prompb.TimeSeries) error {
	if h.isBlind() {
		return nil
	}
	deltas, err := h.findDeltas(ctx, batch)
	if err != nil {
		return err
	}
	rest := h.overlapsOf(batch, deltas)
	for size := overlapSeriesMax; len(rest) > 0; {
		chunk := rest[:min(size, len(rest))]
		stored, err := h.fetchStored(ctx, chunk)
		if err != nil {
			if len(chunk) == 1 || client.IsBusy(err) || fault.KindOf(err) == fault.Forbidden {
				return err
			}
			size = len(chunk) / 2 // The query or its result may exceed a limit.
			continue
		}
		rest = rest[len(chunk):]
		for _, o := range chunk {
			h.resolve(o, stored)
		}
	}
	return nil
}

// resolve aligns the results of rules, drops copies, and counts what is not sent.
func (h *directoryImport) resolve(o overlap, stored map[string]map[int64]uint64) {
	all := countSamples(*o.series)
	for _, g := range o.groups {
		alignResults(*o.series, g, stored[o.key])
		dropLaterResults(o.series, g, stored[o.key])
	}
	due := countSamples(*o.series)
	for _, key := range o.copies {
		dropEqual(o.series, stored[key])
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.leftToRules += all - due
	h.mu.total.Present += due - countSamples(*o.series)
}

func dropEqual(series *prompb.TimeSeries, stored map[int64]uint64) {
	series.Samples = slices.DeleteFunc(series.Samples, func(one prompb.Sample) bool {
		bits, found := stored[one.Timestamp]
		return found && bits == math.Float64bits(one.Value)
	})
}

// fetchStored returns the bits of the stored values by series and timestamp, in the time range of the given samples.
func (h *directoryImport) fetchStored(ctx context.Context, overlaps []overlap) (map[string]map[int64]uint64, error) {
	stored := map[string]map[int64]uint64{}
	query := coveringQuery(overlaps)
	if query == nil {
		return stored, nil
	}
	type result struct {
		Metric             map[string]string
		Values, Histograms [][2]any
	}
	var response struct{ Data struct{ Result []result } }
	if err := h.read(ctx, "/api/v1/query", query, &response); err != nil {
		return nil, err
	}
	for _, one := range response.Data.Result {
		values := make(map[int64]uint64, len(one.Values))
		for _, point := range one.Values {
			text, _ := point[1].(string)
			if value, err := strconv.ParseFloat(text, 64); err == nil {
				values[client.MillisOf(point)] = math.Float64bits(value)
			}
		}
		for _, point := range one.Histograms {
			values[client.MillisOf(point)] = histogramBits
		}
		stored[labels.FromMap(one.Metric).String()] = values
	}
	return stored, nil
}

// coveringQuery returns a query for a superset of the floats, and of the results of rules that the samples may replace:
// it restricts the labels that all those series have, except bounds. It returns nil if there are none.
func coveringQuery(overlaps []overlap) url.Values {
	covered := 0
	from, to := int64(math.MaxInt64), int64(math.MinInt64)
	patterns := map[string][]string{}
	for _, o := range overlaps {
		one, groups := *o.series, o.groups
		if len(one.Samples)+len(groups) == 0 {
			continue
		}
		covered++
		for _, sample := range one.Samples {
			from, to = min(from, sample.Timestamp), max(to, sample.Timestamp)
		}
		for _, g := range groups {
			for _, at := range timestampsOf(one) {
				from, to = min(from, *at-g.Interval.Milliseconds()), max(to, *at+g.Interval.Milliseconds())
			}
		}
		for _, label := range one.Labels {
			patterns[label.Name] = append(patterns[label.Name], regexp.QuoteMeta(label.Value))
		}
	}
	if from > to {
		return nil
	}
	var matchers []string
	for name, values := range patterns {
		if len(values) == covered && !slices.Contains(relabel.BoundLabels, name) {
			slices.Sort(values)
			matchers = append(matchers, fmt.Sprintf("%q=~%q", name, strings.Join(slices.Compact(values), "|")))
		}
	}
	return url.Values{
		"query": {fmt.Sprintf("{%s}[%dms]", strings.Join(matchers, ","), to-from+1)},
		"time":  {time.UnixMilli(to).UTC().Format(time.RFC3339Nano)},
	}
}
