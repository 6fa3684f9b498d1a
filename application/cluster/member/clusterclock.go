package member

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// errUnconfirmed is returned if the leader did not take a confirmed time.
var errUnconfirmed = fault.New(fault.Conflict, "time_not_confirmed",
	"the cluster's clocks do not show this time any more; look at the time again")

var errNoTimekeeper = fault.New(fault.Unavailable, "no_leader",
	"nobody took the confirmed time, because no leader has heard from most nodes; try again")

// Confirm makes the retention time what an operator has confirmed. When it returns nil, this node knows that the leader
// did. A new leader ignores a confirmation until most nodes have reported their clocks to it, and a report can be lost,
// so it is repeated for confirmWait.
func (h *Heartbeat) Confirm(ctx context.Context, at metric.Timestamp) error {
	defer h.takeConfirmed()
	late := h.Timer.After(confirmWait)
	for {
		err := h.confirmOnce(ctx, at)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-late:
			return err
		case <-h.Timer.After(heartbeatInterval / 4):
		}
	}
}

func (h *Heartbeat) confirmOnce(ctx context.Context, at metric.Timestamp) error {
	h.mu.Lock()
	h.mu.confirmed = at
	h.mu.Unlock()
	sent := h.Clock.Monotonic()
	if err := h.Refresh(ctx); err != nil || !h.isRetainedSince(sent) {
		return errNoTimekeeper.WithCause(err)
	}
	if off := h.Retained().At - at; max(off, -off) > metric.Timestamp(confirmMax.Microseconds()) {
		return errUnconfirmed
	}
	return nil
}

// confirmWait is the time in which all nodes report to a new leader.
const confirmWait = 3 * heartbeatInterval

// confirmMax is how far the retention time may be from the confirmed time when the leader has taken it.
const confirmMax = time.Minute

// takeConfirmed returns the confirmed time for one report.
func (h *Heartbeat) takeConfirmed() (at metric.Timestamp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, h.mu.confirmed = h.mu.confirmed, 0
	return at
}
