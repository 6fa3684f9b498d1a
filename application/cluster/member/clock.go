package member

import (
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// clockTrusted is how far a node's clock may be from the cluster time and still count. Cluster time is less exact than
	// clocks that are right: it comes with messages that may wait.
	clockTrusted = metric.Timestamp(time.Second / time.Microsecond)
	// clockLooks is how often a node compares its clock with the cluster time. It also does when the clock has jumped, and until it
	// knows the cluster time.
	clockLooks = time.Second
	// lateLooksMax is how many comparisons in a row must show the cluster time earlier than before, while the node's clock has not jumped,
	// until that counts. Reports and replies that wait, as on a busy machine, make it seem so for a few seconds.
	lateLooksMax = 10
)

var _ outbound.ClusterClock = (*Clock)(nil)

// Clock is a node's clock that Now corrects by the cluster time, if the node knows that. All that asks what time it is in
// order to stamp samples or to choose them uses it, so that a node with a wrong clock does as the others. Once
// that is known it takes a lock once a second. It is safe for concurrent use.
type Clock struct {
	outbound.Clock
	Replies outbound.LeaderReplies

	last atomic.Pointer[comparison]
}

// comparison is what a node found when it looked at both times.
type comparison struct {
	looked time.Duration    // monotonic
	offset metric.Timestamp // of the node's clock to its monotonic time
	behind metric.Timestamp // what Now adds to the node's clock
	known  bool             // behind stands on a cluster time, and the node's clock has not jumped since
	late   int              // comparisons in a row at which the cluster time was plainly earlier
}

// Now returns the cluster time, or what this node's clock shows if that is unknown or not plainly different.
func (c *Clock) Now() time.Time {
	now, passed := c.Clock.Now(), c.Clock.Monotonic()
	last := c.last.Load()
	if last == nil || passed-last.looked >= clockLooks || distance(offsetOf(now, passed), last.offset) > clockTrusted {
		last = c.compare(last, now, passed)
	}
	if last.behind == 0 {
		return now
	}
	return time.UnixMicro(now.UnixMicro() + int64(last.behind))
}

// IsSynchronized implements outbound.ClusterClock.
func (c *Clock) IsSynchronized() bool { return c.Replies.Times().Cluster != 0 }

// compare looks at the cluster time. What Now adds changes only if it was plainly wrong, so that times keep their order.
func (c *Clock) compare(last *comparison, now time.Time, passed time.Duration) *comparison {
	next := &comparison{looked: passed, offset: offsetOf(now, passed)}
	if last != nil {
		next.behind, next.known = last.behind, last.known && distance(next.offset, last.offset) <= clockTrusted
	}
	if at := c.Replies.Times().Cluster; at == 0 {
		next.looked -= clockLooks // so that the time is right as soon as it is known
	} else {
		switch behind := at - metric.Timestamp(now.UnixMicro()); {
		case distance(behind, 0) <= clockTrusted/2:
			next.behind = 0
		case next.known && behind < next.behind-clockTrusted && last.late+1 < lateLooksMax:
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
