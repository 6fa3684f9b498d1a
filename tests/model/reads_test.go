package model

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

var (
	numericKinds = append([]oracle.Kind{untimed}, oracle.Kinds...)
	allKinds     = append([]oracle.Kind{latency}, numericKinds...)
)

// query draws a query of the whole history, or of the last days.
func (w *world) query(kinds []oracle.Kind) oracle.Query {
	zone, err := time.LoadLocation(pick(w, "UTC", "Europe/Rome", "Asia/Kolkata"))
	must(w.t, err)
	g := oracle.Generator{
		Rand: w.rand, From: w.daysAgo(pick(w, 2, historyDays+3, historyDays+3)), Until: w.daysAgo(-2),
		Zones: []*time.Location{zone},
	}
	q := g.Query(pick(w, kinds...))
	w.notef("%s(%s{%s}) %s to %s %s %v", q.Function, q.Kind, q.Host, stamp(q.From), stamp(q.Until), q.Window, q.Zone)
	return q
}

func (w *world) everything(kind oracle.Kind) oracle.Query {
	return oracle.Query{Kind: kind, From: w.daysAgo(historyDays + 2).Add(-w.offset), Until: w.daysAgo(-1)}
}

func selects(q oracle.Query, s oracle.Sample) bool {
	return !s.At.Before(q.From) && s.At.Before(q.Until) && (q.Host == "" || q.Host == s.Host)
}

func selected(m oracle.Model, q oracle.Query) []oracle.Sample {
	return slices.DeleteFunc(slices.Clone(m[q.Kind]), func(s oracle.Sample) bool { return !selects(q, s) })
}

// reachOf follows "Recent queries and the store" in docs/archive.md.
func (w *world) reachOf(q oracle.Query) reach {
	return reach(!q.From.After(w.droppedBefore()) || q.Function == "increase" || len(selected(w.samples, q)) == 0)
}

// aggregating returns the step that compares a random aggregation through one interface.
func aggregating(reader oracle.Reader) func(*world) error {
	return func(w *world) error { return w.compareAggregation(reader, w.query(numericKinds)) }
}

// readShifted compares windows with an offset.
func (w *world) readShifted() error {
	q := w.query(numericKinds)
	q.Window = pick(w, "1d", "1w", "1mo")
	q.Offset = pick(w, 6*time.Hour, -2*time.Hour, 330*time.Minute, 14*day, 3*day+time.Second)
	w.notef("in windows of %s, shifted by %v", q.Window, q.Offset)
	return w.compareAggregation(pick(w, oracle.Aggregate, oracle.AggregateTable, queryCommand), q)
}

func (w *world) compareAggregation(reader oracle.Reader, q oracle.Query) error {
	if len(w.samples[q.Kind]) == 0 {
		return errSkip
	}
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		got, err := reader(ctx, c, q)
		if errors.Is(err, errors.ErrUnsupported) {
			return errSkip
		}
		if differences := w.samples.Differences(q, got); err == nil && differences != nil {
			return fmt.Errorf("%s of %s: %s", q.Function, q.Kind, strings.Join(differences, "; "))
		}
		return err
	})
}

// readOverTime compares a rate, or a time-weighted or repeated value. Its range has ended, so the result does not
// depend on now.
func (w *world) readOverTime() error {
	q := w.query([]oracle.Kind{oracle.Counter, oracle.Gauge})
	q.Function = "rate"
	if q.Kind == oracle.Gauge {
		q.Function = pick(w, "integral", "duration", "last")
	}
	if q.Function == "last" {
		q.Window, q.ByHost = "1d", true
	}
	if ended := w.daysAgo(1); q.Until.After(ended) {
		q.Until = ended
	}
	if len(w.samples[q.Kind]) == 0 || !q.From.Before(q.Until) {
		return errSkip
	}
	w.notef("as %s, until %s", q.Function, stamp(q.Until))
	reader := pick(w, oracle.Aggregate, oracle.Aggregate, oracle.AggregateTable)
	return w.read(archived, func(ctx context.Context, c *node.Client) error {
		got, err := reader(ctx, c, q)
		if differences := w.samples.DifferencesOverTime(q, got); err == nil && differences != nil {
			return fmt.Errorf("%s of %s: %s", q.Function, q.Kind, strings.Join(differences, "; "))
		}
		return err
	})
}

func (w *world) readPostgres() error {
	return aggregating(func(ctx context.Context, c *node.Client, q oracle.Query) (oracle.Result, error) {
		n := w.Nodes[slices.IndexFunc(w.Nodes, func(n *fleet.Node) bool { return n.Client == c })]
		if n.Process == nil || n.Process.PostgresAddress() == "" {
			return nil, fmt.Errorf("%s is %w down", n.Name, errNotYet)
		}
		return oracle.Postgres(ctx, n.Process.PostgresAddress(), q)
	})(w)
}

// readHistogramTable expects SQL to reject a range with native histograms, whether it reads partials, all samples or
// the newest ones.
func (w *world) readHistogramTable() error {
	q := w.query([]oracle.Kind{latency})
	if len(w.samples[q.Kind]) == 0 {
		return errSkip
	}
	form := pick(w, "SELECT DISTINCT host FROM %s", "FROM %s", "FROM %s ORDER BY time DESC LIMIT 1")
	table := fmt.Sprintf("%s WHERE time >= '%s' AND time < '%s'", q.Kind, stamp(q.From), stamp(q.Until))
	if q.Host != "" { // With a condition that the nodes cannot apply, the histograms of other hosts count too.
		table += " AND host = '" + q.Host + "'"
	}
	statement := fmt.Sprintf(form, table)
	w.notef("by %s", form)
	histograms := len(selected(w.samples, q))
	return w.read(archived, func(ctx context.Context, c *node.Client) error {
		text, err := send(ctx, c, http.MethodPost, "/sql?format=csv", statement, "Content-Type", "text/plain")
		switch {
		case histograms > 0 && mentions(err, "native_histograms"):
			return nil
		case err == nil && (histograms > 0 || strings.Count(text, "\n") > 1):
			return fmt.Errorf("%s returns %q for %d histograms", statement, text, histograms)
		}
		return err
	})
}

func queryCommand(ctx context.Context, c *node.Client, q oracle.Query) (oracle.Result, error) {
	return oracle.CLI(nodetest.Binary())(ctx, c, q)
}

func (w *world) readSamples() error {
	q := w.query(allKinds)
	return w.read(w.reachOf(q), compareSamples(w.samples, q))
}

// audit compares all samples of some metrics, through each node.
func (w *world) audit(kinds ...oracle.Kind) error {
	for _, kind := range kinds {
		for range w.Nodes {
			if err := w.change(archived, compareSamples(w.samples, w.everything(kind))); err != nil {
				return err
			}
		}
	}
	return nil
}

func compareSamples(m oracle.Model, q oracle.Query) request {
	return func(ctx context.Context, c *node.Client) error {
		read := export
		if q.Kind == latency {
			read = exportHistograms
		}
		got, err := read(ctx, c, q)
		if err != nil && !hasStatus(err, http.StatusNotFound) {
			return err
		}
		return compare(m, q, got)
	}
}

func compare(m oracle.Model, q oracle.Query, got []oracle.Sample) error {
	want := describe(selected(m, q))
	var surplus []string
	for _, s := range describe(got) {
		if i := slices.Index(want, s); i >= 0 {
			want = slices.Delete(want, i, i+1)
		} else {
			surplus = append(surplus, s)
		}
	}
	if len(want)+len(surplus) > 0 {
		return fmt.Errorf("%s lacks %d samples and has %d too many: %v and %v",
			q.Kind, len(want), len(surplus), want[:min(9, len(want))], surplus[:min(9, len(surplus))])
	}
	return nil
}

// describe returns the samples as sorted lines.
func describe(samples []oracle.Sample) (lines []string) {
	for _, s := range samples {
		lines = append(lines, s.Host+","+stamp(s.At)+","+strconv.FormatFloat(s.Value, 'f', -1, 64)+","+s.ID)
	}
	slices.Sort(lines)
	return lines
}

type nativeSample struct {
	Tags      struct{ Host string }
	Timestamp time.Time
	Value     float64
	ID        string
}

func samplesParams(q oracle.Query) url.Values {
	return url.Values{
		"metric": {string(q.Kind)}, "match.host": {q.Host + ".*"},
		"from": {stamp(q.From)}, "to": {stamp(q.Until.Add(-time.Microsecond))},
	}
}

// export reads half of all ranges in pages.
func export(ctx context.Context, c *node.Client, q oracle.Query) ([]oracle.Sample, error) {
	params := samplesParams(q)
	if q.From.Unix()/3600%2 == 0 {
		params.Set("limit", "200")
	}
	return exportPages(ctx, c, params)
}

func exportPages(ctx context.Context, c *node.Client, params url.Values) (samples []oracle.Sample, err error) {
	var pages []string
	for len(pages) == 0 || params.Get("cursor") != "" {
		page, err := c.Do(ctx, http.MethodGet, "/samples?"+params.Encode(), "")
		if err != nil {
			return nil, err
		}
		if page.Status != http.StatusOK {
			return nil, &node.StatusError{Request: "GET /samples", Response: page}
		}
		pages = append(pages, page.Body)
		params.Set("cursor", page.Header.Get("X-RaftMetrics-Next"))
	}
	for line := range strings.Lines(strings.TrimSpace(strings.Join(pages, ""))) {
		var s nativeSample
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			return nil, err
		}
		samples = append(samples, oracle.Sample{Host: s.Tags.Host, At: s.Timestamp, Value: s.Value, ID: s.ID})
	}
	return samples, nil
}

func exportHistograms(ctx context.Context, c *node.Client, q oracle.Query) (samples []oracle.Sample, err error) {
	selector := fmt.Sprintf(`%s{host=~"%s.*"}[%dms]`, q.Kind, q.Host, q.Until.Sub(q.From).Milliseconds())
	all, err := c.PromQL(ctx, selector, q.Until.Add(-time.Millisecond))
	for _, series := range all {
		for _, point := range slices.Concat(series.Histograms, series.Values) {
			// What has another form becomes a zero, which the model does not have.
			seconds, _ := point[0].(float64)
			histogram, _ := point[1].(map[string]any)
			count, _ := strconv.ParseFloat(fmt.Sprint(histogram["count"]), 64)
			at := time.Unix(int64(seconds), 0)
			samples = append(samples, oracle.Sample{Host: series.Metric["host"], At: at, Value: count})
		}
	}
	return samples, err
}

func (w *world) readLatest() error {
	q := w.everything(pick(w, numericKinds...))
	q.Host = pick(w, hosts...)
	w.notef("%s{%s}", q.Kind, q.Host)
	if all := selected(w.samples, q); len(all) > 0 {
		q.From = all[len(all)-1].At
	}
	latest := selected(w.samples, q)
	for i := range latest {
		latest[i].ID = "" // The response has none.
	}
	want := describe(latest)
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		var s nativeSample
		err := c.Get(ctx, "/metrics/"+string(q.Kind), &s, "tag.host", q.Host)
		if want == nil && hasStatus(err, http.StatusNotFound) {
			return nil
		}
		got := describe([]oracle.Sample{{Host: s.Tags.Host, At: s.Timestamp, Value: s.Value}})[0]
		if err == nil && !slices.Contains(want, got) {
			return fmt.Errorf("the latest sample of %s is %s, want one of %v", q.Kind, got, want)
		}
		return err
	})
}

// readSeries expects every series that has samples in a range. A listing may also have others.
func (w *world) readSeries() error {
	q := w.query(allKinds)
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		var listing struct{ Data []string }
		err := c.Get(ctx, "/api/v1/label/host/values", &listing,
			"match[]", string(q.Kind), "start", stamp(q.From), "end", stamp(q.Until))
		for _, s := range selected(w.samples, q) {
			if err == nil && !slices.Contains(listing.Data, s.Host) {
				return fmt.Errorf("the hosts of %s are %v, but it has the sample %v", q.Kind, listing.Data, s)
			}
		}
		return err
	})
}
