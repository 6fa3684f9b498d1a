package member_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// hands are the times that a test sets.
type hands struct {
	own     time.Time
	passed  time.Duration
	cluster time.Time // zero: unknown
	looks   int
}

func (h *hands) Now() time.Time           { return h.own }
func (h *hands) Monotonic() time.Duration { return h.passed }
func (h *hands) times() outbound.Times {
	h.looks++
	if h.cluster.IsZero() {
		return outbound.Times{}
	}
	return outbound.Times{Cluster: metric.Timestamp(h.cluster.UnixMicro())}
}

func (h *hands) pass(d time.Duration) {
	h.own, h.passed = h.own.Add(d), h.passed+d
	if !h.cluster.IsZero() {
		h.cluster = h.cluster.Add(d)
	}
}

// TestClockIsSetRight moves a node's clock, and expects the time of the cluster at once.
func TestClockIsSetRight(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	h := &hands{own: start}
	c := &member.Clock{Clock: h, Replies: states.Replies(h.times)}
	f := func(what string, want time.Time) {
		t.Helper()
		if got := c.Now(); !got.Equal(want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	f("cluster time unknown", start)
	h.cluster = start.Add(-300 * time.Millisecond)
	h.pass(2 * time.Second)
	f("cluster time a little late", h.own)
	for _, wrong := range []time.Duration{400 * 24 * time.Hour, -40 * 24 * time.Hour, 5 * time.Second} {
		h.own = h.own.Add(wrong)
		f("after a jump", h.cluster)
		h.pass(10 * time.Millisecond)
		f("a moment later", h.cluster)
		was := h.cluster
		h.pass(2 * time.Second)
		h.cluster = h.cluster.Add(-200 * time.Millisecond) // a late message changes nothing
		f("at the next look", was.Add(2*time.Second))
		h.own, h.cluster = was.Add(2*time.Second), was.Add(2*time.Second)
		f("set right again", h.own)
	}
	h.own = h.own.Add(48 * time.Hour)
	f("all clocks have jumped", h.cluster)
	h.cluster = h.own
	f("the cluster time has followed", h.own)
	h.looks = 0
	for range 1000 {
		h.pass(100 * time.Microsecond)
		c.Now()
	}
	if h.looks > 1 {
		t.Errorf("looked at the cluster time %d times in 100 ms, want once at most", h.looks)
	}
}

// TestClockIsRightOnceTheTimeIsKnown has a clock that is wrong from the start.
func TestClockIsRightOnceTheTimeIsKnown(t *testing.T) {
	h := &hands{own: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	c := &member.Clock{Clock: h, Replies: states.Replies(h.times)}
	if got := c.Now(); !got.Equal(h.own) {
		t.Errorf("%v before the cluster time is known, want the node's own %v", got, h.own)
	}
	h.pass(time.Millisecond)
	h.cluster = h.own.Add(-31 * time.Hour)
	if got := c.Now(); !got.Equal(h.cluster) {
		t.Errorf("%v when the cluster time is known, want %v", got, h.cluster)
	}
}

// TestLateMessagesSetNoClockBack has the cluster time seem earlier for a while, and then for good.
func TestLateMessagesSetNoClockBack(t *testing.T) {
	h := &hands{own: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	c := &member.Clock{Clock: h, Replies: states.Replies(h.times)}
	f := func(late time.Duration, seconds int, want time.Duration) {
		t.Helper()
		for range seconds {
			h.pass(time.Second)
			h.cluster = h.own.Add(-late)
			if got := h.own.Sub(c.Now()); got != want {
				t.Fatalf("with a cluster time %v earlier the node is %v back, want %v", late, got, want)
			}
		}
	}
	f(0, 1, 0)
	f(3*time.Second, 9, 0)
	f(0, 1, 0)
	f(time.Hour, 9, 0)
	f(time.Hour, 5, time.Hour)
	f(time.Minute, 1, time.Minute) // no message comes early
}

func TestStallSetsNoClockForward(t *testing.T) {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	h := &hands{own: start, cluster: start}
	c := &member.Clock{Clock: h, Replies: states.Replies(func() outbound.Times {
		h.pass(3 * time.Second)
		return h.times()
	})}
	if got := c.Now(); !got.Equal(start) {
		t.Errorf("%v, want the node's own %v", got, start)
	}
}

func BenchmarkClock(b *testing.B) {
	h := &hands{own: time.Now(), cluster: time.Now()}
	c := &member.Clock{Clock: h, Replies: states.Replies(h.times)}
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			c.Now()
		}
	})
}
