package authz_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// TestWritesOutsideThePattern writes a batch with samples of forbidden series, both atomically and with partial
// acceptance.
func TestWritesOutsideThePattern(t *testing.T) {
	var batch []metric.Observation
	for i, key := range []string{`m{team="a"}`, `m{team="b"}`, `n`, `m{team="a"}`} {
		s, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		o, err := metric.NewObservation(s, float64(i))
		if err != nil {
			t.Fatal(err)
		}
		batch = append(batch, o)
	}
	writes := part(t, metric.Matcher{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}})
	admitted, full := 0, errors.New("full")
	admit := func(samples int) error {
		admitted += samples
		if admitted > 9 {
			return full
		}
		return nil
	}
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Writes: writes, Admit: admit})
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	var stored []string
	next.EXPECT().Record(anything, anything).Times(2).DoAndReturn(
		func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			for _, o := range req.Observations {
				stored = append(stored, o.Series().Key())
			}
			return inbound.RecordReply{Stored: len(req.Observations)}, nil
		})
	r := authz.NewRecorder(next)
	_, err := r.Record(ctx, inbound.RecordRequest{Observations: batch})
	if fault.KindOf(err) != fault.Forbidden || !strings.Contains(err.Error(), `2 of 4 samples`) ||
		!strings.Contains(err.Error(), `m{team="b"}, n`) || len(stored) != 0 {
		t.Errorf("%v, stored %q, want a rejection with the names", err, stored)
	}
	var rejections inbound.Rejections
	if _, err := r.Record(ctx, inbound.RecordRequest{Observations: batch, Rejections: &rejections}); err != nil ||
		!slices.Equal(rejections.Observations, []int{1, 2}) {
		t.Errorf("%v, rejected %v, want the second and third", err, rejections.Observations)
	}
	if want := []string{`m{team="a"}`, `m{team="a"}`}; !slices.Equal(stored, want) {
		t.Errorf("stored %q, want %q", stored, want)
	}
	if _, err := r.Record(ctx, inbound.RecordRequest{Observations: batch}); !errors.Is(err, full) {
		t.Errorf("%v after %s samples, want %v", err, strconv.Itoa(admitted), full)
	}
	stored = nil
	if _, err := r.Record(unrestricted(t), inbound.RecordRequest{Observations: batch}); err != nil ||
		len(stored) != len(batch) {
		t.Errorf("without a permission: %v, stored %q", err, stored)
	}
}

func TestClusterStateIsNotWritable(t *testing.T) {
	var batch []metric.Observation
	for _, key := range []string{"m", metric.JournalName} {
		batch = append(batch, must(metric.NewObservation(must(metric.ParseSeriesKey(key)), 1)))
	}
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	next.EXPECT().Record(anything, gomock.Cond(func(req inbound.RecordRequest) bool {
		return len(req.Observations) == 1 && req.Observations[0].Series().Key() == "m"
	}))
	r, ctx := authz.NewRecorder(next), inbound.WithPermission(t.Context(), inbound.Permission{NoClusterState: true})
	if _, err := r.Record(ctx, inbound.RecordRequest{Observations: batch}); err == nil {
		t.Error("a write of the rule journal was accepted")
	}
	var rejections inbound.Rejections
	_, err := r.Record(ctx, inbound.RecordRequest{Observations: batch, Rejections: &rejections})
	if err != nil || !slices.Equal(rejections.Observations, []int{1}) {
		t.Errorf("Record = %v, rejected %v, want only the second", err, rejections.Observations)
	}
}

func TestOnlyUnrestrictedCallersDelete(t *testing.T) {
	next := inboundmock.NewMockDeletions(gomock.NewController(t))
	r := authz.NewDeletions(next)
	for _, ctx := range restricted(t) {
		if _, err := r.Delete(ctx, inbound.SeriesDeletion{}); fault.KindOf(err) != fault.Forbidden {
			t.Errorf("Delete = %v, want Forbidden", err)
		}
	}
	next.EXPECT().Delete(anything, anything).Return(inbound.DeleteReply{Samples: 3}, nil)
	if reply, err := r.Delete(unrestricted(t), inbound.SeriesDeletion{}); err != nil || reply.Samples != 3 {
		t.Errorf("Delete = %+v, %v, want 3 samples", reply, err)
	}
}

func TestRejectionNamesTenSeriesAtMost(t *testing.T) {
	var batch []metric.Observation
	for i := range 50 {
		batch = append(batch, must(metric.NewObservation(must(metric.ParseSeriesKey("other_"+strconv.Itoa(i))), 1)))
	}
	r := authz.NewRecorder(inboundmock.NewMockRecorder(gomock.NewController(t)))
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Writes: teamA(t)})
	_, err := r.Record(ctx, inbound.RecordRequest{Observations: batch})
	if err == nil || strings.Count(err.Error(), "other_") != 10 || !strings.Contains(err.Error(), "50 of 50") {
		t.Errorf("Record = %v, want 50 samples counted and 10 series named", err)
	}
}
