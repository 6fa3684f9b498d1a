package aggregate_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func cpu(t interface{ Fatalf(string, ...any) }) metric.Metric {
	name, err := metric.New("cpu")
	if err != nil {
		t.Fatalf("New: %v", err)
	}
	return name
}

func mustQuery(t interface{ Fatalf(string, ...any) }, spec aggregate.QuerySpec) aggregate.Query {
	spec.Metric = cpu(t)
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		t.Fatalf("NewQuery(%+v): %v", spec, err)
	}
	return q
}

func mustWindow(t interface{ Fatalf(string, ...any) }, text string) calendar.Window {
	w, err := calendar.ParseWindow(text)
	if err != nil {
		t.Fatalf("ParseWindow(%q): %v", text, err)
	}
	return w
}

func mustRange(t interface{ Fatalf(string, ...any) }, from, to metric.Timestamp) calendar.TimeRange {
	r, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		t.Fatalf("NewTimeRange(%d, %d): %v", from, to, err)
	}
	return r
}

func TestQueryKeepsTheInstantZero(t *testing.T) {
	if r := mustQuery(t, aggregate.QuerySpec{Range: mustRange(t, 0, 0)}).Range(); r.From() != 0 || r.To() != 0 {
		t.Errorf("range of the instant 0 became %v", r)
	}
	if r := mustQuery(t, aggregate.QuerySpec{}).Range(); r != calendar.AllTime() {
		t.Errorf("no range became %v, want everything", r)
	}
}

func TestNewQuery(t *testing.T) {
	by := []string{"zone", "host"}
	q := mustQuery(t, aggregate.QuerySpec{GroupBy: by, Window: mustWindow(t, "1h")})
	by[0] = "changed"
	if !slices.Equal(q.GroupBy(), []string{"zone", "host"}) {
		t.Errorf("GroupBy=%v", q.GroupBy())
	}
	if q.Metric() != cpu(t) || !q.Matchers().IsZero() || q.Window().Width() != 3600_000_000 {
		t.Errorf("query=%+v", q)
	}

	many := make([]string, metric.TagsMax+1)
	for i := range many {
		many[i] = fmt.Sprint("k", i)
	}
	for what, spec := range map[string]aggregate.QuerySpec{
		"no metric": {},
		"bad key":   {Metric: cpu(t), GroupBy: []string{"a\n"}},
		"empty key": {Metric: cpu(t), GroupBy: []string{""}},
		"key twice": {Metric: cpu(t), GroupBy: []string{"a", "b", "a"}},
		"many keys": {Metric: cpu(t), GroupBy: many},
	} {
		if _, err := aggregate.NewQuery(spec); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%s: %v, want Invalid", what, err)
		}
	}
}

func TestWindowLimit(t *testing.T) {
	hour := mustWindow(t, "1h")
	const width = 3600_000_000
	for last, ok := range map[metric.Timestamp]bool{
		aggregate.WindowsMax*width - 1: true,
		aggregate.WindowsMax * width:   false,
		metric.TimestampMax - 1:        false,
	} {
		_, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: cpu(t), Window: hour, Range: mustRange(t, 0, last)})
		if ok != (err == nil) || (!ok && !errors.Is(err, aggregate.ErrTooManyWindows)) {
			t.Errorf("windows up to %d: %v, want ok %v", last, err, ok)
		}
	}
	mustQuery(t, aggregate.QuerySpec{Range: mustRange(t, 0, metric.TimestampMax-1)})
	mustQuery(t, aggregate.QuerySpec{Window: hour}) // The number of windows in an open range depends on the samples.
}

func TestFunctions(t *testing.T) {
	got, err := aggregate.ParseAggregations("avg, min,max,sum,count")
	want := []aggregate.Aggregation{aggregate.Avg, aggregate.Min, aggregate.Max, aggregate.Sum, aggregate.Count}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("ParseFunctions=%v, %v, want %v", got, err, want)
	}
	for _, text := range []string{"", "avg,", "median", "AVG", "avg,max,avg"} {
		if f, err := aggregate.ParseAggregations(text); fault.KindOf(err) != fault.Invalid {
			t.Errorf("ParseFunctions(%q)=%v, %v, want Invalid", text, f, err)
		}
	}
	for _, f := range aggregate.DefaultAggregations() {
		if again, err := aggregate.ParseAggregation(f.String()); err != nil || again != f {
			t.Errorf("ParseFunction(%s)=%v, %v", f, again, err)
		}
	}
	for text, want := range map[string]aggregate.Fill{
		"null": aggregate.FillNull, "0": aggregate.FillZero, "previous": aggregate.FillPrevious,
	} {
		if f, err := aggregate.ParseFill(text); err != nil || f != want {
			t.Errorf("ParseFill(%q)=%d, %v, want %d", text, f, err, want)
		}
	}
	if _, err := aggregate.ParseFill("linear"); fault.KindOf(err) != fault.Invalid {
		t.Errorf("ParseFill(linear): %v, want Invalid", err)
	}
}
