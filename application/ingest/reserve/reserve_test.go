package reserve_test

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/ingest/reserve"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// store rejects everything that does not use the reserve, if it has a reason.
type store struct {
	inbound.Recorder
	reason *fault.Error
	values map[string]float64
}

func (s *store) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	if len(req.Observations) > metric.BatchSamplesMax {
		return inbound.RecordReply{}, metric.ErrTooManySamples
	}
	for i, o := range req.Observations {
		switch {
		case s.reason == nil || req.UseReserve:
			s.values[o.Series().Key()] = o.At(0).Value()
		case s.reason.Kind() == fault.DiskFull:
			return inbound.RecordReply{}, s.reason
		default:
			req.Rejections.Note(s.reason, i)
		}
	}
	return inbound.RecordReply{}, nil
}

var (
	errLimit = fault.New(fault.Unprocessable, "series_limit", "full")
	errDisk  = fault.New(fault.DiskFull, "disk_full", "full")
	slot     = target.Slot{From: 15e6, At: 16e6, Until: 30e6}
)

// record writes a value to series, and returns what is stored and the indexes of what is rejected.
func record(t *testing.T, reason *fault.Error, value float64, keys ...string) (map[string]float64, []int) {
	t.Helper()
	req := inbound.RecordRequest{Rule: write.Scrape(slot), Rejections: &inbound.Rejections{}}
	for _, key := range keys {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		o, err := metric.NewRawObservationAt(series, slot.At, value)
		if err != nil {
			t.Fatal(err)
		}
		req.Observations = append(req.Observations, o)
	}
	s := &store{reason: reason, values: map[string]float64{}}
	recorder := reserve.Scrapes{Recorder: reserve.Series{Recorder: s, OwnJob: "own"}, OwnJob: "own"}
	if _, err := recorder.Record(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	return s.values, req.Rejections.Observations
}

const (
	ownReport, ownLog = `scrape_duration_seconds{instance="i",job="own"}`, `__scrapes__{instance="i",job="own"}`
	appReport, appLog = `scrape_duration_seconds{instance="i",job="app",zone="z"}`, `__scrapes__{instance="i",job="app"}`
)

func TestReserves(t *testing.T) {
	f := func(reason *fault.Error, keys []string, want map[string]float64, wantRejected ...int) {
		t.Helper()
		if got, rejected := record(t, reason, 1, keys...); !maps.Equal(got, want) ||
			!slices.Equal(rejected, wantRejected) {
			t.Errorf("%v: stored %v and rejected %v, want %v and %v", reason, got, rejected, want, wantRejected)
		}
	}
	both := []string{appReport, ownReport}
	f(nil, both, map[string]float64{appReport: 1, ownReport: 1, appLog: 15, ownLog: 15})
	f(errDisk, both, map[string]float64{ownReport: 1, appLog: -15, ownLog: 15}, 0)
	f(errDisk, []string{"m"}, nil, 0)
	f(errLimit, both, map[string]float64{ownReport: 1, appLog: 15, ownLog: 15}, 0)
	f(errLimit, []string{"__alerts__", "recorded", "ALERTS"}, map[string]float64{"__alerts__": 1, "ALERTS": 1}, 1)
	f(nil, []string{"scrape_duration_seconds"}, map[string]float64{"scrape_duration_seconds": 1})
}

func TestRemovedTargetEndsItsLog(t *testing.T) {
	if got, _ := record(t, errDisk, metric.StaleMarker, appReport); !metric.IsStale(got[appLog]) {
		t.Errorf("the log has %x, want a stale marker", math.Float64bits(got[appLog]))
	}
}

func TestFullWriteIsLogged(t *testing.T) {
	keys := append(slices.Repeat([]string{"m"}, metric.BatchSamplesMax-1), appReport)
	if got, _ := record(t, nil, 1, keys...); got[appLog] != 15 || got["m"] != 1 {
		t.Errorf("stored %v, want the samples and the log entry", got)
	}
}

// TestOnlyAFullDiskIsRetried checks that another failure of a scrape's write is returned as it is.
func TestOnlyAFullDiskIsRetried(t *testing.T) {
	series, err := metric.ParseSeriesKey(`up{instance="a",job="own"}`)
	if err != nil {
		t.Fatal(err)
	}
	o, err := metric.NewRawObservationAt(series, slot.At, 1)
	if err != nil {
		t.Fatal(err)
	}
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	record := func() error {
		req := inbound.RecordRequest{
			Observations: []metric.Observation{o}, Rule: write.Scrape(slot), Rejections: &inbound.Rejections{},
		}
		_, err := reserve.Scrapes{Recorder: next, OwnJob: "own"}.Record(t.Context(), req)
		return err
	}
	next.EXPECT().Record(gomock.Any(), gomock.Any()).Return(inbound.RecordReply{}, outbound.ErrAmbiguous)
	if err := record(); !errors.Is(err, outbound.ErrAmbiguous) {
		t.Errorf("Record=%v, want %v", err, outbound.ErrAmbiguous)
	}
	gomock.InOrder(
		next.EXPECT().Record(gomock.Any(), gomock.Any()).
			Return(inbound.RecordReply{}, fault.New(fault.DiskFull, "disk_full", "the disk is full")),
		next.EXPECT().Record(gomock.Any(), gomock.Cond(func(r inbound.RecordRequest) bool { return r.UseReserve })),
	)
	if err := record(); err != nil {
		t.Errorf("on a full disk: %v, want the node's own sample stored", err)
	}
}
