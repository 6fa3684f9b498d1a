package member

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// errUnconfirmed is returned if the leader did not take a confirmed time.
var errUnconfirmed = fault.New(fault.Conflict, "time_not_confirmed",
	"the cluster's clocks do not show this time any more, or its leader runs an older version; look at the time again")

// Confirm makes the retention time what an operator has confirmed. When it returns nil, this node knows that the leader
// did.
func (h *Heartbeat) Confirm(ctx context.Context, at metric.Timestamp) error {
	h.mu.Lock()
	h.mu.confirmed = at
	h.mu.Unlock()
	if err := h.Refresh(ctx); err != nil {
		return fault.Wrap(err, fault.Unavailable, "no_leader",
			"nobody took the confirmed time, because no node leads the cluster; try again")
	}
	if off := h.Retained().At - at; max(off, -off) > metric.Timestamp(confirmMax.Microseconds()) {
		return errUnconfirmed
	}
	return nil
}

// confirmMax is how far the retention time may be from the confirmed time when the leader has taken it.
const confirmMax = time.Minute

// takeConfirmed returns the confirmed time for one report.
func (h *Heartbeat) takeConfirmed() (at metric.Timestamp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, h.mu.confirmed = h.mu.confirmed, 0
	return at
}
