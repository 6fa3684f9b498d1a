package notify_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// situation is the state of monitoring that a heartbeat checks.
type situation struct {
	reports              []rule.Report
	failures             []target.NodeFailures
	delivery             error
	notOwner, unassigned bool
	unloaded             bool
}

func (s situation) Groups(context.Context) (inbound.RuleOverview, error) {
	return inbound.RuleOverview{Report: rule.Merge(s.reports...)}, nil
}
func (s situation) IsLoaded() bool                         { return !s.unloaded }
func (s situation) ClusterFailures() []target.NodeFailures { return s.failures }
func (s situation) CheckDelivery(context.Context) error    { return s.delivery }

func report(name string, missing int, unsent string) rule.Report {
	status := rule.GroupStatus{Group: rule.Group{File: "f", Name: name}, Node: "n", Missing: missing}
	return rule.Report{Unsent: unsent, Groups: []rule.GroupStatus{status}}
}

// newHeartbeat returns a heartbeat and its receiver.
func newHeartbeat(t *testing.T, s situation) (*notify.Heartbeat, *outboundmock.MockHeartbeatReceiver) {
	t.Helper()
	ctrl, c := gomock.NewController(t), clock{time.Now()}
	receiver, owners := outboundmock.NewMockHeartbeatReceiver(ctrl), outboundmock.NewMockOwnership(ctrl)
	owners.EXPECT().Offer(ownership.Heartbeat, []uint64{0})
	owners.EXPECT().Owns(ownership.Task{Kind: ownership.Heartbeat}).Return(!s.notOwner).AnyTimes()
	owners.EXPECT().Unassigned(anyArg).Return(s.unassigned).AnyTimes()
	return notify.NewHeartbeat(notify.HeartbeatConfig{
		Receiver: receiver, Ownership: owners, Rules: s, Configuration: s, Senders: []notify.DeliveryChecker{s},
		Clock: c, Timer: c, Observer: &environment{},
	}), receiver
}

// TestHeartbeat counts the pings of ten minutes.
func TestHeartbeat(t *testing.T) {
	f := func(name string, want int, s situation) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h, receiver := newHeartbeat(t, s)
				receiver.EXPECT().Ping(anyArg).Times(want)
				go func() { _ = h.Run(t.Context()) }()
				wait(10*time.Minute - time.Second)
			})
		})
	}
	healthy := []rule.Report{report("a", 0, ""), report("b", 1, "")}
	failing := []target.NodeFailures{{
		Node: "n", Configured: true, Failures: []target.Failure{target.NewFailure(target.PartFile, "", "wrong")},
	}}
	f("all is well", 10, situation{reports: healthy})
	f("another node pings", 0, situation{reports: healthy, notOwner: true})
	f("there are no rules", 0, situation{})
	f("a group is behind", 0, situation{reports: []rule.Report{report("a", 0, ""), report("b", 10, "")}})
	f("the webhook accepts nothing", 0, situation{reports: healthy, delivery: errDown})
	f("no Alertmanager accepts alerts", 0,
		situation{reports: []rule.Report{report("a", 0, ""), report("b", 0, "down")}})
	f("a task has no node", 0, situation{reports: healthy, unassigned: true})
	f("the configuration fails", 0, situation{reports: healthy, failures: failing})
}

// TestHeartbeatReportsFailedPings has a receiver that rejects the pings of the first minute.
func TestHeartbeatReportsFailedPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, receiver := newHeartbeat(t, situation{reports: []rule.Report{report("a", 0, "")}})
		gomock.InOrder(receiver.EXPECT().Ping(anyArg).Return(errRejected).Times(12), receiver.EXPECT().Ping(anyArg))
		go func() { _ = h.Run(t.Context()) }()
		for _, fails := range []bool{true, false} {
			wait(42 * time.Second)
			if err := h.Failure(); (err != nil) != fails {
				t.Errorf("Failure()=%v, want an error: %v", err, fails)
			}
		}
	})
}
