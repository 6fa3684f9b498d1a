package intake_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

const deltaKey = `m{__temporality__="delta"}`

// deltaStore has one delta series at format level 4.
type deltaStore struct {
	intake.Deltas
	samples   map[int64]float64
	readErr   error
	rejection error
}

func newDeltaStore(t *testing.T) *deltaStore {
	t.Helper()
	s := &deltaStore{samples: map[int64]float64{}}
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	next.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			for i, o := range req.Observations {
				switch {
				case metric.IsPendingDelta(o.At(0).Value()):
					t.Error("a pending ID reached the log")
				case s.rejection != nil:
					req.Rejections.Note(s.rejection, i)
				case o.Series().Key() == deltaKey:
					s.samples[int64(o.At(0).Timestamp())] = o.At(0).Value()
				}
			}
			return inbound.RecordReply{}, nil
		})
	queries := inboundmock.NewMockQueries(gomock.NewController(t))
	queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(context.Context, inbound.SamplesRequest) (rawdata.Result, func(), error) {
			var found rawdata.Series
			found.Series, _ = metric.ParseSeriesKey(deltaKey)
			for _, at := range slices.Sorted(maps.Keys(s.samples)) {
				found.Columns = append(found.Columns, rawdata.NewRegularColumn(at, 1, []float64{s.samples[at]}))
			}
			return rawdata.Result{{found}}, func() {}, s.readErr
		})
	s.Deltas = intake.Deltas{
		Recorder: next, Queries: queries, Features: cluster.FormatLevel(4),
		Add: func(_ int64, a, b []float64) ([]float64, bool) { return []float64{a[0] + b[0]}, true },
	}
	return s
}

func rawObservation(key string, at metric.Timestamp, value float64) metric.Observation {
	series, _ := metric.ParseSeriesKey(key)
	o, _ := metric.NewRawObservationAt(series, at, value)
	return o
}

// send records deltas of the second millisecond, whose values are their IDs.
func (s *deltaStore) send(ctx context.Context, ids ...metric.DeltaID) (*inbound.Rejections, error) {
	req := inbound.RecordRequest{Rule: write.KeepValues, Special: true, Rejections: &inbound.Rejections{}}
	for _, id := range ids {
		req.Observations = append(req.Observations,
			rawObservation(deltaKey, 1000, float64(id)), rawObservation(deltaKey, 1001, id.PendingValue()))
	}
	_, err := s.Record(ctx, req)
	return req.Rejections, err
}

func TestDeltasAddUpAtLevel4(t *testing.T) {
	s := newDeltaStore(t)
	f := func(want float64, rejected int, reported bool, ids ...metric.DeltaID) {
		t.Helper()
		r, err := s.send(t.Context(), ids...)
		if err != nil || s.samples[1000] != want || len(r.Observations) != 2*rejected || (r.First != nil) != reported {
			t.Errorf("after %v: %v, %v, %v, want %v and %d rejected", ids, s.samples[1000], r, err, want, rejected)
		}
	}
	f(1, 0, false, 1, 1)
	f(6, 0, true, 2, 3)
	f(6, 0, false, 1)
	f(10, 0, true, 3, 4)
	s.samples[1000] = 4 // a retry through an older node
	f(10, 0, true, 4, 3, 2, 1)
	s.samples = map[int64]float64{1000: 3} // stored by an older node
	f(3, 1, true, 1)
	f(6, 0, true, 1, 2, 3)
	s.rejection = errors.New("expired")
	f(6, 2, true, 4, 5)
	s.rejection = nil
	many := make([]metric.DeltaID, 1000)
	for i := range many {
		many[i] = metric.DeltaID(i + 1)
	}
	f(500_500, 0, true, many...)
	f(500_500, 1, true, 700)
	s.readErr = fault.New(fault.Unavailable, "no_leader", "no leader")
	if _, err := s.send(t.Context(), 1); !errors.Is(err, s.readErr) || s.samples[1000] != 500_500 {
		t.Errorf("without a read: %v, %v, want its error and no change", s.samples[1000], err)
	}
}

func TestCorrectionsMustHitTheirDeltas(t *testing.T) {
	f := func(key string, at metric.Timestamp, advice string) {
		t.Helper()
		s := newDeltaStore(t)
		s.samples = map[int64]float64{1000: 5, 1001: metric.DeltaID(1).StoredValue(), 1700: 2}
		_, err := s.Record(t.Context(), inbound.RecordRequest{
			Rule: write.Correct, Observations: []metric.Observation{rawObservation(key, at, 4)},
		})
		if (err == nil) != (advice == "") || (err != nil && !strings.Contains(err.Error(), advice)) {
			t.Errorf("%s at %d: %v, want %q", key, at, err, advice)
		}
	}
	f(deltaKey, 1000, "")
	f(deltaKey, 1700, "")
	f(deltaKey, 2456, "")
	f(deltaKey, 1001, "00.001Z")
	f(deltaKey, 1456, "00.001Z")
	f("m", 1000, "00.001Z")
	f("m", 1456, "00.001Z")
	f("m", 1700, "00.0017Z")
	f("m", 2000, "")
	f(`m{a="b"}`, 1000, "")
}
