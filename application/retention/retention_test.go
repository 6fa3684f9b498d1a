package retention_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"go.uber.org/mock/gomock"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a node: its view, its clock, and the shards that take cut-offs.
type rig struct {
	mu      sync.Mutex
	policy  metric.RetentionPolicy
	state   *cluster.State
	changed chan struct{}
	skew    metric.Timestamp // of the cluster's time against the bubble's
	leads   bool
	failing map[shard.ID]bool
	taken   map[shard.ID][]metric.Cutoffs
	told    []error
}

func newRig(policy metric.RetentionPolicy) *rig {
	if !policy.IsZero() {
		policy.Epoch = 1
	}
	return &rig{
		policy: policy, changed: make(chan struct{}), leads: true, failing: map[shard.ID]bool{},
		taken: map[shard.ID][]metric.Cutoffs{}, state: new(cluster.State),
	}
}

func (r *rig) Retention() metric.RetentionPolicy {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy
}

func (r *rig) State() *cluster.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *rig) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

func (r *rig) RetentionTime() (metric.Timestamp, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return metric.Timestamp(time.Now().UnixMicro()) + r.skew, r.leads
}

func (*rig) Young() bool { return false }

// heartbeat returns a heartbeat that knows the time while the rig leads.
func (r *rig) heartbeat(t *testing.T) *outboundmock.MockHeartbeat {
	t.Helper()
	h := outboundmock.NewMockHeartbeat(gomock.NewController(t))
	h.EXPECT().Times().AnyTimes().DoAndReturn(func() (times outbound.Times) {
		if now, known := r.RetentionTime(); known {
			times.Cluster = now
		}
		return times
	})
	return h
}

type failingStore struct{ err error }

func (s failingStore) SaveRetentionTime(outbound.RetentionTime) error { return s.err }

// policyStore is the store of a cluster's policy.
type policyStore struct{ inbound.Cluster }

func (s policyStore) Policy(ctx context.Context) (metric.RetentionPolicy, error) {
	return s.Retention(ctx)
}

func (s policyStore) ReplacePolicy(ctx context.Context, p metric.RetentionPolicy) error {
	return s.SetRetention(ctx, p)
}

func (s policyStore) StoreConfirmed(ctx context.Context, at metric.Timestamp) error {
	return s.Confirm(ctx, at)
}

func (r *rig) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (r *rig) Uint64() uint64 { return 7 }

func (r *rig) Retain(_ context.Context, id shard.ID, cutoffs metric.Cutoffs) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failing[id] {
		return errors.New("no leader")
	}
	r.taken[id] = append(r.taken[id], cutoffs)
	return nil
}

func (r *rig) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.policy
	f()
	if !r.policy.Equal(before) {
		r.policy.Epoch = before.Epoch + 1
	}
	close(r.changed)
	r.changed = make(chan struct{})
}

// count returns how many cut-offs each shard took, and forgets them.
func (r *rig) count(shards int) []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := make([]int, shards)
	for id, taken := range r.taken {
		counts[id] = len(taken)
	}
	clear(r.taken)
	return counts
}

func (r *rig) keeper(shards int) *retention.Keeper {
	return retention.NewKeeper(retention.KeeperConfig{
		Shards: shards, Policy: r, Time: r, Replies: states.NoReplies, Proposer: r, Timer: r, Entropy: r,
		View: states.View(r.State),
		Observer: states.Failures(func(_ string, err error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.told = append(r.told, err)
		}),
	})
}

func parse(t *testing.T, text string) metric.RetentionPolicy {
	t.Helper()
	p, err := metric.ParseRetentionPolicy("RETENTION", text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestCutoffsMoveOnceAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(parse(t, "30d,debug_*=7d"))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- r.keeper(3).Run(ctx) }()
		want := func(when string, want ...int) {
			t.Helper()
			if got := r.count(3); !slices.Equal(got, want) {
				t.Fatalf("%s: %v proposals, want %v", when, got, want)
			}
		}
		pass(10 * time.Second)
		want("after the start", 1, 1, 1)
		pass(58 * time.Minute) // the bubble begins at the full hour
		want("within the hour", 0, 0, 0)
		pass(4 * time.Minute)
		want("in the next hour", 1, 1, 1)

		r.change(func() { r.policy = parse(t, "1d") })
		synctest.Wait()
		want("at once when the policy changes", 1, 1, 1)
		r.change(func() {})
		synctest.Wait()
		want("when something else changes", 0, 0, 0)

		r.change(func() { r.failing[1] = true })
		pass(time.Hour)
		want("with one shard that has no leader", 1, 0, 1)
		told := 0
		r.change(func() { told, r.failing[1] = len(r.told), false })
		if told == 0 {
			t.Fatal("nobody heard of the shard that could not be reached")
		}
		pass(10 * time.Second)
		want("when it has one again", 0, 1, 0)

		r.change(func() { r.leads = false })
		pass(3 * time.Hour)
		want("on a node that does not lead", 0, 0, 0)
		r.change(func() { r.leads = true })
		pass(2 * time.Minute)
		want("on a node that leads again", 1, 1, 1)

		r.change(func() { r.policy = metric.RetentionPolicy{} })
		synctest.Wait()
		if c := r.taken[1][0]; c.Default != metric.TimestampMin || c.Epoch != 3 {
			t.Fatalf("when everything is kept shards get %+v", c)
		}
		want("at once when everything is kept", 1, 1, 1)
		pass(3 * time.Hour)
		want("as long as everything is kept", 0, 0, 0)
		r.change(func() { r.policy.Epoch += 2 })
		synctest.Wait()
		want("when another policy held for a moment", 1, 1, 1)
		cancel()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
}

func TestAttachedArchiveGetsCutoffs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, plain := newRig(parse(t, "30d")), states.New(t, "n1")
		go func() { _ = r.keeper(1).Run(t.Context()) }()
		synctest.Wait()
		r.count(1)
		f := func(a archive.State, want int) {
			t.Helper()
			a.URL, a.Closing = "/archive", a.Closed
			state, err := cluster.NewState(plain.Blueprint(), plain.Nodes(), cluster.LevelMin)
			if err := errors.Join(err, state.InheritArchive(a)); err != nil {
				t.Fatal(err)
			}
			r.change(func() { r.state = state })
			synctest.Wait()
			if got := r.count(1)[0]; got != want {
				t.Errorf("%d proposals for %+v, want %d", got, a, want)
			}
		}
		f(archive.State{Generation: 1}, 1)
		f(archive.State{Generation: 1, Closed: 9}, 1)
		f(archive.State{Generation: 1, Closed: 9, Written: 9}, 0)
		f(archive.State{Generation: 1, Closed: 9, Written: 9, Rewinds: 1}, 1)
	})
}

// TestAFullDiskDoesNotFailTheStop has the keeper fail to store the retention time when it ends.
func TestAFullDiskDoesNotFailTheStop(t *testing.T) {
	r, full := newRig(metric.RetentionPolicy{}), errors.New("the disk is full")
	var told error
	k := retention.NewKeeper(retention.KeeperConfig{
		Policy: r, Time: r, Timer: r, Entropy: r, Store: failingStore{full}, View: states.View(r.State),
		Replies: states.Replies(func() outbound.Times {
			return outbound.Times{Retention: outbound.RetentionTime{At: 1}}
		}),
		Observer: states.Failures(func(_ string, err error) { told = err }),
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := k.Run(ctx); err != nil || !errors.Is(told, full) {
		t.Errorf("Run=%v, reported %v", err, told)
	}
}

func TestNoRetentionNoProposals(t *testing.T) {
	r := newRig(metric.RetentionPolicy{})
	if err := r.keeper(3).Round(t.Context()); err != nil || len(r.taken) > 0 {
		t.Fatalf("shards of a cluster that always kept everything get %v, %v", r.taken, err)
	}
}

// TestAChangeIsInEffectOnceAcknowledged changes the policy through a follower and checks what the shards know on
// return.
func TestAChangeIsInEffectOnceAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(metric.RetentionPolicy{})
		r.leads = false // it has just started, and does not know the time
		known := r.policy
		next := inboundmock.NewMockCluster(gomock.NewController(t))
		heartbeat := r.heartbeat(t)
		heartbeat.EXPECT().Refresh(gomock.Any()).AnyTimes().DoAndReturn(func(context.Context) error {
			r.change(func() { r.leads, r.policy = true, known })
			return nil
		})
		admin := retention.NewAdmin(retention.AdminConfig{
			Store: policyStore{next}, Shards: 3, Policy: r, Heartbeat: heartbeat, Proposer: r, Timer: r,
		})
		set := func(text string) error {
			t.Helper()
			policy := parse(t, text)
			next.EXPECT().SetRetention(gomock.Any(), policy).
				DoAndReturn(func(context.Context, metric.RetentionPolicy) error {
					known = policy // by others
					return nil
				})
			return admin.SetRetention(t.Context(), policy)
		}
		if err := set("1d"); err != nil {
			t.Fatal(err)
		}
		if got := r.count(3); !slices.Equal(got, []int{1, 1, 1}) {
			t.Fatalf("%v proposals, want one a shard", got)
		}
		r.failing[1] = true
		if err := set("0"); fault.KindOf(err) != fault.Unavailable || fault.From(err).Code() != "retention_pending" {
			t.Fatalf("with a shard that has no leader: %v", err)
		}
		if got := r.count(3); !slices.Equal(got, []int{1, 0, 1}) {
			t.Fatalf("%v proposals, want one for each of the others", got)
		}
		go func() {
			time.Sleep(time.Second)
			r.change(func() { r.failing[1] = false })
		}()
		if err := set("3d"); err != nil {
			t.Fatalf("with a shard that has a leader a second later: %v", err)
		}
		if got := r.count(3); !slices.Equal(got, []int{1, 1, 1}) {
			t.Fatalf("%v proposals, want one a shard", got)
		}
		rejection := errors.New("no leader")
		next.EXPECT().SetRetention(gomock.Any(), gomock.Any()).Return(rejection)
		if err := admin.SetRetention(t.Context(), parse(t, "2d")); !errors.Is(err, rejection) || len(r.taken) > 0 {
			t.Fatalf("a change that was rejected: %v, %v", err, r.taken)
		}
		next.EXPECT().Retention(gomock.Any()).Return(parse(t, "2d"), nil)
		if got, err := admin.Retention(t.Context()); err != nil || !got.Equal(parse(t, "2d")) {
			t.Fatalf("Retention=%v, %v", got, err)
		}
	})
}

func TestCutoffAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // which begins at the full hour
		r := newRig(parse(t, "2d,debug_*=1h"))
		admin := retention.NewAdmin(retention.AdminConfig{Policy: r, Heartbeat: r.heartbeat(t)})
		want := func(what string, want float64) {
			t.Helper()
			if got := admin.CutoffAge(); got != want {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		want("two days", 48*3600)
		r.leads = false
		want("without a time", 0)
		r.leads, r.policy = true, metric.RetentionPolicy{}
		want("where everything is kept", 0)
	})
}

// TestNothingIsForgottenTooEarly lets policies change and the cluster's time jump, and checks of every cut-off
// proposed that it is none beyond what its policy keeps of the time that held.
func TestNothingIsForgottenTooEarly(t *testing.T) {
	patterns := []string{"debug_*", "cpu", "*", "a?c"}
	names := []metric.Metric{}
	for _, text := range []string{"debug_x", "cpu", "abc", "mem"} {
		n, err := metric.New(text)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, n)
	}
	property.Check(t, func(t *rapid.T) {
		r := newRig(metric.RetentionPolicy{})
		k := r.keeper(2)
		for range rapid.IntRange(1, 8).Draw(t, "steps") {
			if rapid.Bool().Draw(t, "change") {
				r.policy = metric.RetentionPolicy{
					Epoch:   r.policy.Epoch + 1,
					Default: time.Duration(rapid.IntRange(0, 1000).Draw(t, "default")) * time.Hour,
				}
				for range rapid.IntRange(0, 3).Draw(t, "rules") {
					r.policy.Rules = append(r.policy.Rules, metric.RetentionRule{
						Pattern: rapid.SampledFrom(patterns).Draw(t, "pattern"),
						Keep:    time.Duration(rapid.IntRange(0, 1000).Draw(t, "keep")) * time.Hour,
					})
				}
			}
			r.skew = metric.Timestamp(rapid.Int64Range(-1e16, 1e16).Draw(t, "skew"))
			if err := k.Round(context.Background()); err != nil {
				t.Fatal(err)
			}
			now, _ := r.RetentionTime()
			for id, taken := range r.taken {
				for _, c := range taken {
					for _, name := range names {
						keep := r.policy.Of(name)
						if limit := now - metric.Timestamp(keep.Microseconds()); keep == 0 &&
							c.Of(name) != metric.TimestampMin || keep > 0 && c.Of(name) > limit {
							t.Fatalf("shard %v: cut-off of %v is %v at %v, kept for %v",
								id, name, c.Of(name), now, keep)
						}
					}
				}
			}
			clear(r.taken)
		}
	})
}

// TestMedianTimes compares the median with its definition: at least half of the clocks show it or more, and
// more than half show it or less.
func TestMedianTimes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		raw := rapid.SliceOfN(rapid.Int64Range(-100, 100), 1, 9).Draw(t, "clocks")
		clocks := make([]metric.Timestamp, len(raw))
		for i, c := range raw {
			clocks[i] = metric.Timestamp(c)
		}
		before := fmt.Sprint(clocks)
		got, late := metric.MedianTimes(clocks)
		notBefore, notAfter := 0, 0
		for _, c := range clocks {
			if c >= got {
				notBefore++
			}
			if c <= got {
				notAfter++
			}
		}
		if !slices.Contains(clocks, got) || 2*notBefore <= len(clocks) || 2*notAfter < len(clocks) {
			t.Fatalf("median of %v is %v", clocks, got)
		}
		mirrored := slices.Clone(clocks)
		for i := range mirrored {
			mirrored[i] *= -1
		}
		if other, _ := metric.MedianTimes(mirrored); late != -other {
			t.Fatalf("the later one of the two medians of %v is %v, want %v", clocks, late, -other)
		}
		if fmt.Sprint(clocks) != before {
			t.Fatalf("the clocks were changed from %s to %v", before, clocks)
		}
	})
}

type countingStore struct{ saves atomic.Int64 }

func (s *countingStore) SaveRetentionTime(outbound.RetentionTime) error {
	s.saves.Add(1)
	return nil
}

func TestTheTimeIsStoredSeldomUnlessItIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, store := newRig(metric.RetentionPolicy{}), &countingStore{}
		k := retention.NewKeeper(retention.KeeperConfig{
			Policy: r, Time: r, Timer: r, Entropy: r, Store: store, View: states.View(r.State),
			Replies: states.Replies(func() (times outbound.Times) {
				times.Retention.At, _ = r.RetentionTime()
				return times
			}),
		})
		go func() { _ = k.Run(t.Context()) }()
		f := func(wait time.Duration, want int64) {
			t.Helper()
			time.Sleep(wait) // fake time
			if got := store.saves.Load(); got != want {
				t.Errorf("%d saves, want %d", got, want)
			}
		}
		f(90*time.Second, 2)
		f(20*time.Minute, 4)
		r.mu.Lock()
		r.skew = -metric.Timestamp(time.Hour.Microseconds())
		r.mu.Unlock()
		f(2*time.Minute, 5)
	})
}
