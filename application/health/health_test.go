package health_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// shards returns count statuses of which those in impeded do not serve.
func shards(count int, impeded ...shard.ID) []outbound.ShardStatus {
	statuses := make([]outbound.ShardStatus, count)
	for i := range statuses {
		statuses[i] = outbound.ShardStatus{Shard: shard.ID(i), Serving: true}
	}
	for _, id := range impeded {
		statuses[id].Serving = false
	}
	return statuses
}

// TestLife follows a node from its start to its end, each step one look at its health.
func TestLife(t *testing.T) {
	var now []outbound.ShardStatus
	observer := outboundmock.NewMockReplication(gomock.NewController(t))
	observer.EXPECT().Shards().AnyTimes().DoAndReturn(func() []outbound.ShardStatus { return now })
	r := health.New(health.Node{ID: "worker-1", Role: "worker"}, wall{})
	r.Attach(observer)

	many := make([]shard.ID, 20)
	for i := range many {
		many[i] = shard.ID(i)
	}
	all := make([]uint32, len(many))
	for i, id := range many {
		all[i] = uint32(id)
	}
	for _, step := range []struct {
		name    string
		before  func()
		shards  []outbound.ShardStatus
		status  inbound.Status
		message string
		impeded []uint32
	}{
		{"nothing is open", func() {}, nil, inbound.Starting, "worker-1 is starting", nil},
		{"still opening", func() {}, shards(3), inbound.Starting, "worker-1 is starting", nil},
		{
			"open, not elected", r.Opened, shards(3, 2), inbound.Starting,
			"worker-1 is starting: shard 2 without a leader yet",
			[]uint32{2},
		},
		{"elected", r.Opened, shards(3), inbound.Healthy, "worker-1 is operational", nil},
		{
			"lost leaders", func() {}, shards(3, 0, 2), inbound.Degraded,
			"worker-1 cannot serve reads or writes of shards 0, 2: no leader is known or reached",
			[]uint32{0, 2},
		},
		{
			"lost many", func() {}, shards(20, many...), inbound.Degraded,
			"worker-1 cannot serve reads or writes of shards " +
				"0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15 and 4 more: no leader is known or reached", all,
		},
		{"back", func() {}, shards(3), inbound.Healthy, "worker-1 is operational", nil},
		{"stopping", r.Stopping, shards(3), inbound.Stopping, "worker-1 is stopping", nil},
		{"no way back", r.Opened, shards(3), inbound.Stopping, "worker-1 is stopping", nil},
	} {
		step.before()
		now = step.shards
		serving := step.status == inbound.Healthy || step.status == inbound.Degraded
		want := inbound.Health{
			Status: step.status, Message: step.message, NodeID: "worker-1", Role: "worker",
			Shards: len(step.shards), Impeded: step.impeded,
			Ready: serving && len(step.impeded) < len(step.shards), Rejects: step.status != inbound.Healthy,
		}
		if diff := cmp.Diff(want, r.Health(t.Context())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
	}
}

// around is a cluster of which two shards elsewhere lack replicas, one of them a majority.
type around struct {
	rejection string
	overdue   []shard.ID
	bypassed  bool
}

func (around) Cluster() string { return "c1" }

func (a around) Rejection() string { return a.rejection }

func (around) Impeded(own []outbound.ShardStatus) []shard.ID {
	if len(own) > 0 {
		return nil
	}
	return []shard.ID{7}
}

func (a around) Bypassed() bool { return a.bypassed }

func (around) Placed() []shard.ID { return nil }

func (around) ShardCount() int { return 8 }

func (around) UnderReplicated() []shard.ID { return []shard.ID{6, 7} }

func (a around) Overdue() ([]shard.ID, time.Time) { return a.overdue, time.Unix(60, 0) }

func TestProblemsDegradeAHealthyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		observer := outboundmock.NewMockReplication(gomock.NewController(t))
		observer.EXPECT().Shards().AnyTimes().Return(shards(1))
		r := health.New(health.Node{ID: "a", Role: "embedded"}, wall{})
		r.Attach(observer)
		r.Opened()
		began := time.Now()
		check := func(status inbound.Status, message string, problems ...inbound.Problem) {
			t.Helper()
			want := inbound.Health{
				Status: status, Message: message, NodeID: "a", Role: "embedded", Shards: 1, Problems: problems,
				Ready: true,
			}
			if diff := cmp.Diff(want, r.Health(t.Context()), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
		check(inbound.Healthy, "a is operational")
		r.Raise("disk_full", "9 bytes are free")
		time.Sleep(time.Second)
		r.Raise("other", "something else")
		r.Raise("disk_full", "8 bytes are free")
		other := inbound.Problem{Code: "other", Message: "something else", Since: began.Add(time.Second)}
		check(inbound.Degraded, "a has a problem: 8 bytes are free",
			inbound.Problem{Code: "disk_full", Message: "8 bytes are free", Since: began}, other)
		r.Clear("disk_full")
		check(inbound.Degraded, "a has a problem: something else", other)
		r.Clear("other")
		check(inbound.Healthy, "a is operational")
	})
}

// wall is the clock of the bubble.
type wall struct{ began time.Time }

func (wall) Now() time.Time { return time.Now() }

func (w wall) Monotonic() time.Duration { return time.Since(w.began) }

func (wall) After(d time.Duration) <-chan time.Time { return time.After(d) }

func TestAMemberOfACluster(t *testing.T) {
	var now []outbound.ShardStatus
	observer := outboundmock.NewMockReplication(gomock.NewController(t))
	observer.EXPECT().Shards().AnyTimes().DoAndReturn(func() []outbound.ShardStatus { return now })
	r := health.New(health.Node{ID: "worker-1", Role: "worker"}, wall{})
	r.Attach(observer)
	check := func(want inbound.Health) {
		t.Helper()
		want.NodeID, want.Role, want.Shards = "worker-1", "worker", len(now)
		want.Rejects = want.Status != inbound.Healthy
		if diff := cmp.Diff(want, r.Health(t.Context())); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	r.Waits(func() string { return "waits to be adopted" })
	check(inbound.Health{Status: inbound.Starting, Message: "worker-1 is starting: it waits to be adopted"})
	r.Joined(around{})
	check(inbound.Health{
		Status: inbound.Starting, Message: "worker-1 is starting", Cluster: "c1", Impeded: []uint32{7},
		UnderReplicated: 2,
	})
	r.Opened()
	now = shards(2, 1)
	check(inbound.Health{
		Status: inbound.Healthy, Ready: true, Message: "worker-1 is operational", Cluster: "c1", UnderReplicated: 2,
	})
	now = nil
	check(inbound.Health{
		Status: inbound.Degraded, Ready: true,
		Message: "worker-1 cannot serve reads or writes of shard 7: no leader is known or reached",
		Cluster: "c1", Impeded: []uint32{7}, UnderReplicated: 2,
	})
	r.Joined(around{bypassed: true})
	check(inbound.Health{
		Status:  inbound.Degraded,
		Message: "worker-1 cannot serve reads or writes of shard 7: no leader is known or reached",
		Cluster: "c1", Impeded: []uint32{7}, UnderReplicated: 2,
	})
	r.Joined(around{rejection: "the cluster has no node worker-1"})
	check(inbound.Health{
		Status:  inbound.Degraded,
		Message: "worker-1 is not a member of its cluster any more: the cluster has no node worker-1",
		Cluster: "c1", Impeded: []uint32{7}, UnderReplicated: 2,
	})
	r.Waits(func() string { return "waits" })
	r.Stopping()
	check(inbound.Health{
		Status: inbound.Stopping, Message: "worker-1 is stopping", Cluster: "c1", Impeded: []uint32{7},
		UnderReplicated: 2,
	})
}

func TestAnOverdueRepairIsReported(t *testing.T) {
	observer := outboundmock.NewMockReplication(gomock.NewController(t))
	observer.EXPECT().Shards().AnyTimes().Return(shards(1))
	r := health.New(health.Node{ID: "a", Role: "worker"}, wall{})
	r.Attach(observer)
	r.Opened()
	r.Joined(around{overdue: []shard.ID{6, 7}})
	h := r.Health(t.Context())
	if h.Status != inbound.Degraded || h.Rejects || !h.Ready {
		t.Errorf("health %+v, want a degraded node that serves", h)
	}
	if len(h.Problems) != 1 {
		t.Fatalf("problems %+v, want one", h.Problems)
	}
	if p := h.Problems[0]; p.Code != "repair_overdue" || !strings.Contains(p.Message, "shards 6, 7") ||
		!p.Since.Equal(time.Unix(60, 0)) {
		t.Errorf("problem %+v, want repair_overdue of shards 6 and 7 since a minute after 1970", p)
	}
}

// findings are what the checks of a test find.
type findings struct {
	mu       sync.Mutex
	messages map[string]string
}

func (f *findings) set(code, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.messages[code] = text
}

func (f *findings) check(code string, after time.Duration) health.Check {
	return health.Check{
		Code: code, After: after, Rejects: code == "full", Informational: code == "odd",
		Find: func() string {
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.messages[code]
		},
	}
}

func TestChecksRaiseAndClearProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		observer := outboundmock.NewMockReplication(gomock.NewController(t))
		observer.EXPECT().Shards().AnyTimes().Return(shards(1))
		r := health.New(health.Node{ID: "a", Role: "worker"}, wall{began: time.Now()})
		r.Attach(observer)
		r.Opened()
		found := &findings{messages: map[string]string{}}
		var log []string
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			r.Watch(ctx, wall{}, []health.Check{
				found.check("slow", 5*time.Second), found.check("full", 0), found.check("odd", 0),
			}, func(p inbound.Problem, over bool) {
				log = append(log, fmt.Sprint(p.Code, " ", p.Message, " ", over))
			})
		}()
		look := func(rejects bool, codes ...string) {
			t.Helper()
			time.Sleep(1500 * time.Millisecond)
			synctest.Wait()
			h := r.Health(t.Context())
			var got []string
			for _, p := range h.Problems {
				got = append(got, p.Code)
			}
			if !slices.Equal(got, codes) || h.Rejects != rejects {
				t.Errorf("problems %v, rejects %v, want %v, %v", got, h.Rejects, codes, rejects)
			}
		}
		look(false)
		found.set("slow", "it is slow")
		look(false)
		found.set("full", "it is full")
		look(true, "full")
		found.set("full", "it is fuller")
		time.Sleep(3 * time.Second)
		look(true, "full", "slow")
		found.set("full", "")
		look(false, "slow")
		found.set("odd", "it is odd")
		found.set("slow", "")
		look(false, "odd")
		if h := r.Health(t.Context()); h.Status != inbound.Healthy {
			t.Errorf("a notice makes the node %v", h.Status)
		}
		r.Stopping() // ends Watch, and no problem
		found.set("slow", "")
		<-ended
		stop()
		want := []string{
			"full it is full false", "slow it is slow false", "full it is fuller true", "slow it is slow true",
			"odd it is odd false",
		}
		if diff := cmp.Diff(want, log); diff != "" {
			t.Errorf("changes (-want +got):\n%s", diff)
		}
	})
}

func TestForecast(t *testing.T) {
	var f health.Forecast
	free := int64(1000)
	for i := range 60 { // 10 bytes each 10 minutes
		free -= 10
		f.Add(time.Duration(i)*10*time.Minute, free)
		f.Add(time.Duration(i)*10*time.Minute+time.Minute, 0) // too early to count
		if left, shrinks := f.Left(free, 100); shrinks != (i >= 6) ||
			shrinks && left.Round(time.Second) != time.Duration(free-100)*time.Minute {
			t.Errorf("after %d steps: %v, %v, want %d minutes", i, left, shrinks, free-100)
		}
	}
	if left, shrinks := f.Left(2000, 100); shrinks {
		t.Errorf("with more free than before: %v left", left)
	}
}

// here has the shards of this node.
type here map[shard.ID]bool

func (h here) Shard(id shard.ID) (outbound.ShardStatus, bool) { return outbound.ShardStatus{}, h[id] }

// TestFailuresLastUntilASuccess: or until the shard has left the node.
func TestFailuresLastUntilASuccess(t *testing.T) {
	var f health.Failures
	flusher := outboundmock.NewMockShardKeeper(gomock.NewController(t))
	own := here{1: true, 2: true, 3: true}
	var failure error
	flusher.EXPECT().Flush(gomock.Any(), gomock.Any()).AnyTimes().
		DoAndReturn(func(context.Context, shard.ID) (uint64, error) { return 0, failure })
	flush := func(ctx context.Context, id shard.ID, err error, want string) {
		t.Helper()
		failure = err
		if _, got := f.Flusher(flusher).Flush(ctx, id); !errors.Is(got, err) {
			t.Errorf("Flush=%v, want %v", got, err)
		}
		if got := f.Describe(own); got != want {
			t.Errorf("Describe=%q, want %q", got, want)
		}
	}
	broken := errors.New("broken")
	flush(t.Context(), 1, nil, "")
	flush(t.Context(), 2, broken, "shard 2: broken")
	flush(t.Context(), 1, broken, "shards 1, 2: broken")
	flush(t.Context(), 2, nil, "shard 1: broken")
	stopped, stop := context.WithCancel(t.Context())
	stop()
	flush(stopped, 3, broken, "shard 1: broken")
	delete(own, 1)
	flush(t.Context(), 2, nil, "") // nobody will flush shard 1 here again
}

func TestCompactionThatLackedSpaceIsForgottenOnceUnneeded(t *testing.T) {
	f := func(failure error, isNeeded, wantReported bool) {
		t.Helper()
		keeper := outboundmock.NewMockShardKeeper(gomock.NewController(t))
		keeper.EXPECT().Compact(gomock.Any(), shard.ID(1), false).Return(false, failure)
		keeper.EXPECT().NeedsCompaction(shard.ID(1)).Return(isNeeded)
		var failures health.Failures
		compactor := failures.Compactor(keeper)
		_, _ = compactor.Compact(t.Context(), 1, false)
		compactor.NeedsCompaction(1)
		if got := failures.Describe(here{1: true}); (got != "") != wantReported {
			t.Errorf("after %v: %q, want a problem: %v", failure, got, wantReported)
		}
	}
	full := fault.New(fault.DiskFull, "disk_full", "the disk is full")
	f(full, false, false)
	f(full, true, true)
	f(errors.New("unreadable"), false, true)
}

func (h here) Shards() (all []outbound.ShardStatus) {
	for id := range h {
		if s, ok := h.Shard(id); ok {
			all = append(all, s)
		}
	}
	return all
}

func TestProblemFollowsAnotherWithoutAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		during := func(from, to float64) func() string {
			return func() string {
				if at := time.Since(began).Seconds(); at >= from && at < to {
					return "found"
				}
				return ""
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var got []string
		health.New(health.Node{}, wall{began: began}).Watch(ctx, wall{}, []health.Check{
			{Code: "moved", After: 10 * time.Second, Find: during(0, 20)},
			{Code: "brief", After: 10 * time.Second, Follows: "moved", Find: during(12, 15)},
			{Code: "fails", After: 10 * time.Second, Follows: "moved", Find: during(20, 40)},
		}, func(p inbound.Problem, _ bool) { got = append(got, fmt.Sprint(p.Code, " ", time.Since(began))) })
		if want := []string{"moved 10s", "moved 20s", "fails 20s", "fails 40s"}; !slices.Equal(got, want) {
			t.Errorf("got the changes %q, want %q", got, want)
		}
	})
}

func TestDegradationsCanBeSent(t *testing.T) {
	r := health.New(health.Node{ID: "a"}, wall{})
	r.Raise("long", "\xff"+strings.Repeat("ä", 1000))
	if got, want := r.Degradations()["long"], "?"+strings.Repeat("ä", 511)+"?"; got != want {
		t.Errorf("message %q, want %q", got, want)
	}
}
