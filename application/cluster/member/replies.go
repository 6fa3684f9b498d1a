package member

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.LeaderReplies = (*Replies)(nil)

// Replies holds the times that the meta group's leader last sent. Heartbeat writes them. They are a type of their own
// because the use cases that Heartbeat depends on read them. It is safe for concurrent use.
type Replies struct {
	clock outbound.Clock
	timed chan struct{} // closed by the first reply with the cluster time
	mu    struct {
		sync.Mutex
		clusterTime metric.Timestamp       // at timedAt, 0 if no reply had one
		clockLate   metric.Timestamp       // at timedAt
		timedAt     time.Duration          // monotonic
		retention   outbound.RetentionTime // at retainedAt
		retainedAt  time.Duration          // monotonic
		replied     bool                   // the leader has replied
		repliedAt   time.Duration          // the monotonic time of its last reply
	}
}

// NewReplies returns the Replies of a node that knew the given retention time when it started, at monotonic time 0.
func NewReplies(clock outbound.Clock, retention outbound.RetentionTime) *Replies {
	r := &Replies{clock: clock, timed: make(chan struct{})}
	r.mu.retention = retention
	return r
}

// record stores a reply, and puts its state, if any, into view. It does both under the lock, so that the view is as new
// as the reply once HasLeader reports it.
func (r *Replies) record(reply outbound.ReportReply, state *cluster.State, view *meta.View) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.replied, r.mu.repliedAt = true, r.clock.Monotonic()
	if reply.Clock != 0 || r.mu.repliedAt-r.mu.timedAt > timeKept {
		r.mu.clusterTime, r.mu.clockLate, r.mu.timedAt = reply.Clock, reply.ClockLate, r.mu.repliedAt
	}
	if reply.Clock != 0 && !r.hasHadTime() {
		close(r.timed)
	}
	if reply.Retention.At != 0 {
		r.mu.retention, r.mu.retainedAt = reply.Retention, r.mu.repliedAt
	}
	if state != nil {
		view.Update(state)
	}
}

// hasHadTime reports whether any reply has had the cluster time.
func (r *Replies) hasHadTime() bool {
	select {
	case <-r.timed:
		return true
	default:
		return false
	}
}

// HasLeader reports whether the meta group's leader has replied to this node lately.
func (r *Replies) HasLeader() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.replied && r.clock.Monotonic()-r.mu.repliedAt <= replyMaxAge
}

// Times returns what this node knows of the time. It continues the times that a leader replied last by this node's
// monotonic clock.
func (r *Replies) Times() outbound.Times {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.clock.Monotonic()
	since := func(known metric.Timestamp, at time.Duration) metric.Timestamp {
		if known == 0 {
			return 0
		}
		return known + metric.Timestamp((now - at).Microseconds())
	}
	return outbound.Times{
		Cluster: since(r.mu.clusterTime, r.mu.timedAt), Late: since(r.mu.clockLate, r.mu.timedAt),
		Retention: outbound.RetentionTime{At: since(r.mu.retention.At, r.mu.retainedAt), Young: r.mu.retention.Young},
	}
}

// ClusterTime returns the cluster time, or false if no reply had a time yet.
func (r *Replies) ClusterTime() (now metric.Timestamp, ok bool) {
	now = r.Times().Cluster
	return now, now != 0
}

// ClockOffset returns by how much this node's clock is ahead of the cluster's, or 0 if that is unknown.
func (r *Replies) ClockOffset() time.Duration {
	now, known := r.ClusterTime()
	own, err := metric.TimestampOf(r.clock.Now())
	if !known || err != nil {
		return 0
	}
	return time.Duration(own-now) * time.Microsecond
}

// Retained returns the retention time, which continues while no node leads. It may be ahead of the cluster time.
func (r *Replies) Retained() outbound.RetentionTime { return r.Times().Retention }

// isRetainedSince reports whether a reply has had the retention time at or after a monotonic time.
func (r *Replies) isRetainedSince(at time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.retainedAt >= at
}
