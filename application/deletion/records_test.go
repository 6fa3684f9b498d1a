package deletion_test

import (
	"context"
	"errors"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestDeletionsKeepPayloadsWhole(t *testing.T) {
	// Payloads are at 1000 to 1003 and at 2000 to 2003; another series has a number at 2002.
	parts := metric.AppendPayload(nil, make([]byte, 18))
	stored := []rawdata.Column{
		rawdata.NewRegularColumn(1000, 1, parts),
		rawdata.NewRegularColumn(2000, 1, parts),
		rawdata.NewRegularColumn(2002, 1, []float64{7}),
	}
	var readErr error
	level := cluster.FormatLevel(5)
	errStore := fault.New(fault.Unavailable, "object_store", "")
	read := func(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
		if errors.Is(readErr, errStore) && optional.Of(ctx) != nil {
			return rawdata.Result{nil}, func() {}, nil
		}
		span, result := req.Query.Selectors()[0].Range, rawdata.Result{nil}
		for _, c := range stored {
			for i := range c.Len() {
				if at := metric.Timestamp(c.At(i)); span.From() <= at && at <= span.To() {
					one := rawdata.NewRegularColumn(c.At(i), 1, c.Values()[i:i+1])
					result[0] = append(result[0], rawdata.Series{Columns: []rawdata.Column{one}})
				}
			}
		}
		return result, func() {}, readErr
	}
	name, _ := metric.New("latency")
	// f deletes a range, and expects that the shards delete want, or nothing.
	f := func(from, to metric.Timestamp, want ...metric.Timestamp) error {
		t.Helper()
		r := newRig(t, level)
		r.read = read
		r.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()) // of exemplars
		if len(want) > 0 {
			span, _ := calendar.NewTimeRange(&want[0], &want[1])
			r.shards.EXPECT().Delete(gomock.Any(),
				outbound.Deletion{Metric: name, Others: []metric.Metric{}, Range: span, WholeRecords: level == 6})
		}
		span, _ := calendar.NewTimeRange(&from, &to)
		_, err := r.Delete(
			t.Context(),
			inbound.SeriesDeletion{Selectors: []metric.Selector{{Metric: name}}, Range: span},
		)
		return err
	}
	for _, err := range []error{
		f(metric.TimestampMin, metric.TimestampMax, metric.TimestampMin, metric.TimestampMax),
		f(1000, 1000, 1000, 1003),
		f(1001, 1500, 1004, 1500),
		f(1001, 1002),
		f(0, 2000, 0, 2001), // The number stays.
		f(0, 3000, 0, 3000),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	readErr = rawdata.ErrTooMany
	if err := f(0, 1000, 0, 1000); err != nil {
		t.Errorf("with too many samples to read: %v, want the deletion as it was requested", err)
	}
	readErr = errStore
	if f(0, 1000, 0, 1000) != nil || f(1001, 1999) == nil {
		t.Error("want that only a deletion which may cut an earlier payload needs the store")
	}
	readErr = fault.New(fault.Unavailable, "no_quorum", "")
	if f(0, 1000) == nil || f(1001, 1999) == nil {
		t.Error("a deletion succeeded although its ends could not be read")
	}
	level = 6
	if err := f(1001, 2000, 1001, 2000); err != nil {
		t.Errorf("at level 6: %v, want the range as it was requested, without a read", err)
	}
}
