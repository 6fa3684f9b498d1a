package rpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Targets implements outbound.Node.
func (r *remote) Targets(context.Context) (target.Report, error) { return testTargets(), nil }

// testTargets returns one target that is down and one that is dropped.
func testTargets() target.Report {
	at := time.UnixMicro(1764239400000001).UTC()
	found := map[string]string{"__address__": "db:9100"}
	return target.Report{
		Active: []target.Status{{
			Job: "node", URL: "http://db:9100/metrics", Labels: map[string]string{"instance": "db:9100", "job": "node"},
			Discovered: found, Node: "remote",
			Health: target.Down, Error: "connection refused", Since: at, LastScrape: at.Add(time.Hour),
			Took: time.Millisecond, Interval: time.Minute,
			Timeout: time.Second, Samples: 7,
		}},
		Dropped: []target.Dropped{{Job: "node", Discovered: found}}, DroppedCount: map[string]int{"node": 3},
	}
}

func TestTargetsOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	got, err := r.peers(t).Client(r.id).Targets(t.Context())
	if diff := cmp.Diff(testTargets(), got); err != nil || diff != "" {
		t.Errorf("Targets: %v (-want +got):\n%s", err, diff)
	}
}

// Metrics implements outbound.Node.
func (r *remote) Metrics(context.Context) ([]byte, error) { return []byte("a 1\n"), nil }

func TestMetricsOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	if got, err := r.peers(t).Client(r.id).Metrics(t.Context()); err != nil || string(got) != "a 1\n" {
		t.Errorf("Metrics: %q, %v", got, err)
	}
}
