package rawdata_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

func TestDifference(t *testing.T) {
	t.Parallel()
	series, _ := metric.ParseSeriesKey("m")
	run := func(first, step int64, values ...float64) rawdata.Run {
		s := rawdata.Series{Series: series, Columns: []rawdata.Column{rawdata.NewRegularColumn(first, step, values)}}
		return s.Run()
	}
	histogram := func(text string) rawdata.Run { return run(0, 1, metric.AppendPayload(nil, []byte("h"+text))...) }
	type counts struct{ values, missing, present, conflicts int }
	f := func(name string, imported, stored rawdata.Run, want counts) {
		t.Helper()
		var d rawdata.Difference
		d.Add(imported, stored)
		if got := (counts{len(d.Write), d.Missing, d.Present, d.Conflicts}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
	f("events of one millisecond", run(-2, 1, 1, 2, 3, 4), run(-1, 1, 2, 9), counts{2, 2, 1, 1})
	f("ties in part", run(0, 0, 1, 1, 2), run(0, 0, 2, 1), counts{3, 3, 0, 0})
	f("ties added since", run(0, 0, 1, 2), run(0, 0, 2, 3, 1), counts{0, 0, 2, 0})
	f("other ties", run(0, 0, 1, 1), run(0, 0, 1, 3), counts{0, 0, 0, 2})
	f("a stale marker", run(0, 0, metric.StaleMarker), rawdata.Run{}, counts{1, 0, 0, 0})
	f("a missing histogram", histogram("a"), run(1000, 0, 1), counts{2, 1, 0, 0})
	f("an equal histogram", histogram("a"), histogram("a"), counts{0, 0, 1, 0})
	f("a longer histogram", histogram("abcdefghi"), histogram("a"), counts{0, 0, 0, 1})
	delta := run(0, 1, metric.AppendPayload([]float64{5}, []byte("i\x02"))...)
	f("a delta without its interval", delta, run(0, 0, 5), counts{3, 1, 0, 0})
}
