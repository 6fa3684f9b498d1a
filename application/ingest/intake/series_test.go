package intake_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// sink keeps the keys of what reaches it.
type sink struct{ keys []string }

func (s *sink) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	for _, o := range req.Observations {
		s.keys = append(s.keys, o.Series().Key())
	}
	return inbound.RecordReply{}, nil
}

func TestSeriesChecks(t *testing.T) {
	long := strings.Repeat("n", 256)
	keys := []string{"plain", long, "m{k=\"\x00\"}", metric.JournalName}
	f := func(level cluster.FormatLevel, checks []intake.Check, want ...string) {
		t.Helper()
		state := states.New(t, "a")
		if err := state.SetFormatLevel(level); err != nil {
			t.Fatal(err)
		}
		next := &sink{}
		filter := intake.New(intake.Config{
			Next: next, Features: state, Checks: checks, Heartbeat: &node{},
		})
		req := inbound.RecordRequest{Rejections: &inbound.Rejections{}}
		for _, key := range keys {
			req.Observations = append(req.Observations, observation(t, key, nil))
		}
		_, err := filter.Record(t.Context(), req)
		if err != nil || !slices.Equal(next.keys, want) || len(req.Rejections.Observations) != len(keys)-len(want) {
			t.Errorf("level %d: stored %.20q, rejected %v, %v, want %.20q", level, next.keys, req.Rejections, err, want)
		}
	}
	f(cluster.ExtendedSeries.Level()-1, nil, "plain", metric.JournalName)
	f(cluster.ExtendedSeries.Level(), nil, keys...)
	f(cluster.ExtendedSeries.Level(), []intake.Check{intake.ClusterState}, keys[:3]...)
}
