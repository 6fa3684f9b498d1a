package rpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

func (r *remote) Alerts(_ context.Context, known []uint64) ([]routing.Snapshot, error) {
	at := time.UnixMicro(1764239400000001).UTC()
	return []routing.Snapshot{{Source: 7, At: at, Interval: time.Minute, Digest: known[0], Alerts: []routing.Alert{{
		Source: 7, Labels: map[string]string{"alertname": "High", "site": "a"}, RuleLabels: map[string]string{
			"alertname": "High",
		},
		Annotations: map[string]string{"summary": "2"}, GeneratorURL: "http://node/graph",
		StartsAt: at.Add(-time.Hour), ResolvedAt: at.Add(-time.Minute), UpdatedAt: at, ValidUntil: at.Add(time.Hour),
	}}}}, nil
}

func TestAlertsOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	want, _ := r.Alerts(t.Context(), []uint64{1 << 63})
	got, err := r.peers(t).Client(r.id).Alerts(t.Context(), []uint64{1 << 63})
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("Alerts: %v (-want +got):\n%s", err, diff)
	}
}
