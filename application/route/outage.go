package route

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// probeBackoff is the time between two proposals to a shard that takes none.
var probeBackoff = backoff.Exponential{First: time.Millisecond, Max: 100 * time.Millisecond}

// outages paces the proposals to shards whose last one has failed. Writes accumulate during an election. If each
// retried by itself, they would take the CPU time that a busy node needs for heartbeats, and cause the next election.
type outages struct{ byShard sync.Map }

type outage struct {
	over   chan struct{}
	turn   chan struct{} // holds an item until the next proposal may start
	probes int           // guarded by turn
	reason atomic.Pointer[error]
}

func (all *outages) of(id shard.ID) *outage {
	found, _ := all.byShard.Load(id)
	o, _ := found.(*outage)
	return o
}

// admit waits until a proposal may start. Its error is an outbound.ErrNotProposed.
func (all *outages) admit(ctx context.Context, id shard.ID) error {
	o := all.of(id)
	if o == nil {
		return nil
	}
	select {
	case <-o.over:
	case o.turn <- struct{}{}:
		o.probes++
		pause, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeBackoff.Delay(o.probes))
		context.AfterFunc(pause, func() { cancel(); <-o.turn })
	case <-ctx.Done():
		if reason := o.reason.Load(); reason != nil {
			return *reason
		}
		return outbound.ErrNotProposed
	}
	return nil
}

// record begins or ends an outage, given the result of a proposal.
func (all *outages) record(ctx context.Context, id shard.ID, err error) {
	switch o := all.of(id); {
	case ctx.Err() != nil:
	case !errors.Is(err, outbound.ErrNotProposed) && !errors.Is(err, outbound.ErrAmbiguous):
		if o != nil && all.byShard.CompareAndDelete(id, o) {
			close(o.over)
		}
	case o == nil:
		all.byShard.LoadOrStore(id, &outage{over: make(chan struct{}), turn: make(chan struct{}, 1)})
	case errors.Is(err, outbound.ErrNotProposed):
		o.reason.Store(new(err))
	}
}
