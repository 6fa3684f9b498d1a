package member

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var errTimeUnknown = fault.New(fault.Unavailable, "time_unknown",
	"samples without a timestamp need the cluster time, which this node has not received since its start; "+
		"send timestamps, or start or remove nodes until a majority is running").WithRetryAfter(time.Second)

// TimeGate holds back work that must not use the clock with which a machine has booted.
type TimeGate struct {
	Replies *Replies
	View    outbound.ClusterView
}

// AwaitTime returns once the node has received the cluster time, or Unavailable when ctx ends. A single node never
// waits, since its clock is the cluster's.
func (g TimeGate) AwaitTime(ctx context.Context) error {
	if g.Replies.hasHadTime() || len(g.View.State().Nodes()) == 1 {
		return nil
	}
	select {
	case <-g.Replies.timed:
		return nil
	case <-ctx.Done():
		return errTimeUnknown
	}
}
