package intake_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

type closedBefore archive.Day

func (c closedBefore) Archive() archive.State {
	return archive.State{Settings: archive.Settings{URL: "/archive"}, Closing: archive.Day(c)}
}

func TestSamplesOfClosedDaysAreRejected(t *testing.T) {
	t.Parallel()
	next, n := inboundmock.NewMockRecorder(gomock.NewController(t)), &node{}
	closed := archive.Day(10).Start()
	recorder := n.filter(next, intake.Archived(closedBefore(10)))
	batch := []metric.Observation{
		observation(t, "cpu", &closed), observation(t, metric.JournalName, new(closed-1)),
		observation(t, "cpu", new(closed-1)),
	}

	_, err := recorder.Record(t.Context(), inbound.RecordRequest{Observations: batch})
	if !errors.Is(err, archive.ErrClosed) || !strings.Contains(err.Error(), "before 1970-01-11") || n.expired != 0 {
		t.Errorf("%v and %d expired, want the boundary and none", err, n.expired)
	}

	stored := inbound.RecordReply{Stored: 2}
	others := inbound.RecordRequest{Observations: batch[:2], Rejections: &inbound.Rejections{}}
	next.EXPECT().Record(gomock.Any(), others).Return(stored, nil)
	var rejections inbound.Rejections
	reply, err := recorder.Record(t.Context(), inbound.RecordRequest{Observations: batch, Rejections: &rejections})
	if err != nil || reply != stored || !slices.Equal(rejections.Observations, []int{2}) {
		t.Errorf("%v, %v, rejected %v, want only the late sample rejected", reply, err, rejections.Observations)
	}

	retry := inbound.RecordRequest{Observations: batch, Idempotency: &inbound.Idempotency{}}
	next.EXPECT().Record(gomock.Any(), gomock.Any()).Return(stored, nil)
	if reply, err := recorder.Record(t.Context(), retry); err != nil || reply != stored {
		t.Errorf("a retry got %v, %v, want its first response", reply, err)
	}
}

func TestUntimedSamplesPassWhileTheTimeIsUnknown(t *testing.T) {
	t.Parallel()
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	n := &node{unknown: true}
	recorder := n.filter(next, intake.Ahead(time.Hour, n, clockAt{}), intake.Archived(closedBefore(10)))
	req := inbound.RecordRequest{Observations: []metric.Observation{observation(t, "cpu", nil)}}
	next.EXPECT().Record(gomock.Any(), req).Return(inbound.RecordReply{Stored: 1}, nil)
	if reply, err := recorder.Record(t.Context(), req); err != nil || reply.Stored != 1 {
		t.Errorf("%v, %v, want the sample stored", reply, err)
	}
}
