package rawdata_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

type storedValue struct {
	at    metric.Timestamp
	value float64
}

// storedSeries has values in the order of the log.
type storedSeries []storedValue

func (s *storedSeries) put(at metric.Timestamp, value float64) {
	*s = append(*s, storedValue{at, value})
}

func (s *storedSeries) write(r rawdata.Record) {
	for i, value := range rawdata.AppendRecord(nil, r) {
		s.put(r.At+metric.Timestamp(i), value)
	}
}

// columns returns the values as storage does, in columns of a length.
func (s *storedSeries) columns(length int) (columns []rawdata.Column) {
	slices.SortStableFunc(*s, func(a, b storedValue) int { return cmp.Compare(a.at, b.at) })
	for some := range slices.Chunk(*s, length) {
		var run rawdata.Run
		for _, v := range some {
			run.Times, run.Values = append(run.Times, int64(v.at)), append(run.Values, v.value)
		}
		columns = append(columns, rawdata.NewColumn(run.Times, run.Values), rawdata.Column{})
	}
	return columns
}

func describe(r rawdata.Record) string {
	text := fmt.Sprintf("%d:", r.At)
	if r.HasNumber {
		text += fmt.Sprint(" ", r.Number)
	}
	if len(r.Payload) > 0 {
		text += fmt.Sprintf(" %q", r.Payload)
	}
	if r.HasID {
		text += fmt.Sprint(" #", r.ID)
	}
	return text
}

func describeAll(r *rawdata.Records) (all []string) {
	for r.Next() {
		all = append(all, describe(r.Record))
	}
	return all
}

// fillMillisecond stores deltas of any kind, and events amid their values. It returns them in the order of reading.
func (s *storedSeries) fillMillisecond(t *rapid.T, start metric.Timestamp) (want []string) {
	w := rawdata.NewDeltaWriter()
	for i := range rapid.IntRange(0, 4).Draw(t, "deltas") {
		r := rawdata.Record{At: start, Number: float64(i), ID: metric.DeltaID(i + 1)}
		if kind := rapid.SampledFrom([]byte{0, 'i', 'h'}).Draw(t, "kind"); kind != 0 {
			r.Payload = append([]byte{kind}, rapid.SliceOfN(rapid.Byte(), 0, 20).Draw(t, "payload")...)
		}
		r.HasNumber = !r.IsHistogram()
		pending := rawdata.PendingDelta{At: start, Values: rawdata.AppendRecord(nil, r), ID: r.ID}
		r.HasID = true
		if i == 0 {
			s.write(r)
		} else {
			w.Add(pending, s.put)
			w.Add(pending, s.put) // a retry
		}
		want = append(want, describe(r))
	}
	for _, offset := range []metric.Timestamp{0, 1, 2, 500, 999} {
		if rapid.Bool().Draw(t, "event") {
			r := rawdata.Record{At: start + offset, Number: 7, HasNumber: true}
			s.write(r)
			want = append(want, describe(r))
		}
	}
	return want
}

func TestRecordsAreReadAsWritten(t *testing.T) {
	t.Parallel()
	property.Check(t, func(t *rapid.T) {
		var s storedSeries
		early := append(s.fillMillisecond(t, -1000), s.fillMillisecond(t, 0)...)
		late := s.fillMillisecond(t, 1000)
		columns := s.columns(rapid.IntRange(1, 30).Draw(t, "length"))
		r := rawdata.RecordsOf(columns)
		if got, want := describeAll(r), slices.Concat(early, late); !slices.Equal(got, want) {
			t.Fatalf("%q, want %q", got, want)
		}
		r.Reset(columns)
		for range rapid.IntRange(0, len(early)).Draw(t, "read") {
			r.Next()
		}
		r.SkipTo(1000)
		if got := describeAll(r); !slices.Equal(got, late) {
			t.Fatalf("after SkipTo: %q, want %q", got, late)
		}
	})
}

func TestRecordsAfterReplacements(t *testing.T) {
	t.Parallel()
	long := rawdata.AppendRecord(nil, rawdata.Record{Payload: []byte("h-with-three-parts"), ID: 1, HasID: true})
	short := rawdata.AppendRecord(nil, rawdata.Record{Payload: []byte("h")})
	f := func(values []float64, want ...string) {
		t.Helper()
		got := describeAll(rawdata.RecordsOf([]rawdata.Column{rawdata.NewRegularColumn(0, 1, values)}))
		if !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f(long[:3])
	f(long[1:], "0: #1")
	f(slices.Concat(short, long[2:4]), `0: "h"`)
	f(slices.Concat(short, short), `0: "h"`, `0: "h"`)
	f(slices.Concat([]float64{5}, long[1:]), "0: 5 #1")
	f(slices.Concat(long[:2], []float64{5}, long[1:4]), "2: 5") // Stray parts do not fill the hole.
	f(slices.Concat([]float64{5}, long[4:], long[4:]), "0: 5 #1", "0: #1")
}

func TestMarkedRecordsCountAtTheirTime(t *testing.T) {
	t.Parallel()
	var s storedSeries
	s.write(rawdata.Record{At: 1000, Payload: []byte("h")})
	s.put(1500, metric.NaN)
	f := func(from, to metric.Timestamp, want rawdata.Marked) {
		t.Helper()
		span, _ := calendar.NewTimeRange(&from, &to)
		if got := rawdata.CountMarkedIn([]rawdata.Series{{Columns: s.columns(9)}}, span); got != want {
			t.Errorf("%d to %d: %+v, want %+v", from, to, got, want)
		}
	}
	f(1000, 1000, rawdata.Marked{Histograms: 1})
	f(1001, 1500, rawdata.Marked{NonFinite: 1})
}
