package owners_test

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

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/owners"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var (
	names = []string{"a", "b", "c"}
	group = ownership.Task{Kind: ownership.AlertingGroup, ID: 1}
)

// world is three trackers in virtual time. Its only shard is led by a.
type world struct {
	t     *testing.T
	state *cluster.State
	mu    sync.Mutex
	nodes map[string]*node
	// broken has the directed links on which calls hang, such as "ab".
	broken map[string]bool
	// changed is closed and replaced by after.
	changed chan struct{}
	polls   int
	// reset fails one poll that waits.
	reset chan struct{}
	// sentIDs counts the task IDs in all responses.
	sentIDs int
	// tested has the nodes that sent a test alert.
	tested []string
	// routed has the nodes that sent it to an integration, such as "a:chat".
	routed   []string
	storeErr error
}

// node is a member with everything that its tracker sees.
type node struct {
	*owners.Tracker
	w           *world
	name        string
	stop        func()
	elections   chan struct{}
	diskPeak    time.Duration // grows a little with each report
	webhook     ownership.Delivery
	rejects     bool   // the webhook, when this node calls it
	unreachable string // a routed integration
}

// inWorld runs do in a world whose nodes have polled each other. Those named in holders have the group.
func inWorld(t *testing.T, holders string, do func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, state: states.New(t, names...), nodes: map[string]*node{}, broken: map[string]bool{}}
		w.changed, w.reset = make(chan struct{}), make(chan struct{})
		for _, name := range names {
			if n := w.start(name); strings.Contains(holders, name) {
				n.Offer(group.Kind, []uint64{group.ID})
			}
		}
		w.after(3*time.Second, func() {})
		do(w)
	})
}

func (w *world) start(name string) *node {
	n := &node{w: w, name: name, webhook: ownership.Working, elections: make(chan struct{}, 1)}
	n.Tracker = owners.New(owners.Config{
		Self: states.ID(w.t, name), Cluster: meta.NewView(w.state), Peers: n, Replicas: n,
		Clock: states.Clock{}, Timer: states.Clock{}, LeaderChanges: n.elections,
	})
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	n.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(n.stop)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = n
	running.Go(func() { _ = n.Run(ctx, n) })
	return n
}

func (w *world) kill(name string) {
	w.nodes[name].stop()
	w.after(0, func() { delete(w.nodes, name) })
}

// after makes a change and lets time pass.
func (w *world) after(d time.Duration, change func()) {
	w.mu.Lock()
	change()
	close(w.changed)
	w.changed = make(chan struct{})
	w.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
}

// expect checks that exactly one node owns the group, and how many cut links and gaps every node sees.
func (w *world) expect(owner string, cuts, gaps int) {
	w.t.Helper()
	for name, n := range w.nodes {
		if got := n.Unassigned(group.Kind); got != (gaps > 0) {
			w.t.Errorf("%s: Unassigned=%v, want %d gaps", name, got, gaps)
		}
		owns, v := n.Owns(group), n.View()
		if owns != (name == owner) || len(v.CutLinks()) != cuts || len(v.Gaps()) != gaps {
			w.t.Errorf("%s: owns %v, cut links %v, gaps %v; want owner %s, %d cut links, %d gaps",
				name, owns, v.CutLinks(), v.Gaps(), owner, cuts, gaps)
		}
	}
}

func (n *node) Status() (s ownership.Status) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	s.Delivery[ownership.Webhook] = n.webhook
	n.diskPeak += time.Microsecond
	s.Disk.Peak = n.diskPeak
	return s
}

func (n *node) Shard(shard.ID) (outbound.ShardStatus, bool) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	leader, _ := n.w.state.Shard(0).On(states.ID(n.w.t, "a"))
	serving := !n.w.broken["a"+n.name] && !n.w.broken[n.name+"a"]
	return outbound.ShardStatus{Leader: n.name == "a", Serving: serving, LeaderReplica: uint64(leader.ID)}, true
}

func (n *node) Shards() []outbound.ShardStatus {
	s, _ := n.Shard(0)
	return []outbound.ShardStatus{s}
}

func (n *node) At(id cluster.NodeID) outbound.Node { return link{from: n, to: id.String()} }

// link is another node as one node calls it.
type link struct {
	outbound.Node
	from *node
	to   string
}

func (l link) Ownership(ctx context.Context, known []uint64, seen uint64) (reports []ownership.Relayed, _ error) {
	w := l.from.w
	w.mu.Lock()
	w.polls++
	changed := w.changed
	to, broken := w.nodes[l.to], w.broken[l.from.name+l.to]
	w.mu.Unlock()
	switch {
	case to == nil:
		return nil, errors.New("connection refused")
	case broken:
		return nil, awaitLostPing(ctx)
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	response := make(chan []ownership.Relayed, 1)
	go func() { response <- to.Reports(waiting, known, seen) }()
	select {
	case <-changed: // The link may be broken now.
		cancel()
		return l.Ownership(ctx, known, seen)
	case <-w.reset:
		return nil, errors.New("connection reset")
	case reports = <-response:
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range reports {
		w.sentIDs += len(r.Inventory.IDs[group.Kind])
	}
	return reports, nil
}

// awaitLostPing fails as late as a call on a silent connection can.
func awaitLostPing(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2500*time.Millisecond)
	defer cancel()
	<-ctx.Done()
	return ctx.Err()
}

func (w *world) CheckWrites(context.Context) error { return w.storeErr }

func (l link) TestAlert(_ context.Context, test notification.Test) (results []notification.Response, _ error) {
	w := l.from.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if test.SkipDirect {
		for _, name := range []string{"chat", "pager"} {
			if slices.Contains(test.SkipIntegrations, name) {
				continue
			}
			w.routed = append(w.routed, l.to+":"+name)
			result := notification.Response{Receiver: name}
			if w.nodes[l.to].unreachable == name {
				result.Err = errors.New("not from " + l.to)
			}
			results = append(results, result)
		}
		return results, nil
	}
	w.tested = append(w.tested, l.to)
	switch to := w.nodes[l.to]; {
	case to.webhook == ownership.Unconfigured:
		return nil, errors.New("no receiver")
	case to.rejects:
		return []notification.Response{{Err: errors.New("refused " + l.to)}}, nil
	}
	return []notification.Response{{}}, nil
}

func TestWorkFollowsConfigurationAndReceivers(t *testing.T) {
	inWorld(t, "c", func(w *world) {
		w.expect("c", 0, 0)
		w.nodes["a"].Offer(group.Kind, []uint64{group.ID})
		w.after(2*time.Second, func() {})
		w.expect("a", 0, 0)
		w.after(2*time.Second, func() { w.nodes["a"].webhook = ownership.Failing })
		w.expect("c", 0, 0)
		w.after(time.Minute, func() { w.sentIDs = 0 })
		if w.sentIDs != 0 {
			t.Errorf("%d task IDs were sent although nothing changed", w.sentIDs)
		}
	})
}

func TestCutLink(t *testing.T) {
	for _, links := range [][]string{{"ab"}, {"ba"}, {"ab", "ba"}} {
		inWorld(t, "abc", func(w *world) {
			w.after(8*time.Second, func() {
				for _, l := range links {
					w.broken[l] = true
				}
			})
			w.expect("c", 1, 0)
			w.after(4*time.Second, func() { clear(w.broken) })
			w.expect("c", 1, 0)
			w.after(8*time.Second, func() {})
			w.expect("a", 0, 0)
		})
	}
}

// TestRestartCutsNoLink checks that nodes which notice a stop or start at different times do not move any leader.
func TestRestartCutsNoLink(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		watch := func() {
			for range 40 {
				w.after(250*time.Millisecond, func() {})
				w.expect("a", 0, 0)
			}
		}
		w.kill("b")
		watch()
		w.after(time.Second/3, func() {})
		w.start("b")
		watch()
	})
}

func TestWorkOfADeadNodeIsMissed(t *testing.T) {
	inWorld(t, "c", func(w *world) {
		w.kill("c")
		w.after(3*time.Second, func() {})
		w.expect("a", 0, 1)
		w.kill("b")
		b := w.start("b")
		w.after(3*time.Second, func() {})
		w.expect("a", 0, 1)
		if b.View().Removed(group) {
			t.Error("the group counts as removed while the only node that has it is down")
		}
		b.Offer(group.Kind, []uint64{group.ID})
		w.after(3*time.Second, func() {})
		w.expect("b", 0, 0)
		b.Offer(group.Kind, nil)
		w.after(3*time.Second, func() {})
		w.expect("a", 0, 0)
		if !w.nodes["a"].View().Removed(group) {
			t.Error("the group does not count as removed after the last live node dropped it")
		}
	})
}

func TestTestAlertTakesThePathOfAlerts(t *testing.T) {
	inWorld(t, "ac", func(w *world) {
		f := func(change func(), wantPath, wantErrors string) {
			t.Helper()
			w.after(3*time.Second, func() { w.tested = nil; change() })
			results, err := owners.Tester{Tracker: w.nodes["b"].Tracker, Store: w}.TryNotifying(t.Context())
			for _, a := range results {
				err = errors.Join(err, a.Err)
			}
			got := ""
			if err != nil {
				got = err.Error()
			}
			if !slices.Equal(w.tested, strings.Fields(wantPath)) || !strings.Contains(got, wantErrors) ||
				(got == "") != (wantErrors == "") {
				t.Errorf("sent from %v with errors %q, want %s with %q", w.tested, got, wantPath, wantErrors)
			}
		}
		f(func() {}, "a", "")
		f(func() { w.nodes["a"].rejects = true }, "a c", "")
		f(func() { w.nodes["c"].rejects = true }, "a c", "refused a")
		f(func() { w.nodes["a"].webhook = ownership.Unconfigured }, "c a", "refused c")
		w.nodes["b"].Offer(group.Kind, []uint64{2})
		f(func() { w.nodes["c"].webhook = ownership.Unconfigured }, "b", "not configured on a, c")
	})
}

func TestTestAlertTakesThePathOfRoutedAlerts(t *testing.T) {
	inWorld(t, "b", func(w *world) {
		w.nodes["a"].Offer(ownership.Router, []uint64{0})
		w.nodes["c"].Offer(ownership.Router, []uint64{0})
		f := func(change func(), wantPath, wantFailures string) {
			t.Helper()
			w.after(3*time.Second, func() { w.routed = nil; change() })
			results, err := owners.Tester{Tracker: w.nodes["b"].Tracker, Store: w}.TryNotifying(t.Context())
			failures := slices.DeleteFunc(results, func(r notification.Response) bool { return r.Err == nil })
			if err != nil || strings.Join(w.routed, " ") != wantPath || fmt.Sprint(failures) != wantFailures {
				t.Errorf("sent by %v with %v, %v; want %s with %s", w.routed, failures, err, wantPath, wantFailures)
			}
		}
		f(func() {}, "a:chat a:pager", "[]")
		f(func() { w.storeErr = errors.New("no quorum") }, "a:chat a:pager", "[{the cluster no quorum}]")
		w.storeErr = nil
		f(func() { w.nodes["a"].unreachable = "pager" }, "a:chat a:pager c:pager", "[]")
		f(func() { w.nodes["c"].unreachable = "pager" }, "a:chat a:pager c:pager", "[{pager not from a}]")
	})
}

// TestTargetEndsWhileANodeDies removes a target from all nodes but c, and kills c.
func TestTargetEndsWhileANodeDies(t *testing.T) {
	for delay, wantGap := range map[time.Duration]bool{0: false, 5 * time.Minute: true} {
		inWorld(t, "", func(w *world) {
			for _, n := range w.nodes {
				n.Offer(ownership.Target, []uint64{1, 2})
			}
			w.after(3*time.Second, func() {})
			w.nodes["a"].Offer(ownership.Target, []uint64{1})
			w.nodes["b"].Offer(ownership.Target, []uint64{1})
			w.after(delay, func() {})
			w.kill("c")
			w.after(10*time.Minute, func() {})
			for name, n := range w.nodes {
				if got := n.Unassigned(ownership.Target); got != wantGap {
					w.t.Errorf("killed after %v, %s: Unassigned=%v, want %v", delay, name, got, wantGap)
				}
			}
		})
	}
}

func TestOnlyChangesAreAnnounced(t *testing.T) {
	inWorld(t, "abc", func(w *world) {
		f := func(what string, wait time.Duration, want bool, change func()) {
			changed, got := w.nodes["b"].Changed(), true
			w.after(wait, change)
			select {
			case <-changed:
			default:
				got = false
			}
			if got != want {
				w.t.Errorf("%s: announced=%v, want %v", what, got, want)
			}
		}
		f("nothing", time.Minute, false, func() {})
		f("an election", 0, true, func() { w.nodes["b"].elections <- struct{}{} })
		f("a peer's failure", 2*time.Second, true, func() { w.nodes["a"].webhook = ownership.Failing })
	})
}
