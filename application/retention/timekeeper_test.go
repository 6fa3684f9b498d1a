package retention_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestTheLeaderKeepsTheRetentionTime has clocks jump, a person confirm them, and the leader change.
func TestTheLeaderKeepsTheRetentionTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, clocks, leads := outbound.RetentionTime{At: began}, began, true
		state := newRig(metric.RetentionPolicy{})
		k := retention.NewTimekeeper(retention.TimekeeperConfig{
			Policy: state,
			Leader: leader(func() (outbound.HeardClocks, bool) {
				return outbound.HeardClocks{Now: clocks, Late: clocks}, leads
			}),
			Replies: states.Replies(func() outbound.Times { return outbound.Times{Retention: known} }),
			Clock:   states.Clock{},
		})
		want := func(what string, r outbound.NodeReport, want metric.Timestamp) {
			t.Helper()
			reply, err := k.Report(t.Context(), r)
			if err != nil || reply.Clock != 7 || reply.Retention.At != want {
				t.Fatalf("%s: %+v, %v, want the retention time %v", what, reply, err, want)
			}
		}
		want("clocks that are right", outbound.NodeReport{}, began)
		clocks += day
		want("clocks that jump", outbound.NodeReport{}, began)
		if now, ok := k.RetentionTime(); !ok || now != began {
			t.Errorf("RetentionTime = %v, %v", now, ok)
		}
		want("a confirmed time that they do not show", outbound.NodeReport{Confirmed: clocks + hour}, began)
		want("a confirmed time", outbound.NodeReport{Confirmed: clocks}, clocks)
		clocks -= day
		if now, ok := k.RetentionTime(); !ok || now != clocks {
			t.Errorf("with clocks that were set back RetentionTime = %v, %v", now, ok)
		}
		leads = false
		want("a node that does not lead", outbound.NodeReport{}, 0)
		if _, ok := k.RetentionTime(); ok || k.Young() {
			t.Error("a node that does not lead knows the retention time")
		}
		leads, known.At = true, began-hour
		want("a node that leads again", outbound.NodeReport{}, began-hour)
		leads = false
		want("a node that does not lead", outbound.NodeReport{}, 0)
		leads, known = true, outbound.RetentionTime{}
		want("the founder of a cluster", outbound.NodeReport{}, clocks)
		if !k.Young() {
			t.Error("a new cluster is not young")
		}
		leads = false
		want("a node that does not lead", outbound.NodeReport{}, 0)
		leads, known.At, clocks, state.policy.Confirmed = true, began, began+2*day, began+day
		want("a leader that missed a confirmation", outbound.NodeReport{}, began+day)
		want("an earlier time is confirmed", outbound.NodeReport{Confirmed: began}, began)
		want("before that is replicated", outbound.NodeReport{}, began)
	})
}

// TestWitness writes samples with all kinds of timestamps while the cluster time is a day ahead of the retention time.
func TestWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, jump, known, young := time.Now(), metric.Timestamp(0), true, false
		now := func() metric.Timestamp { return began + jump + metric.Timestamp(time.Since(start).Microseconds()) }
		times := func() outbound.Times {
			if !known {
				return outbound.Times{}
			}
			return outbound.Times{Cluster: now(), Retention: outbound.RetentionTime{At: now() - day, Young: young}}
		}
		w := retention.NewWitness(retention.WitnessConfig{Clock: states.Clock{}, Replies: states.Replies(times)})
		cpu, err := metric.ParseSeriesKey("cpu")
		if err != nil {
			t.Fatal(err)
		}
		write := func(ages ...metric.Timestamp) {
			t.Helper()
			untimed, err := metric.NewObservation(cpu, 1)
			batch := []metric.Observation{untimed}
			for _, age := range ages {
				var o metric.Observation
				o, err = metric.NewObservationAt(cpu, now()-age, 1)
				batch = append(batch, o)
			}
			if err != nil {
				t.Fatal(err)
			}
			w.Look(batch, times())
		}
		want := func(what string, agree, differ uint64) {
			t.Helper()
			if got := w.Seen(); got != (outbound.Witness{Agree: agree, Differ: differ}) {
				t.Fatalf("%s: %+v, want %d and %d", what, got, agree, differ)
			}
		}
		write(0, hour/10, -hour/10, hour, day, day+hour, -hour)
		want("new, late, old and future samples", 3, 2)
		time.Sleep(6 * time.Minute)
		write(0)
		want("more of them", 4, 2)
		time.Sleep(6 * time.Minute)
		want("after six minutes", 1, 0)
		jump = hour
		want("after a jump", 0, 0)
		write(hour)
		want("by the right time", 0, 1)
		w.Rejected(5)
		want("too old", 0, 1)
		young = true
		w.Rejected(5)
		want("too old for a new cluster", 0, 6)
		known = false
		write(0)
		want("without a cluster time", 0, 0)
	})
}

// leader has the clocks that the function returns, and accepts every report.
type leader func() (outbound.HeardClocks, bool)

func (l leader) Clocks() (outbound.HeardClocks, bool) { return l() }

func (leader) Report(context.Context, outbound.NodeReport) (outbound.ReportReply, error) {
	return outbound.ReportReply{Clock: 7}, nil
}

func TestIsClockUnset(t *testing.T) {
	f := func(what string, now metric.Timestamp, young bool, uptime time.Duration, agreed, want bool) {
		t.Helper()
		times := outbound.Times{Cluster: now, Retention: outbound.RetentionTime{At: now, Young: young}}
		clock := outboundmock.NewMockClock(gomock.NewController(t))
		clock.EXPECT().Monotonic().Return(uptime).AnyTimes()
		w := retention.NewWitness(retention.WitnessConfig{
			Clock: clock, Replies: states.Replies(func() outbound.Times { return times }),
		})
		if agreed {
			cpu, err := metric.ParseSeriesKey("cpu")
			if err != nil {
				t.Fatal(err)
			}
			o, err := metric.NewObservationAt(cpu, now, 1)
			if err != nil {
				t.Fatal(err)
			}
			w.Look([]metric.Observation{o}, times)
		}
		if got := w.IsClockUnset(); got != want {
			t.Errorf("%s: IsClockUnset=%v, want %v", what, got, want)
		}
	}
	f("in 1970", day, true, time.Hour, true, true)
	f("just restarted", began, false, time.Minute, false, true)
	f("a client agrees", began, false, time.Minute, true, false)
	f("restarted long ago", began, false, 10*time.Minute, false, false)
	f("a new cluster", began, true, time.Minute, false, false)
}
