package member

import (
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// clockTrusted is how far a node's clock may be from the cluster time and still count. Cluster time is less exact
	// than clocks that are right: it comes with messages that may wait.
	clockTrusted = metric.Timestamp(time.Second / time.Microsecond)
	// compareInterval is how often a node compares its clock with the cluster time. It also does when the clock has
	// jumped, and until it knows the cluster time.
	compareInterval = time.Second
	// lateComparisonsMax is how many comparisons in a row must show the cluster time earlier than before, while the
	// node's clock has not jumped, until that counts. Delayed reports and replies, as on a busy machine, make it seem
	// so for a few seconds.
	lateComparisonsMax = 10
)

var _ outbound.ClusterClock = (*Clock)(nil)

// Clock is a node's clock, corrected by the cluster time once the node knows it. All code that timestamps or selects
// samples by the current time uses it, so that a node with a wrong clock agrees with the others. Once the cluster time
// is known, a right clock takes a lock only once a second. It is safe for concurrent use.
type Clock struct {
	outbound.Clock
	Replies outbound.LeaderReplies

	last atomic.Pointer[comparison]
}

// comparison is the result of comparing the node's clock with the cluster time.
type comparison struct {
	at     time.Duration    // monotonic
	offset metric.Timestamp // of the node's clock to its monotonic time
	behind metric.Timestamp // what Now adds to the node's clock
	known  bool             // behind is based on a cluster time, and the node's clock has not jumped since
	late   int              // comparisons in a row at which the cluster time was plainly earlier
}

// Now returns the cluster time, or what this node's clock shows if that is unknown or not plainly different.
func (c *Clock) Now() time.Time {
	passed := c.Clock.Monotonic() // first, so that compare sees every stall after the next line
	now := c.Clock.Now()
	last := c.last.Load()
	if last == nil || passed-last.at >= compareInterval || distance(offsetOf(now, passed), last.offset) > clockTrusted {
		last = c.compare(last, now, passed)
	}
	// If all clocks were set forward, the correction ends as soon as the cluster time has followed them.
	if last.behind < 0 && distance(c.Replies.Times().Cluster, metric.Timestamp(now.UnixMicro())) < -last.behind/2 {
		last = c.compare(last, now, passed)
	}
	if last.behind == 0 {
		return now
	}
	return time.UnixMicro(now.UnixMicro() + int64(last.behind))
}

// IsSynchronized implements outbound.ClusterClock.
func (c *Clock) IsSynchronized() bool { return c.Replies.Times().Cluster != 0 }

// compare reads the cluster time. The correction changes only if it was clearly wrong, so that times keep their order.
func (c *Clock) compare(last *comparison, now time.Time, passed time.Duration) *comparison {
	next := &comparison{at: passed, offset: offsetOf(now, passed)}
	if last != nil {
		next.behind, next.known = last.behind, last.known && distance(next.offset, last.offset) <= clockTrusted
	}
	if at := c.Replies.Times().Cluster; at == 0 {
		next.at -= compareInterval // so that the time is right as soon as it is known
	} else {
		// The time for which this goroutine has stalled since it read now is no difference between the clocks.
		stalled := metric.Timestamp((c.Clock.Monotonic() - passed).Microseconds())
		behind := at - metric.Timestamp(now.UnixMicro())
		behind -= min(max(behind-next.behind, 0), stalled)
		switch {
		case distance(behind, 0) <= clockTrusted/2:
			next.behind = 0
		case next.known && behind < next.behind-clockTrusted && last.late+1 < lateComparisonsMax:
			next.late = last.late + 1
		case distance(behind, next.behind) > clockTrusted:
			next.behind = behind
		}
		next.known = true
	}
	c.last.Store(next)
	return next
}

func offsetOf(now time.Time, passed time.Duration) metric.Timestamp {
	return metric.Timestamp(now.UnixMicro() - passed.Microseconds())
}

func distance(a, b metric.Timestamp) metric.Timestamp { return max(a-b, b-a) }
