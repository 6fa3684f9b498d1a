package retention_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

const (
	hour = 3600_000_000
	day  = 24 * hour
	year = 365 * day
	// began is the true time at the monotonic time 0.
	began metric.Timestamp = 1_800_000_000_000_000
)

// timeline drives a retention clock, which is read once a second, as by heartbeats.
type timeline struct {
	clock   *retention.Clock
	now     time.Duration    // monotonic
	suspend metric.Timestamp // by which the true time is ahead of began and now together
	skew    metric.Timestamp // of the cluster's clocks
	witness outbound.Witness
}

var (
	agreeing  = outbound.Witness{Agree: 100, Differ: 20}
	differing = outbound.Witness{Agree: 100, Differ: 50}
)

func (l *timeline) true() metric.Timestamp {
	return began + l.suspend + metric.Timestamp(l.now.Microseconds())
}

// pass lets time pass and returns how far the retention time is behind the true one.
func (l *timeline) pass(d time.Duration) time.Duration {
	var at metric.Timestamp
	for end := l.now + d; l.now < end; {
		l.now += min(time.Second, end-l.now)
		at = l.clock.Advance(l.now, outbound.HeardClocks{Now: l.true() + l.skew, Witness: l.witness}).At
	}
	return time.Duration(l.true()-at) * time.Microsecond
}

func TestRetentionTime(t *testing.T) {
	newcomer := func() *timeline { return &timeline{clock: retention.NewClock(outbound.RetentionTime{}, 0)} }
	settled := func() *timeline { return &timeline{clock: retention.NewClock(outbound.RetentionTime{At: began}, 0)} }
	near := func(what string, got, want time.Duration) {
		t.Helper()
		if (got - want).Abs() > 2*time.Minute {
			t.Errorf("%s: %v behind, want %v", what, got, want)
		}
	}
	for _, jump := range []metric.Timestamp{hour, day, 400 * day, 100 * year} {
		l := settled()
		l.pass(time.Minute)
		l.skew = jump
		near("clocks that jump ahead", l.pass(10*time.Hour), 0)
		l.witness = differing
		near("while clients contradict", l.pass(10*time.Hour), 0)
		l.skew = -jump
		near("clocks that jump back", l.pass(time.Hour), time.Hour)
	}

	l := settled()
	l.suspend = 8 * hour
	near("after a night off", l.pass(time.Hour), 8*time.Hour)
	l.witness = agreeing
	near("clients have agreed for too short", l.pass(25*time.Minute), 8*time.Hour)
	near("clients have agreed for an hour", l.pass(time.Hour), 0)

	l = settled()
	l.suspend, l.witness = 8*hour, agreeing
	l.pass(25 * time.Minute)
	l.skew = 400 * day
	near("clocks that jump while clients agree", l.pass(25*time.Minute), 8*time.Hour)

	l = settled()
	for range 365 {
		l.pass(time.Hour)
		l.suspend += 3_000_000
	}
	near("restarts of seconds", l.pass(time.Second), 0)

	l = settled()
	l.suspend = 400 * day
	l.pass(time.Second)
	l.clock.Confirm(l.true())
	near("an operator confirms", l.pass(time.Second), 0)

	l = newcomer()
	near("a new cluster", l.pass(time.Second), 0)
	l = newcomer()
	l.skew = -began
	l.pass(time.Hour)
	if l.clock.Advance(l.now, outbound.HeardClocks{Now: l.true() + l.skew}).At != 0 {
		t.Error("clocks that were never set give a retention time")
	}
	l.skew = 0
	near("once they are set", l.pass(time.Second), 0)
	l = newcomer()
	l.skew = year
	near("a new cluster with wrong clocks", l.pass(time.Minute), -365*24*time.Hour)
	l.skew = 0
	l.pass(time.Hour)
	near("once they are right", l.pass(time.Second), 0)
}

// TestANewClusterWaitsWhileClientsContradict has clocks that are wrong from the start while clients send true samples.
func TestANewClusterWaitsWhileClientsContradict(t *testing.T) {
	young := func(l *timeline) bool {
		return l.clock.Advance(l.now, outbound.HeardClocks{Now: l.true() + l.skew, Witness: l.witness}).Young
	}
	l := &timeline{clock: retention.NewClock(outbound.RetentionTime{}, 0), skew: year, witness: differing}
	l.pass(time.Minute)
	l.witness = outbound.Witness{} // they send nothing more
	l.pass(23 * time.Hour)
	if !young(l) {
		t.Error("the cluster trusts clocks that its clients contradict")
	}
	l.skew, l.witness = 0, agreeing
	if behind := l.pass(time.Second); young(l) || behind != 0 {
		t.Errorf("once the clocks are right the retention time is %v behind", behind)
	}
	l = &timeline{clock: retention.NewClock(outbound.RetentionTime{}, 0), witness: differing}
	l.pass(25 * time.Hour)
	if young(l) {
		t.Error("clients with old samples keep a cluster from deleting any")
	}
}

// TestNoClockAloneAdvancesTheRetentionTime draws jumps of all clocks, pauses and changes of the leader. Clients never
// say anything.
func TestNoClockAloneAdvancesTheRetentionTime(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		l := &timeline{clock: retention.NewClock(outbound.RetentionTime{At: began}, 0)}
		passed := time.Duration(0)
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			l.skew = metric.Timestamp(rapid.Int64Range(-100*year, 100*year).Draw(t, "skew"))
			d := time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(t, "passes"))
			passed += d
			behind := l.pass(d)
			if ahead := -behind; d > 0 && ahead > passed/1000+time.Millisecond {
				t.Fatalf("%v ahead of the true time after %v", ahead, passed)
			}
			if d > 0 && rapid.Bool().Draw(t, "another leader") {
				l.clock = retention.NewClock(outbound.RetentionTime{
					At: l.true() - metric.Timestamp(behind.Microseconds()),
				}, l.now)
			}
		}
	})
}
