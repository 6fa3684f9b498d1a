package route_test

import (
	"context"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestBroadcastNamesLateNodes(t *testing.T) {
	_, missing := route.Broadcast(t.Context(), &states.Members{}, []cluster.NodeID{states.ID(t, "a")},
		func(context.Context, outbound.Node) (int, error) { return 0, context.DeadlineExceeded })
	if got, want := missing["a"], "it did not respond in time"; got != want {
		t.Errorf("reason %q, want %q", got, want)
	}
}
