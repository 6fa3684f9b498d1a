package rpc

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func queryCountingFailing(t *testing.T) aggregate.Query {
	t.Helper()
	where, errWhere := aggregate.ParseWhere("value>1")
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: testName(t), Where: where})
	if err = errors.Join(err, errWhere); err != nil {
		t.Fatal(err)
	}
	return q.CountingFailing()
}

// TestFailingSamplesAreSent also has a node that ignores the request for them, as release 7f282547 does.
func TestFailingSamplesAreSent(t *testing.T) {
	q := queryCountingFailing(t)
	for _, isOld := range []bool{false, true} {
		request := encodeQuery(q)
		request.CountsFailing = request.GetCountsFailing() && !isOld
		received, errQuery := decodeQuery(request)
		b := aggregate.NewBuilder(received)
		fold, errFold := b.FoldTags(metric.Tags{})
		if err := errors.Join(errQuery, errFold, fold.AddWithin(0, []float64{0, 1, 2})); err != nil {
			t.Fatal(err)
		}
		got, err := decodeTable(encodeTable(b.Table(), 0), q)
		if err != nil || got.Groups[0].Cells[0].Partial.Count() != 1 || (got.Failing == nil) != isOld {
			t.Fatalf("old node: %t: table=%+v, %v", isOld, got, err)
		}
		if !isOld && got.Failing.Groups[0].Cells[0].Partial.Count() != 2 {
			t.Errorf("failing=%+v, want a count of 2", got.Failing)
		}
	}
}
