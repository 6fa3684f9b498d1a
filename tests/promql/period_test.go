package promql

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// billingCycle is a calendar period by Go's time package.
type billingCycle struct {
	period, width string
	zone          *time.Location
	offsetDays    int
	end           time.Time // of one period, in or at whose end the clocks change, if they do in its zone
}

func drawCycle(t *testing.T, r *rand.Rand) billingCycle {
	t.Helper()
	changes := [][2]string{
		{"Europe/Rome", "2001-10-28"},
		{"Europe/Rome", "2001-03-25"},
		{"America/New_York", "2001-04-01"},
		{"Australia/Lord_Howe", "2001-03-25"},
		{"Asia/Kolkata", "2004-02-29"},
		{"UTC", "2001-12-31"},
	}
	change := changes[r.IntN(len(changes))]
	zone, errZone := time.LoadLocation(change[0])
	date, errDate := time.Parse(time.DateOnly, change[1])
	if errZone != nil || errDate != nil {
		t.Fatal(errZone, errDate)
	}
	c := []billingCycle{
		{period: "1d", width: "2d"},
		{period: "1w", width: "8d"},
		{period: "1y", width: "367d"},
		{period: "1mo", width: "32d"},
		{period: "1mo", width: "32d", offsetDays: 14},
	}[r.IntN(5)]
	c.zone = zone
	_, c.end = c.bounds(date.Add(12 * time.Hour))
	return c
}

func (c billingCycle) bounds(at time.Time) (start, end time.Time) {
	year, month, dayOfMonth := at.In(c.zone).Date()
	months, days := 0, 0
	switch c.period {
	case "1d":
		days = 1
	case "1w":
		dayOfMonth, days = dayOfMonth-(int(at.In(c.zone).Weekday())+6)%7, 7
	case "1mo":
		if dayOfMonth <= c.offsetDays {
			month--
		}
		dayOfMonth, months = 1+c.offsetDays, 1
	default:
		month, dayOfMonth, months = time.January, 1, 12
	}
	start = time.Date(year, month, dayOfMonth, 0, 0, 0, 0, c.zone)
	return start, start.AddDate(0, months, days)
}

func (c billingCycle) call(arguments string, grace time.Duration) string {
	text := fmt.Sprintf(`aggregate(calls[%s], %s, "group_by=host", "period=%s", "timezone=%s", "window_offset=%dd"`,
		c.width, arguments, c.period, c.zone, c.offsetDays)
	if grace > 0 {
		text += fmt.Sprintf(`, "grace=%ds"`, int(grace.Seconds()))
	}
	return text + ")"
}

// ledgerEntry is an event of a customer.
type ledgerEntry struct {
	host        string
	at, arrives time.Time
	value       float64
}

func storeEntries(t *testing.T, s *store, entries ...ledgerEntry) {
	t.Helper()
	app := s.AppenderV2(t.Context())
	for _, e := range entries {
		series := labels.FromStrings("__name__", "calls", "host", e.host, "shop", "a")
		_, err := app.Append(0, series, 0, e.at.UnixMilli(), e.value, nil, nil, storage.AppendV2Options{})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := app.Commit(); err != nil {
		t.Fatal(err)
	}
}

// drawLedger returns events of two periods at distinct times, in order. Many are near the ends of a period.
func drawLedger(r *rand.Rand, c billingCycle) (all []ledgerEntry) {
	start, _ := c.bounds(c.end.Add(-time.Second))
	times := []time.Time{start.Add(-time.Millisecond), start, c.end.Add(-time.Millisecond), c.end}
	for _, spread := range []time.Duration{c.end.Sub(start), 3 * time.Hour, 5 * time.Minute} {
		for range 20 {
			times = append(times, c.end.Add(time.Duration(r.Int64N(int64(2*spread)))-spread).Truncate(time.Millisecond))
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for _, at := range slices.CompactFunc(times, time.Time.Equal) {
		all = append(all, ledgerEntry{host: fmt.Sprint("h", r.IntN(3)), at: at, value: float64(1 + r.IntN(99))})
	}
	return all
}

// ledgerFunctions has the arguments of aggregations. Those without a function are only compared with instant queries.
var ledgerFunctions = map[string]func([]float64) float64{
	`"sum"`: sumOf, `"min"`: slices.Min[[]float64], `"max"`: slices.Max[[]float64],
	`"count"`: func(v []float64) float64 { return float64(len(v)) },
	`"avg"`:   func(v []float64) float64 { return sumOf(v) / float64(len(v)) },
	`"first"`: func(v []float64) float64 { return v[0] },
	`"last"`:  func(v []float64) float64 { return v[len(v)-1] },
	`"p50"`:   func(v []float64) float64 { return slices.Sorted(slices.Values(v))[(len(v)-1)/2] },
	`"share", "where=value>50"`: func(v []float64) float64 {
		passing := slices.DeleteFunc(slices.Clone(v), func(x float64) bool { return x <= 50 })
		return float64(len(passing)) / float64(len(v))
	},
	`"count_distinct", "of=shop"`: func([]float64) float64 { return 1 },
	`"increase"`:                  nil, `"delta"`: nil, `"rate"`: nil, `"stddev"`: nil, `"share_of_sum"`: nil,
	`"integral", "hold=1h"`: nil, `"time_avg", "hold=forever"`: nil, `"duration", "hold=1m", "where=value>50"`: nil,
}

// valuesAt returns the ledger's values of each series that a call has at a time.
func (c billingCycle) valuesAt(ledger []ledgerEntry, at time.Time, grace time.Duration) map[string][]float64 {
	values := map[string][]float64{}
	for _, e := range ledger {
		if start, end := c.bounds(e.at); !e.at.After(at) && at.Before(end.Add(grace)) {
			series := labels.FromStrings("host", e.host)
			if grace > 0 {
				series = labels.FromStrings("host", e.host, "period_start", start.Format(time.DateOnly))
			}
			values[series.String()] = append(values[series.String()], e.value)
		}
	}
	return values
}

// TestPeriodsAgreeWithALedger compares the steps of range queries with instant queries, as rules make them, and both
// with the events.
func TestPeriodsAgreeWithALedger(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range testseed.Cases(t, 20) {
		c, s := drawCycle(t, r), &countedStore{store: deltaStore(t)}
		ledger := drawLedger(r, c)
		storeEntries(t, s.store, ledger...)
		for _, arguments := range slices.Sorted(maps.Keys(ledgerFunctions)) {
			c.comparePeriods(t, r, s, ledger, arguments)
		}
	}
}

func (c billingCycle) comparePeriods(t *testing.T, r *rand.Rand, s *countedStore, ledger []ledgerEntry, agg string) {
	t.Helper()
	const steps = 12
	step := []time.Duration{time.Millisecond, time.Minute, 77 * time.Minute, 9 * time.Hour, 3 * day}[r.IntN(5)]
	grace := []time.Duration{0, 0, 3 * time.Minute, 60 * time.Hour}[r.IntN(4)]
	offset := []time.Duration{0, 0, time.Minute}[r.IntN(3)]
	first := c.end.Add(offset - time.Duration(r.IntN(steps))*step - time.Duration(r.IntN(2))*time.Millisecond)
	text := strings.Replace(c.call(agg, grace), "]", fmt.Sprintf("] offset %ds", int(offset.Seconds())), 1)
	engine := adapter.New(s, adapter.Options{DisablePushdown: r.IntN(2) == 0})
	key := func(series string, ms int64) string { return series + time.UnixMilli(ms).UTC().String() }
	chart, instants, want := map[string]float64{}, map[string]float64{}, map[string]float64{}
	s.requests = 0
	err := engine.Matrix(t.Context(), text, first, first.Add((steps-1)*step), step, func(m promql.Matrix) error {
		for _, series := range m {
			for _, p := range series.Floats {
				chart[key(series.Metric.String(), p.T)] = p.F
			}
		}
		return nil
	})
	if agg == `"sum"` && step == time.Minute && grace == 0 && s.requests > 4 {
		t.Errorf("%s: %d requests, want at most two for each of two periods", text, s.requests)
	}
	for at := first; err == nil && at.Before(first.Add(steps*step)); at = at.Add(step) {
		var vector promql.Vector
		vector, _, err = engine.Vector(t.Context(), text, at)
		for _, sample := range vector {
			instants[key(sample.Metric.String(), at.UnixMilli())] = sample.F
		}
		for series, values := range c.valuesAt(ledger, at.Add(-offset), grace) {
			if f := ledgerFunctions[agg]; f != nil {
				want[key(series, at.UnixMilli())] = f(values)
			}
		}
	}
	if ledgerFunctions[agg] == nil {
		want = instants
	}
	near := cmpopts.EquateApprox(1e-12, 0)
	if diff := cmp.Diff(want, instants, near) + cmp.Diff(want, chart, near); diff != "" || err != nil {
		t.Fatalf("%s from %v every %v: %v (-want +got):\n%s", text, first, step, err, diff)
	}
}

func TestMistakenPeriodsAreRejected(t *testing.T) {
	t.Parallel()
	engine := adapter.New(deltaStore(t), adapter.Options{})
	f := func(arguments, part string) {
		t.Helper()
		_, err := engine.Analyze("aggregate(calls" + arguments + ")")
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: %v, want an error with %q", arguments, err, part)
		}
	}
	f(`[30d], "sum", "period=1mo"`, "write [32d]")
	f(`[31d], "sum", "period=1mo", "timezone=Europe/Rome"`, "write [32d]")
	f(`[1y], "sum", "period=1y"`, "write [367d]")
	f(`[32d], "sum", "period=30d"`, "1d, 1w, 1mo or 1y")
	f(`[32d], "sum", "timezone=Europe/Rome"`, "period")
	f(`[32d], "sum", "period=1mo", "period=1d"`, "more than once")
	f(`[32d], "sum", "period=1mo", "timezone=Rome"`, "time zone")
	f(`[32d], "sum", "period=1d", "window_offset=1mo"`, "has months")
	f(`[32d], "sum", "period=1mo", "grace=0"`, "above zero")
	f(`[32d], "sum", "period=1mo", "grace=3m", "group_by=period_start"`, "adds the label")
	for _, at := range []time.Time{time.UnixMilli(math.MinInt64 / 4000), time.UnixMilli(math.MaxInt64 / 4000)} {
		if found, _, _ := engine.Vector(t.Context(), `aggregate(calls[2d], "sum", "period=1d")`, at); len(found) > 0 {
			t.Errorf("at %v: %v, want no series", at, found)
		}
	}
}

// TestEachExceededQuotaPagesOnce runs the rule that the console writes across the end of a period and a failover.
func TestEachExceededQuotaPagesOnce(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 1))
	for range testseed.Cases(t, 8) {
		c := drawCycle(t, r)
		synctest.Test(t, func(t *testing.T) { c.checkPages(t, r) })
	}
}

const quota = 100

// drawQuotaLedger returns events by their arrival. Each host is just below its quota until shortly before the end of
// the period. Some pass it then, and some again in the next period.
func drawQuotaLedger(r *rand.Rand, end time.Time, interval, delay time.Duration) (all []ledgerEntry) {
	add := func(host int, at time.Time, value float64) {
		late := []time.Duration{0, delay, time.Duration(r.Int64N(int64(delay)))}[r.IntN(3)]
		all = append(all, ledgerEntry{fmt.Sprint("h", host), at, at.Add(late), value})
	}
	for host := range 12 {
		add(host, end.Add(-20*time.Hour), quota-1)
		before := []time.Duration{time.Millisecond, time.Second, interval}[r.IntN(3)]
		add(host, end.Add(-before), float64(1+host%2))
		add(host, end.Add(time.Duration(r.IntN(2))*time.Second), []float64{2, quota, quota + 1}[host%3])
	}
	slices.SortFunc(all, func(a, b ledgerEntry) int { return a.arrives.Compare(b.arrives) })
	return all
}

func (c billingCycle) checkPages(t *testing.T, r *rand.Rand) {
	t.Helper()
	interval, delay := []time.Duration{15 * time.Second, time.Minute, time.Hour}[r.IntN(3)], time.Minute
	if interval == time.Hour && r.IntN(2) == 0 {
		delay = 2 * time.Hour
		if tier.IsLong() { // as for rows with plain dates; the evaluators wake each second
			delay = 60 * time.Hour
		}
	}
	grace := delay + interval + time.Minute
	expression := fmt.Sprint(c.call(`"sum"`, grace), " > ", quota)
	time.Sleep(time.Until(c.end.Add(-3 * interval)))
	s := newSite(t, rule.Group{
		File: "f", Name: fmt.Sprint("g", r.Int()), Interval: interval,
		Rules: []rule.Rule{{Alert: "Quota", Expression: expression}},
	})
	s.query = func(ctx context.Context, text string, at time.Time) (promql.Vector, error) {
		vector, _, err := adapter.New(s.store, adapter.Options{}).Vector(ctx, text, at)
		return vector, err
	}
	s.elect("a")
	stop := s.start("a")
	s.start("b")
	failover := time.AfterFunc(3*interval+time.Duration(r.Int64N(int64(2*interval))), func() {
		stop()
		s.elect("b")
	})
	defer failover.Stop()
	totals := map[string]float64{}
	for _, e := range drawQuotaLedger(r, c.end, interval, delay) {
		s.runUntil(e.arrives)
		storeEntries(t, s.store, e)
		start, _ := c.bounds(e.at)
		totals["Quota "+e.host+" "+start.Format(time.DateOnly)] += e.value
	}
	s.runUntil(c.end.Add(grace + 2*interval + 3*time.Minute))
	s.set(func() {
		for name, total := range totals {
			want := 0
			if total > quota {
				want = 1
			}
			_, isResolved := s.mu.resolved[name]
			isCurrent := strings.HasSuffix(name, c.end.Format(time.DateOnly))
			if len(s.mu.pages[name]) != want || (want == 1 && isResolved == isCurrent) {
				t.Errorf("%s every %v: %s has %v, and pages at %v; resolved: %v",
					expression, interval, name, total, s.mu.pages[name], isResolved)
			}
		}
		if len(s.mu.pages) != 10 {
			t.Errorf("%s: the pages are %v, want those of 10 quotas", expression, s.mu.pages)
		}
	})
}
