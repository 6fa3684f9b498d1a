package running_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

func query(id, text string, took time.Duration) running.Query {
	return running.Query{ID: id, Route: "/aggregate", Text: text, Took: took, SamplesRead: int64(took)}
}

func TestRecentSumsUpAndRanks(t *testing.T) {
	var a, b running.Recent
	a.Add(query("1", "metric=cpu", 3))
	a.Add(query("2", "metric=mem", 4))
	b.Add(query("3", "metric=cpu", 2))
	got := running.Merge(a.Report(), b.Report(),
		running.Report{Running: []running.Query{query("5", "x", 1), query("4", "y", 9)}})
	want := running.Report{
		Running: []running.Query{query("4", "y", 9), query("5", "x", 1)},
		Slowest: []running.Query{query("2", "metric=mem", 4), query("1", "metric=cpu", 3), query("3", "metric=cpu", 2)},
		Totals: []running.Total{
			{Route: "/aggregate", Text: "metric=cpu", Count: 2, Took: 5, Slowest: 3, SamplesRead: 5},
			{Route: "/aggregate", Text: "metric=mem", Count: 1, Took: 4, Slowest: 4, SamplesRead: 4},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestRecentIsBounded adds many kinds of queries and checks that the most expensive one is kept.
func TestRecentIsBounded(t *testing.T) {
	var r running.Recent
	for i := range 10 * running.TotalsMax {
		r.Add(query(strconv.Itoa(i), "metric="+strconv.Itoa(i), time.Duration(10*running.TotalsMax-i)))
	}
	got := running.Merge(r.Report())
	if len(got.Slowest) != running.SlowestMax || len(got.Totals) != running.TotalsMax {
		t.Errorf("%d slowest queries and %d totals, want %d and %d",
			len(got.Slowest), len(got.Totals), running.SlowestMax, running.TotalsMax)
	}
	if got.Slowest[0].ID != "0" || got.Slowest[running.SlowestMax-1].ID != strconv.Itoa(running.SlowestMax-1) ||
		got.Totals[0].Text != "metric=0" {
		t.Errorf("slowest %+v, totals %+v, want the first queries", got.Slowest[:1], got.Totals[:1])
	}
}

func TestRedactedFor(t *testing.T) {
	mine, other, another := query("1", "metric=cpu", 9), query("2", "metric=patients", 2), query("3",
		"metric=salaries", 1)
	mine.Caller, other.Caller, another.Caller = "me", "other", "another"
	other.Span = "from=1"
	var r running.Recent
	for _, q := range []running.Query{mine, other, another} {
		r.Add(q)
	}
	hidden, hiddenToo := query("2", "", 2), query("3", "", 1)
	want := running.Report{
		Slowest: []running.Query{mine, hidden, hiddenToo},
		Totals: []running.Total{
			{Route: "/aggregate", Text: "metric=cpu", Caller: "me", Count: 1, Took: 9, Slowest: 9, SamplesRead: 9},
			{Route: "/aggregate", Count: 2, Took: 3, Slowest: 2, SamplesRead: 3},
		},
	}
	if diff := cmp.Diff(want, r.Report().RedactedFor("me")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
