package reach_test

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// follower is a node's only replica.
type follower struct {
	status outbound.ShardStatus
	heard  time.Time
}

func (f *follower) Shards() []outbound.ShardStatus { return []outbound.ShardStatus{f.status} }

func (f *follower) LeaderSilence(shard.ID) (time.Duration, bool) { return time.Since(f.heard), true }

// TestALeaderThatIsHeardButBlockedIsSevered has node a follow b. Its events are 0.1 s apart, in virtual time.
func TestALeaderThatIsHeardButBlockedIsSevered(t *testing.T) {
	b := states.ID(t, "b")
	var (
		wait    = func(*rig) { time.Sleep(2 * time.Second) }
		timeout = func(r *rig) { r.Blocked(b, 2*time.Second) }
		reset   = func(r *rig) { r.Blocked(b, 0) }
		connect = func(r *rig) { r.Linked(b) }
		hear    = func(r *rig) { r.replicas.heard = time.Now() }
		forget  = func(r *rig) { r.replicas.status = outbound.ShardStatus{} }
		probe   = func(r *rig) {
			r.prober.EXPECT().Probe(gomock.Any(), b, "b:1")
			r.Round(r.t.Context())
		}
	)
	f := func(name string, want bool, events ...func(*rig)) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, false)
			leader, _ := r.view.State().Shard(0).On(b)
			r.replicas.status = outbound.ShardStatus{Serving: true, LeaderReplica: uint64(leader.ID)}
			for _, event := range events {
				time.Sleep(100 * time.Millisecond)
				event(r)
			}
			if got := r.Severed()[0] == b; got != want {
				t.Errorf("%s: severed=%v, want %v", name, got, want)
			}
		})
	}
	f("a firewall drops", true, timeout, hear)
	f("a firewall rejects", true, reset, wait, reset, hear)
	f("one attempt fails", false, reset, wait, hear)
	f("the leader has crashed", false, hear, reset, wait, reset)
	f("the leader has stepped down", false, hear, timeout)
	f("the replica has no leader", false, timeout, hear, forget)
	f("a later attempt succeeds", false, timeout, hear, connect)
	f("a later attempt succeeds first", false, connect, timeout, hear)
	f("a probe succeeds", false, timeout, hear, probe)
}
