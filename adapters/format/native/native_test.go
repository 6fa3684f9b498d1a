package native_test

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var series, _ = metric.ParseSeriesKey(`m{a="b"}`)

func read(file []byte) (records []rawdata.Run, err error) {
	err = native.Each(bytes.NewReader(file), func(r rawdata.Run) error {
		records = append(records, r)
		return nil
	})
	return records, err
}

func TestRoundTripAndDamage(t *testing.T) {
	t.Parallel()
	property.Check(t, func(t *rapid.T) {
		times := rapid.Int64Range(int64(metric.TimestampMin), int64(metric.TimestampMax))
		want := rawdata.Run{Series: series, Times: rapid.SliceOfN(times, 1, 20).Draw(t, "times")}
		slices.Sort(want.Times)
		values := rapid.Map(rapid.Uint64(), math.Float64frombits).
			Filter(func(v float64) bool { return !metric.IsPendingDelta(v) })
		want.Values = rapid.SliceOfN(values, len(want.Times), len(want.Times)).Draw(t, "values")
		file := append(native.Append([]byte(native.Magic), want), native.End...)

		got, err := read(slices.Concat(file, file))
		same := func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }
		if err != nil || len(got) != 2 || got[1].Series.Key() != series.Key() ||
			!slices.Equal(got[1].Times, want.Times) || !slices.EqualFunc(got[1].Values, want.Values, same) {
			t.Fatalf("%v, %v; want twice %v", got, err, want)
		}
		i := rapid.IntRange(0, len(file)-1).Draw(t, "position")
		if _, err := read(file[:i]); err == nil {
			t.Fatal("a truncated file is accepted")
		}
		file[i] ^= rapid.ByteMin(1).Draw(t, "damage")
		if _, err := read(file); err == nil {
			t.Fatal("a damaged file is accepted")
		}
	})
}

func TestVersion1(t *testing.T) {
	t.Parallel()
	got, err := read([]byte("RaftMetrics\x00\x01\x0b\x01m\x0e\x00\x00\x00\x00\x00\x00\xf0\x3f\x60\x7a\x8e\x11\x00"))
	if err != nil || len(got) != 1 || got[0].Series.Key() != "m" || got[0].Times[0] != 7 || got[0].Values[0] != 1 {
		t.Errorf("%v, %v; want m with 1 at 7", got, err)
	}
}

func TestInvalidRecords(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]rawdata.Run{
		"empty":         {},
		"descending":    {Times: []int64{2, 1}, Values: []float64{0, 0}},
		"out of range":  {Times: []int64{math.MaxInt64}, Values: []float64{0}},
		"pending delta": {Times: []int64{1}, Values: []float64{metric.NewDeltaID(1).PendingValue()}},
	} {
		r.Series = series
		if _, err := read(append(native.Append([]byte(native.Magic), r), native.End...)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestSplitKeepsMillisecondsWhole(t *testing.T) {
	t.Parallel()
	split := func(step int64) ([]rawdata.Run, error) {
		column := rawdata.NewRegularColumn(300, step, make([]float64, metric.BatchSamplesMax+1))
		return native.Split(rawdata.Series{Series: series, Columns: []rawdata.Column{column}})
	}
	if got, err := split(1); err != nil || len(got) != 2 || len(got[1].Times) != 301 {
		t.Errorf("%d records, %v; want the last millisecond in a second one", len(got), err)
	}
	if _, err := split(0); err == nil || !strings.Contains(err.Error(), "ndjson") {
		t.Errorf("too many ties: %v, want the way out", err)
	}
}

func TestSplitDividesTiedEvents(t *testing.T) {
	t.Parallel()
	const events = 110_000
	var all rawdata.Run
	for i := range events {
		id, _ := metric.NewEventID(fmt.Appendf(nil, "order-%d", i))
		all.Times, all.Values = metric.AppendEvent(all.Times, all.Values, 0, id, 1)
		if i%10_000 == 0 {
			all.Times, all.Values = metric.AppendEvent(all.Times, all.Values, 0, metric.EventID{}, 1)
		}
	}
	columns := []rawdata.Column{rawdata.ColumnOf(all.Times, all.Values)}
	records, err := native.Split(rawdata.Series{Series: series, Columns: columns})
	file := []byte(native.Magic)
	for _, record := range records {
		file = native.Append(file, record)
	}
	records, errRead := read(append(file, native.End...))
	ids, plainInFirst := map[metric.EventID]bool{}, 0
	for i, record := range records {
		for _, row := range merge.AppendRows(nil, 0, rawdata.ColumnOf(record.Times, record.Values)) {
			if !row.ID.IsZero() {
				ids[row.ID] = true
			} else if i == 0 {
				plainInFirst++
			}
		}
	}
	if err != nil || errRead != nil || len(ids) != events || plainInFirst != 11 {
		t.Errorf("%d events, and %d other samples in the first record (%v, %v); want %d and 11",
			len(ids), plainInFirst, err, errRead, events)
	}
}
