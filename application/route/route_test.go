package route_test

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

	"github.com/raftmetrics/raftmetrics/application/route"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCluster is a cluster of named nodes with scripted responses. The router runs on the node "here".
type fakeCluster struct {
	state      *cluster.State
	here       []outbound.ShardStatus
	failedDisk string // a node
	mu         sync.Mutex
	called     []string     // node of each request, in order of arrival
	batches    atomic.Int64 // calls of ProposeEach
	// respond decides a node's response to a request for shards.
	respond func(ctx context.Context, node string, shards []shard.ID) error
}

func newFakeCluster(t *testing.T, shards, factor int, names ...string) *fakeCluster {
	t.Helper()
	m, err := shard.NewMap(shards, shards)
	if err != nil {
		t.Fatal(err)
	}
	var nodes []cluster.Node
	for i, name := range names {
		n, err := cluster.NewNode(id(t, name), cluster.Worker, name+":1", cluster.Incarnation(i+1))
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	state, err := cluster.NewState(cluster.Blueprint{ClusterID: "c", Shards: m, ReplicationFactor: factor}, nodes, 1)
	if err != nil {
		t.Fatal(err)
	}
	fakeCluster := &fakeCluster{state: state, respond: func(context.Context, string, []shard.ID) error { return nil }}
	for _, s := range state.ShardsOn(id(t, "here")) {
		fakeCluster.here = append(fakeCluster.here, outbound.ShardStatus{Shard: s, Serving: true, Applied: 1})
	}
	return fakeCluster
}

func id(t *testing.T, name string) cluster.NodeID {
	t.Helper()
	n, err := cluster.NewNodeID(name)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func (w *fakeCluster) router(t *testing.T) (*route.Proposer, *route.Querier) {
	t.Helper()
	replicas := outboundmock.NewMockReplication(gomock.NewController(t))
	replicas.EXPECT().Shard(gomock.Any()).DoAndReturn(w.Shard).AnyTimes()
	m := route.NewMap(id(t, "here"), states.View(func() *cluster.State { return w.state }), replicas, w, w)
	return route.NewProposer(m, w), route.NewQuerier(m, w, w, w)
}

func (w *fakeCluster) IsImpaired(node cluster.NodeID) bool { return node.String() == w.failedDisk }

func (w *fakeCluster) call(ctx context.Context, node string, shards []shard.ID) error {
	w.mu.Lock()
	w.called = append(w.called, node)
	w.mu.Unlock()
	return w.respond(ctx, node, shards)
}

// table counts one sample for each shard, so that a merged result counts the shards served.
func (w *fakeCluster) table(
	ctx context.Context, node string, shards []shard.ID, q aggregate.Query,
) (aggregate.Table, error) {
	if err := w.call(ctx, node, shards); err != nil {
		return aggregate.Table{}, err
	}
	b := aggregate.NewBuilder(q)
	g, err := b.Group(nil)
	for range shards {
		err = errors.Join(err, g.Add(0, 1))
	}
	return b.Table(), err
}

// sample responds with the time of the greatest requested shard.
func (w *fakeCluster) sample(
	ctx context.Context, node string, shards []shard.ID, name metric.Metric,
) (metric.Sample, bool, error) {
	if err := w.call(ctx, node, shards); err != nil {
		return metric.Sample{}, false, err
	}
	series, err := metric.NewSeries(name, metric.Tags{})
	if err != nil {
		return metric.Sample{}, false, err
	}
	s, err := metric.NewSample(series, metric.Timestamp(slices.Max(shards)), 1)
	return s, true, err
}

// node is a member of a fakeCluster.
type node struct {
	outbound.Node // only the methods below are implemented
	w             *fakeCluster
	name          string
}

func (w *fakeCluster) At(id cluster.NodeID) outbound.Node { return node{w: w, name: id.String()} }

func (n node) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	switch op := op.(type) {
	case reads.Partials:
		return n.w.table(ctx, n.name, target.Shards, op.Query)
	case reads.Samples:
		return n.w.samples(ctx, n.name, target.Shards)
	case reads.Pushdown:
		return n.w.pushdown(ctx, n.name, target.Shards)
	case reads.Latest:
		sample, found, err := n.w.sample(ctx, n.name, target.Shards, op.Metric)
		return reads.Newest{Sample: sample, Found: found}, err
	}
	return n.w.series(ctx, n.name, target.Shards)
}

// partials reads the table of cpuQuery.
func partials(ctx context.Context, t *testing.T, q *route.Querier, read consistency.Read) (aggregate.Table, error) {
	t.Helper()
	return outbound.Read(ctx, q, reads.InShards(read), reads.Partials{Query: cpuQuery(t)})
}

// samples responds with a column of as many samples as there are shards.
func (w *fakeCluster) samples(ctx context.Context, node string, shards []shard.ID) (rawdata.Result, error) {
	column := rawdata.NewRegularColumn(0, 1, make([]float64, len(shards)))
	return rawdata.Result{{{Columns: []rawdata.Column{column}}}}, w.call(ctx, node, shards)
}

// pushdown responds with a value at one step, of as many series as there are shards.
func (w *fakeCluster) pushdown(ctx context.Context, node string, shards []shard.ID) (rangefunc.Result, error) {
	group := &rangefunc.Group{Counts: []uint32{uint32(len(shards))}}
	return rangefunc.Result{{Groups: []*rangefunc.Group{group}}}, w.call(ctx, node, shards)
}

// series lists an item for each shard, so that a merged result has the shards served.
func (w *fakeCluster) series(ctx context.Context, node string, shards []shard.ID) (items []string, err error) {
	for _, id := range shards {
		items = append(items, fmt.Sprintf("s%02d", id))
	}
	slices.Sort(items)
	return items, w.call(ctx, node, shards)
}

func (n node) Propose(ctx context.Context, s shard.ID, _ []byte) ([]byte, error) {
	return []byte(n.name), n.w.call(ctx, n.name, []shard.ID{s})
}

func (n node) ProposeEach(ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error)) {
	n.w.batches.Add(1)
	for i, c := range commands {
		outcome, err := n.Propose(ctx, c.Shard, c.Command)
		onResult(i, outcome, err)
	}
}

func (w *fakeCluster) Shard(s shard.ID) (outbound.ShardStatus, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.here, func(status outbound.ShardStatus) bool { return status.Shard == s })
	if i < 0 {
		return outbound.ShardStatus{}, false
	}
	return w.here[i], true
}

func (w *fakeCluster) Now() time.Time { return time.Now() }

func (w *fakeCluster) Monotonic() time.Duration { return time.Since(time.Unix(0, 0)) }

func (w *fakeCluster) After(d time.Duration) <-chan time.Time { return time.After(d) }

var errDown = fault.New(fault.Unavailable, "unreachable", "down")

func down(nodes ...string) func(context.Context, string, []shard.ID) error {
	return func(_ context.Context, node string, _ []shard.ID) error {
		if slices.Contains(nodes, node) {
			return errDown
		}
		return nil
	}
}

func cpuQuery(t *testing.T) aggregate.Query {
	t.Helper()
	name, err := metric.New("cpu")
	if err != nil {
		t.Fatal(err)
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: name})
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// countQuery counts the series of cpu at one time.
func countQuery(t *testing.T) rangefunc.Query {
	t.Helper()
	q, err := rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: cpuQuery(t).Metric(), Function: rangefunc.Newest, Range: time.Minute, Aggregation: rangefunc.Count,
	})
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func count(t aggregate.Table) uint64 {
	var n uint64
	for _, g := range t.Groups {
		for _, c := range g.Cells {
			n += c.Partial.Count()
		}
	}
	return n
}

func (w *fakeCluster) read() consistency.Read {
	return consistency.Read{Shards: w.state.Blueprint().Shards.All()}
}

func TestLocalReplicasServeAlone(t *testing.T) {
	w := newFakeCluster(t, 8, 3, "here", "b", "c")
	_, q := w.router(t)
	table, err := partials(t.Context(), t, q, w.read())
	if err != nil || count(table) != 8 || !slices.Equal(w.called, []string{"here"}) {
		t.Fatalf("%d shards from %v, error %v; want 8 from here alone", count(table), w.called, err)
	}
}

// usedMemory is a budget without a limit.
type usedMemory struct{ atomic.Int64 }

func (m *usedMemory) Take(bytes int64) error {
	m.Add(bytes)
	return nil
}

func TestMergedTableIsChargedOnce(t *testing.T) {
	charged := func(nodes ...string) int64 {
		w := newFakeCluster(t, 8, 1, nodes...)
		_, q := w.router(t)
		var memory usedMemory
		op := reads.Partials{Query: cpuQuery(t).WithMemoryBudget(&memory)}
		if _, err := q.Read(t.Context(), reads.InShards(w.read()), op); err != nil || len(w.called) != len(nodes) {
			t.Fatalf("called %v, error %v; want %v", w.called, err, nodes)
		}
		return memory.Load()
	}
	if merged, alone := charged("here", "b", "c"), charged("here"); merged != alone || alone == 0 {
		t.Errorf("the table of three nodes takes %d bytes, and that of one %d; want the same", merged, alone)
	}
}

func TestEveryShardIsServedOnceDespiteFailures(t *testing.T) {
	for name, tc := range map[string]struct {
		factor, nodes int
		dead          []string
	}{
		"nobody fails":        {2, 5, nil},
		"one of two copies":   {2, 5, []string{"b"}},
		"two of three copies": {3, 6, []string{"b", "c"}},
		"the gateway's own":   {3, 4, []string{"here"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFakeCluster(t, 16, tc.factor, []string{"here", "b", "c", "d", "e", "f"}[:tc.nodes]...)
			w.respond = down(tc.dead...)
			_, q := w.router(t)
			for range 3 {
				table, err := partials(t.Context(), t, q, w.read())
				if err != nil || count(table) != 16 {
					t.Fatalf("%d shards, error %v; want 16", count(table), err)
				}
			}
			latest, err := outbound.Read(
				t.Context(),
				q,
				reads.InShards(w.read()),
				reads.Latest{Metric: cpuQuery(t).Metric()},
			)
			if err != nil || !latest.Found || latest.Sample.Timestamp() != 15 {
				t.Fatalf("latest %v %v %v, want the sample of shard 15", latest.Sample.Timestamp(), latest.Found, err)
			}
			result, err := outbound.Read(
				t.Context(),
				q,
				reads.InShards(w.read()),
				reads.Samples{Query: rawdata.Query{}},
			)
			read := 0
			for _, series := range result[0] {
				read += series.Len()
			}
			if err != nil || read != 16 {
				t.Fatalf("samples of %d shards, error %v; want 16", read, err)
			}
			pushed, err := outbound.Read(t.Context(), q, reads.InShards(w.read()), reads.Pushdown{Query: countQuery(t)})
			if err != nil || len(pushed) != 1 || len(pushed[0].Groups) != 1 || pushed[0].Groups[0].Counts[0] != 16 {
				t.Fatalf("swept %+v, error %v; want one group of 16 series", pushed, err)
			}
		})
	}
}

func TestListingsOfNodesMakeOne(t *testing.T) {
	w := newFakeCluster(t, 16, 1, "here", "b", "c")
	_, q := w.router(t)
	l, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListSeries, Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	items, err := outbound.Read(t.Context(), q, reads.InShards(w.read()), reads.List{Listing: l})
	want := []string{"s00", "s01", "s02", "s03", "s04", "s05", "s06", "s07", "s08", "s09", "s10"}
	if err != nil || !slices.Equal(items, want) {
		t.Errorf("items=%v, %v, want one more than the limit: %v", items, err, want)
	}
}

func TestFailedNodeIsTriedLast(t *testing.T) {
	w := newFakeCluster(t, 4, 2, "b", "c")
	w.respond = down("b")
	_, q := w.router(t)
	for i := range 2 {
		w.called = nil
		table, err := partials(t.Context(), t, q, w.read())
		if err != nil || count(table) != 4 {
			t.Fatalf("%d shards, error %v", count(table), err)
		}
		if want := i == 0; slices.Contains(w.called, "b") != want {
			t.Errorf("query %d called %v", i, w.called)
		}
	}
}

func TestFailedDiskIsReadLast(t *testing.T) {
	w := newFakeCluster(t, 2, 2, "here", "b")
	w.failedDisk = "here"
	w.respond = down("b")
	_, q := w.router(t)
	table, err := partials(t.Context(), t, q, w.read())
	if err != nil || count(table) != 2 || !slices.Equal(w.called, []string{"b", "here"}) {
		t.Errorf("%d shards after calls of %v, error %v; want 2 after b and here", count(table), w.called, err)
	}
}

func TestReadsAvoidBadBlocks(t *testing.T) {
	damaged := map[string]shard.ID{"here": 0, "b": 1}
	corrupt := fault.New(fault.Corrupt, "shard_corrupt", "a day is corrupt")
	w := newFakeCluster(t, 2, 2, "here", "b")
	w.respond = func(_ context.Context, node string, shards []shard.ID) error {
		if slices.Contains(shards, damaged[node]) {
			return corrupt.WithDetail("shard", int64(damaged[node]))
		}
		return nil
	}
	_, q := w.router(t)
	if table, err := partials(t.Context(), t, q, w.read()); err != nil || count(table) != 2 {
		t.Errorf("with an intact replica of each shard: %v, want both shards", err)
	}
	damaged["b"] = 0
	if _, err := partials(t.Context(), t, q, w.read()); !errors.Is(err, corrupt) {
		t.Errorf("without one: %v, want %v", err, corrupt)
	}
}

func TestLostShardsAreNamedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 6, 1, "here", "b", "c")
		w.respond = down("b")
		_, q := w.router(t)
		start := time.Now()
		_, err := partials(t.Context(), t, q, w.read())
		f := fault.From(err)
		if f == nil || f.Code() != "no_replica" || len(f.Details()) != 1 {
			t.Fatalf("error %v, want no_replica with its shards", err)
		}
		lost, _ := f.Details()[0].Value.([]uint32)
		for _, s := range lost {
			if _, on := w.state.Shard(shard.ID(s)).On(id(t, "b")); !on {
				t.Errorf("shard %d is called lost, but it is not on b", s)
			}
		}
		if took := time.Since(start); took > 4*time.Second {
			t.Errorf("failed after %v", took)
		}
	})
}

// Just after a failure, the local replicas still know their leaders, and wait for a whole election.
func TestLocalWaitCountsTowardsTheSearch(t *testing.T) {
	const election = 4 * time.Second
	for _, failed := range [][]string{{"here", "b", "c"}, {"here", "b"}} {
		synctest.Test(t, func(t *testing.T) {
			w := newFakeCluster(t, 6, 3, "here", "b", "c")
			start := time.Now()
			w.respond = func(ctx context.Context, node string, shards []shard.ID) error {
				<-w.After(election - time.Since(start))
				return down(failed...)(ctx, node, shards)
			}
			_, q := w.router(t)
			_, err := partials(t.Context(), t, q, w.read())
			if took := time.Since(start); took != election || (err != nil) != slices.Contains(failed, "c") {
				t.Errorf("without %v: error %v after %v, want the outcome after %v", failed, err, took, election)
			}
		})
	}
}

func TestReadIsStaleWithoutAFreshReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 2, 2, "here", "b")
		need, err := consistency.FreshWithin(time.Second)
		if err != nil {
			t.Fatal(err)
		}
		read := w.read()
		read.Requirement = need
		fresh := time.Now().Add(time.Second)
		w.respond = func(_ context.Context, _ string, shards []shard.ID) error {
			if time.Now().Before(fresh) {
				return consistency.Stale([]uint32{uint32(shards[0])}, time.Second)
			}
			return nil
		}
		_, q := w.router(t)
		if table, err := partials(t.Context(), t, q, read); err != nil || count(table) != 2 {
			t.Fatalf("%d shards, error %v; want both once they are fresh", count(table), err)
		}
		fresh = fresh.Add(time.Hour)
		_, err = partials(t.Context(), t, q, read)
		if f := fault.From(err); f == nil || f.Code() != "stale" || f.Kind() != fault.Timeout {
			t.Fatalf("error %v, want stale", err)
		}
	})
}

func TestPermanentErrorEndsTheRead(t *testing.T) {
	w := newFakeCluster(t, 16, 2, "here", "b", "c", "d")
	w.respond = func(context.Context, string, []shard.ID) error { return aggregate.ErrTooManyCells }
	_, q := w.router(t)
	if _, err := partials(t.Context(), t, q, w.read()); !errors.Is(err, aggregate.ErrTooManyCells) {
		t.Fatalf("error %v, want too_many_cells", err)
	}
}

func TestAReaderThatLeavesStopsTheSearch(t *testing.T) {
	w := newFakeCluster(t, 2, 1, "here", "b")
	ctx, cancel := context.WithCancel(t.Context())
	w.respond = func(context.Context, string, []shard.ID) error {
		cancel()
		return errDown
	}
	_, q := w.router(t)
	if _, err := partials(ctx, t, q, w.read()); err == nil {
		t.Fatal("a response for a reader that has left")
	}
}

func TestAReaderThatLeavesWhileAReplicaIsSoughtGetsItsOwnReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 2, 1, "here", "b")
		w.respond = down("here", "b")
		_, q := w.router(t)
		gone := errors.New("the reader left")
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(150*time.Millisecond, func() { cancel(gone) })
		if _, err := partials(ctx, t, q, w.read()); !errors.Is(err, gone) ||
			fault.KindOf(err) == fault.Unavailable {
			t.Errorf("error %v, want only %v", err, gone)
		}
	})
}

// TestANodeThatStopsIsReplaced has one node cancel its request, as a stopping node does.
func TestANodeThatStopsIsReplaced(t *testing.T) {
	w := newFakeCluster(t, 4, 2, "here", "b", "c")
	var stops atomic.Bool
	w.respond = func(_ context.Context, node string, _ []shard.ID) error {
		if node != "here" && stops.CompareAndSwap(false, true) {
			return fault.New(fault.Canceled, "canceled", "canceled")
		}
		return nil
	}
	_, q := w.router(t)
	if _, err := partials(t.Context(), t, q, w.read()); err != nil || !stops.Load() {
		t.Errorf("error %v, though others have the shards", err)
	}
}

// TestTheSameErrorWinsEachTime has the nodes fail for different reasons, at any order.
func TestTheSameErrorWinsEachTime(t *testing.T) {
	w := newFakeCluster(t, 16, 1, "here", "b", "c", "d")
	w.respond = func(_ context.Context, node string, shards []shard.ID) error {
		if slices.Contains(shards, 0) {
			return fault.New(fault.Exhausted, "busy", "busy")
		}
		return fault.New(fault.Unprocessable, "of_"+node, "too much")
	}
	_, q := w.router(t)
	_, first := partials(t.Context(), t, q, w.read())
	if fault.KindOf(first) != fault.Unprocessable {
		t.Fatalf("error %v, want one that lasts", first)
	}
	for range 100 {
		if _, err := partials(t.Context(), t, q, w.read()); fault.From(err).Code() != fault.From(first).Code() {
			t.Fatalf("error %v after %v", err, first)
		}
	}
}

func TestWritesGoToTheLeaderThatTheReplicaFollows(t *testing.T) {
	w := newFakeCluster(t, 1, 3, "here", "b", "c")
	on, _ := w.state.Shard(0).On(id(t, "c"))
	w.here[0].LeaderReplica = uint64(on.ID)
	p, _ := w.router(t)
	if got, err := p.Propose(t.Context(), 0, nil); err != nil || string(got) != "c" || len(w.called) != 1 {
		t.Fatalf("%q took the write, called %v, error %v; want c alone", got, w.called, err)
	}
	w.here[0].Leader = true
	if got, err := p.Propose(t.Context(), 0, nil); err != nil || string(got) != "here" {
		t.Fatalf("%q took the write, error %v; want here", got, err)
	}
}

func TestWritesFindAnUnknownLeader(t *testing.T) {
	w := newFakeCluster(t, 4, 1, "here", "b", "c", "d")
	var foreign shard.ID
	for _, s := range w.state.Blueprint().Shards.All() {
		if _, on := w.state.Shard(s).On(id(t, "here")); !on {
			foreign = s
		}
	}
	p, _ := w.router(t)
	if got, err := p.Propose(t.Context(), foreign, nil); err != nil ||
		string(got) != w.state.Shard(foreign).Replicas[0].Node.String() {
		t.Fatalf("%q took the write, error %v", got, err)
	}
}

func TestOnlyUnproposedCommandsAreRetried(t *testing.T) {
	w := newFakeCluster(t, 1, 3, "here", "b", "c")
	p, _ := w.router(t)
	w.respond = func(_ context.Context, node string, _ []shard.ID) error {
		if node == "c" {
			return nil
		}
		return outbound.ErrNotProposed
	}
	if got, err := p.Propose(t.Context(), 0, nil); err != nil || string(got) != "c" {
		t.Fatalf("%q took the write, error %v; want c", got, err)
	}
	w.called = nil
	if got, err := p.Propose(t.Context(), 0, nil); err != nil || string(got) != "c" || len(w.called) != 1 {
		t.Fatalf("%q took the second write after %v, error %v; want c at once", got, w.called, err)
	}
	w.called = nil
	w.respond = func(context.Context, string, []shard.ID) error { return outbound.ErrAmbiguous }
	if _, err := p.Propose(t.Context(), 0, nil); !errors.Is(err, outbound.ErrAmbiguous) || len(w.called) != 1 {
		t.Fatalf("error %v after calling %v, want an ambiguous outcome after one", err, w.called)
	}
	w.respond = func(context.Context, string, []shard.ID) error { return outbound.ErrNotProposed }
	if _, err := p.Propose(t.Context(), 0, nil); !errors.Is(err, outbound.ErrNotProposed) {
		t.Fatalf("error %v, want not proposed", err)
	}
}

// TestEachLeaderGetsItsCommandsTogether has shards that b and c lead, one that has moved from b to c, one whose outcome
// is unknown, one that nobody takes, and one that does not exist.
func TestEachLeaderGetsItsCommandsTogether(t *testing.T) {
	w := newFakeCluster(t, 6, 3, "here", "b", "c")
	var commands []outbound.ShardCommand
	for s, leader := range []string{"b", "c", "b", "b", "c", "c"} {
		on, _ := w.state.Shard(shard.ID(s)).On(id(t, leader))
		w.here[s].LeaderReplica = uint64(on.ID)
		commands = append(commands, outbound.ShardCommand{Shard: shard.ID(s)})
	}
	w.respond = func(_ context.Context, node string, shards []shard.ID) error {
		switch {
		case shards[0] == 4:
			return outbound.ErrAmbiguous
		case shards[0] == 5, shards[0] == 3 && node != "c":
			return outbound.ErrNotProposed
		}
		return nil
	}
	p, _ := w.router(t)
	got := make([]string, len(commands)+1)
	p.ProposeEach(t.Context(), append(commands, outbound.ShardCommand{Shard: 9}),
		func(i int, outcome []byte, err error) {
			if err != nil {
				outcome = []byte(fault.From(err).Code())
			}
			got[i] += string(outcome)
		})
	if want := []string{"b", "c", "b", "c", "outcome_unknown", "no_leader", "no_leader"}; !slices.Equal(got, want) ||
		w.batches.Load() != 2 {
		t.Errorf("responses %q in %d batches, want %q in 2", got, w.batches.Load(), want)
	}
}

func TestStaleReadNeedsNoOtherNode(t *testing.T) {
	w := newFakeCluster(t, 4, 3, "here", "b", "c")
	for i := range w.here {
		w.here[i].Serving = false
	}
	_, q := w.router(t)
	read := w.read()
	read.Requirement = consistency.Of(consistency.None)
	if _, err := partials(t.Context(), t, q, read); err != nil || !slices.Equal(w.called, []string{"here"}) {
		t.Fatalf("called %v, error %v; want here alone", w.called, err)
	}
}

func TestStaleReadSkipsEmptyReplica(t *testing.T) {
	w := newFakeCluster(t, 4, 3, "here", "b", "c")
	for i := range w.here {
		w.here[i].Applied = 0
	}
	_, q := w.router(t)
	read := w.read()
	read.Requirement = consistency.Of(consistency.None)
	if _, err := partials(t.Context(), t, q, read); err != nil || len(w.called) == 0 ||
		slices.Contains(w.called, "here") {
		t.Fatalf("called %v, error %v; want another node", w.called, err)
	}
}
