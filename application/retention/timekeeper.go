package retention

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Leader is this node in its role as the meta group's leader.
type Leader interface {
	// Report is that of outbound.Node.
	Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error)
	// Clocks returns what this node has heard of the time, or false if it does not lead the meta group.
	Clocks() (outbound.HeardClocks, bool)
}

// TimekeeperConfig configures a Timekeeper.
type TimekeeperConfig struct {
	Leader  Leader
	Policy  Policy
	Replies outbound.LeaderReplies
	Clock   outbound.Clock
}

// Timekeeper has the retention time on the leader of the meta group, and adds it to the replies to heartbeats. A new
// leader continues from the last reply that it got, or from the replicated confirmation if that is later. It is safe
// for concurrent use.
type Timekeeper struct {
	config TimekeeperConfig
	mu     struct {
		sync.Mutex
		clock  *Clock           // nil unless this node leads
		stored metric.Timestamp // the replicated confirmation that clock has followed
	}
}

// NewTimekeeper returns a receiver of reports in front of c.Leader.
func NewTimekeeper(c TimekeeperConfig) *Timekeeper { return &Timekeeper{config: c} }

// Report is that of outbound.Node.
func (t *Timekeeper) Report(ctx context.Context, r outbound.NodeReport) (outbound.ReportReply, error) {
	reply, err := t.config.Leader.Report(ctx, r)
	if err == nil {
		reply.Retention, _ = t.advance(r.Confirmed)
	}
	return reply, err
}

// RetentionTime implements Time. It knows the time on the leader of the meta group only.
func (t *Timekeeper) RetentionTime() (metric.Timestamp, bool) {
	at, clocks := t.advance(0)
	return min(at.At, clocks), at.At != 0
}

// Young reports whether this node leads a new cluster, see outbound.RetentionTime.
func (t *Timekeeper) Young() bool {
	at, _ := t.advance(0)
	return at.Young
}

// advance returns the retention time and what the clocks show, or nothing if this node does not lead. It sets the
// former to confirmed first, unless that is 0 or the clocks show less.
func (t *Timekeeper) advance(confirmed metric.Timestamp) (at outbound.RetentionTime, clocks metric.Timestamp) {
	heard, leads := t.config.Leader.Clocks()
	known, now := t.config.Replies.Times().Retention, t.config.Clock.Monotonic()
	stored := t.config.Policy.Retention().Confirmed
	t.mu.Lock()
	defer t.mu.Unlock()
	if !leads {
		t.mu.clock = nil
		return at, 0
	}
	if t.mu.clock == nil {
		t.mu.clock, t.mu.stored = NewClock(known, now), 0
	}
	if least := min(stored, heard.Now); stored != t.mu.stored && least > t.mu.clock.at {
		t.mu.clock.Confirm(least)
	}
	t.mu.stored = stored
	if confirmed != 0 && confirmed < heard.Now+micros(lookMax) {
		t.mu.clock.Confirm(min(confirmed, heard.Now))
	}
	return t.mu.clock.Advance(now, heard), heard.Now
}
