package rpc

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

func TestMiddlesRoundTrip(t *testing.T) {
	name, _ := metric.New("cpu")
	q, err := rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: name, Function: rangefunc.Increase, Aggregation: rangefunc.Middles, Without: true,
		Range: time.Second, First: 500,
	})
	if err != nil {
		t.Fatal(err)
	}
	resultOf := func(samples int, times ...int64) rangefunc.Result {
		m, _ := q.RestoreMiddle(times, []float64{math.Copysign(0, -1), 0.1}[:len(times)], samples)
		g := &rangefunc.Group{Tags: []metric.Tag{{Key: "rack", Value: "7"}}, Counts: []uint32{1}, Middle: m}
		return rangefunc.Result{{Groups: []*rangefunc.Group{g}}}
	}
	want := resultOf(1_000_000_000, -7, 500_999)
	got, err := decodePushdownTables(encodePushdownTables(want, 1), q)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v, %v; want %+v", got, err, want)
	}
	if _, values, _ := got[0].Groups[0].Middle.Points(); !math.Signbit(values[0]) {
		t.Error("-0 has lost its sign")
	}
	for name, invalid := range map[string]rangefunc.Result{
		"no point": resultOf(1), "too few samples": resultOf(1, 1, 2), "descending": resultOf(2, 2, 1),
		"before the range": resultOf(2, -500_000, 1), "after the range": resultOf(2, 1, 501_000),
	} {
		if _, err := decodePushdownTables(encodePushdownTables(invalid, 1), q); err == nil {
			t.Errorf("%s: the middle was accepted", name)
		}
	}
}
