package span_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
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
)

var (
	name         = must(metric.New("m"))
	linearizable = reads.InShards(consistency.Read{Shards: onlyShard})
)

// daily returns a world with one sample of m on each day, of which 10 are dropped.
func daily(t *testing.T, nodes int) *world {
	t.Helper()
	var samples []sample
	for day := range archive.Day(days) {
		samples = append(samples, sample{"m", (firstDay + day).Start(), float64(day)})
	}
	w := newWorld(t.Context(), samples, 10, nodes)
	w.drop(t.Context(), 10)
	return w
}

func since(day archive.Day) calendar.TimeRange {
	return must(calendar.NewTimeRange(new((firstDay + day).Start()), nil))
}

func samplesSince(day archive.Day) rawdata.Query {
	return must(rawdata.NewQuery(rawdata.Selector{Metric: name, Range: since(day)}))
}

func TestRecentQueriesNeedNeitherLeaderNorArchive(t *testing.T) {
	t.Parallel()
	w := daily(t, 3)
	peers := outboundmock.NewMockPeers(gomock.NewController(t))
	q := span.New(span.Config{Shards: localOf(w.shard), Peers: peers, View: w, Leader: w})
	w.known = 9 // The gateway lags, but not about these days.
	if got := must(
		outbound.Read(t.Context(), q, linearizable, reads.Samples{Query: samplesSince(11)}),
	).Len(); got != 9 {
		t.Errorf("%d samples, want 9", got)
	}
	w.known = 10
	steps := aggregate.QuerySpec{Metric: name, Range: since(11), Detail: aggregate.DetailSteps | aggregate.DetailLead}
	table := must(outbound.Read(t.Context(), q, linearizable, reads.Partials{Query: must(aggregate.NewQuery(steps))}))
	if got := table.Groups[0].Cells[0].Partial.Details().Steps.Increase.High; got != 9 {
		t.Errorf("increase %v, want 9", got)
	}
	if got, err := outbound.Read(t.Context(), q, linearizable, reads.Latest{Metric: name}); !got.Found || err != nil {
		t.Errorf("Latest found %v, %v", got, err)
	}
	if w.fetched != 0 {
		t.Errorf("the state was fetched %d times, want never", w.fetched)
	}
}

func TestTheArchiveIsReadWithAFreshState(t *testing.T) {
	t.Parallel()
	w := daily(t, 3)
	w.noLeader = errors.New("no leader")
	if _, err := outbound.Read(
		t.Context(),
		w.querier(),
		linearizable,
		reads.Samples{Query: samplesSince(0)},
	); fault.From(err).
		Code() !=
		"archive_state" {
		t.Errorf("a linearizable read without a leader: %v, want archive_state", err)
	}
	stale := consistency.Read{Shards: onlyShard, Requirement: consistency.Of(consistency.None)}
	if got := must(
		outbound.Read(t.Context(), w.querier(), reads.InShards(stale), reads.Samples{Query: samplesSince(0)}),
	).Len(); got != days {
		t.Errorf("%d samples with level none, want %d", got, days)
	}
}

// dropping is a store that drops days while it is read.
type dropping struct {
	outbound.ShardReader
	drop func()
}

func (d dropping) ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	d.drop()
	return d.ShardReader.ReadSamples(ctx, shards, q)
}

func TestADropDuringTheReadIsCaught(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	store := dropping{w.shard, func() {
		w.dropped = 15
		w.drop(t.Context(), 15)
	}}
	q := span.New(span.Config{Shards: localOf(store), Peers: w, View: w, Leader: w})
	if got := must(
		outbound.Read(t.Context(), q, linearizable, reads.Samples{Query: samplesSince(12)}),
	).Len(); got != 8 {
		t.Errorf("%d samples, want 8", got)
	}
}

func TestPushdownOutlastsABacklogOfDrops(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	store := dropping{w.shard, func() {
		w.dropped = min(w.dropped+1, days-2)
		w.drop(t.Context(), w.dropped)
	}}
	reader := span.New(span.Config{Shards: localOf(store), Peers: w, View: w, Leader: w})
	q := must(rangefunc.NewQuery((24 * time.Hour).Milliseconds(), days, rangefunc.Part{
		Metric: name, Function: rangefunc.CountOverTime, Aggregation: rangefunc.Sum, Range: time.Hour,
		First: firstDay.Start().UnixMilli(),
	}))
	q = q.WithMemoryBudget(outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(nil), 6000)) // for one attempt
	got, err := outbound.Read(t.Context(), reader, linearizable, reads.Pushdown{Query: q})
	if err != nil || got[0].Rejected {
		t.Fatalf("%+v, %v; want a result", got, err)
	}
	for day, sum := range got[0].Groups[0].Sums {
		if sum.High != 1 {
			t.Errorf("day %d has %v samples, want 1", day, sum.High)
		}
	}
}

// reopening is a view that learns at its first fence that all days are open again.
type reopening struct{ *world }

func (r reopening) Archive() archive.State {
	s := r.world.Archive()
	if r.fetched > 0 {
		s = archive.State{Settings: s.Settings, Epoch: 2, Written: archive.DayMin, Dropped: archive.DayMin}
	}
	return s
}

func TestReopenedDayIsNotReadInTheArchive(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	shards := storeOf(t.Context(), append(w.samples, w.samples[0]))
	q := span.New(span.Config{Shards: localOf(shards), Peers: w, View: reopening{w}, Leader: w})
	if got := must(
		outbound.Read(t.Context(), q, linearizable, reads.Samples{Query: samplesSince(0)}),
	).Len(); got != len(
		w.samples,
	)+1 {
		t.Errorf("%d samples, want %d and the late one", got, len(w.samples))
	}
}

func TestPartlyLoadedDayGivesNoLead(t *testing.T) {
	t.Parallel()
	loaded := since(9).From()
	w := newWorld(t.Context(), []sample{{"m", loaded, 1}, {"m", loaded + 1, 5}, {"m", since(10).From(), 7}}, 10, 1)
	w.drop(t.Context(), 10)
	loading := boundaryAt(10)
	loading.Epoch = 2
	loading.Load = 1
	must(0, w.shard.Bound(t.Context(), 0, loading))
	must(0, w.shard.Append(t.Context(), 0, outbound.Columns{
		Keys: []string{"m"}, Series: []uint32{0}, Timestamps: []int64{int64(loaded)}, Values: []float64{1},
		FromArchive: true,
	}))
	spec := aggregate.QuerySpec{Metric: name, Range: since(10), Detail: aggregate.DetailSteps | aggregate.DetailLead}
	op := reads.Partials{Query: must(aggregate.NewQuery(spec))}
	table := must(outbound.Read(t.Context(), w.querier(), linearizable, op))
	if got := table.Groups[0].Cells[0].Partial.Details().Steps.Increase.High; got != 2 {
		t.Errorf("increase %v, want 2", got)
	}
}

func TestAShardAheadOfTheStateIsAnError(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	w.drop(t.Context(), 15)
	_, err := outbound.Read(t.Context(), w.querier(), linearizable, reads.Samples{Query: samplesSince(12)})
	if fault.KindOf(err) != fault.Unavailable {
		t.Errorf("%v, want Unavailable", err)
	}
}

// scans records which node was asked for which days. A node responds with its error in errs, if any.
type scans struct {
	sync.Mutex
	days   map[cluster.NodeID][]archive.Day
	hidden archive.Hidden
}

func scanSamples(t *testing.T, w *world, errs ...error) (*scans, error) {
	t.Helper()
	ctrl, s := gomock.NewController(t), &scans{days: map[cluster.NodeID][]archive.Day{}}
	peers := outboundmock.NewMockPeers(ctrl)
	for i, id := range w.nodes {
		node := outboundmock.NewMockNode(ctrl)
		peers.EXPECT().At(id).Return(node).AnyTimes()
		node.EXPECT().
			Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Samples{})).
			AnyTimes().
			DoAndReturn(
				func(_ context.Context, target reads.Target, _ reads.Op) (reads.Result, error) {
					view := target.Days
					if i < len(errs) {
						return nil, errs[i]
					}
					s.Lock()
					defer s.Unlock()
					for _, v := range view.Versions {
						s.days[id], s.hidden = append(s.days[id], v.Day), view.Hidden
					}
					slices.Sort(s.days[id])
					return make(rawdata.Result, 1), nil
				})
	}
	q := span.New(span.Config{Shards: localOf(w.shard), Peers: peers, View: w, Leader: w})
	_, err := outbound.Read(t.Context(), q, linearizable, reads.Samples{Query: samplesSince(0)})
	return s, err
}

func TestDaysAreSpreadAndFailOver(t *testing.T) {
	t.Parallel()
	const archived = 365
	w := newWorld(t.Context(), nil, archived, 3)
	before := must(scanSamples(t, w)).days
	for _, id := range w.nodes {
		if n := len(before[id]); n < archived/5 {
			t.Errorf("%v scans %d of %d days", id, n, archived)
		}
	}
	check := func(after map[cluster.NodeID][]archive.Day) {
		t.Helper()
		if n := len(after[w.nodes[1]]) + len(after[w.nodes[2]]); n != archived {
			t.Errorf("the other nodes scan %d days, want %d", n, archived)
		}
		for _, day := range before[w.nodes[1]] {
			if !slices.Contains(after[w.nodes[1]], day) {
				t.Fatalf("%v has left the node that has it in its cache", day)
			}
		}
	}
	down := fault.New(fault.Unavailable, "node_unreachable", "down")
	check(must(scanSamples(t, w, down)).days)
	w.silent = w.nodes[:1]
	check(must(scanSamples(t, w)).days)

	w.silent = nil
	missing := fault.New(fault.Unavailable, "archive_object_missing", "a part is missing")
	if _, err := scanSamples(t, w, down, missing, down); !errors.Is(err, missing) {
		t.Errorf("%v, want %v", err, missing)
	}
	if _, err := scanSamples(t, w, rawdata.ErrTooMany); !errors.Is(err, rawdata.ErrTooMany) {
		t.Errorf("%v, want %v without failover", err, rawdata.ErrTooMany)
	}
}

func TestScansGetTheirTombstones(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	w.deletions = []archive.Deletion{{Metrics: []metric.Metric{must(metric.New("other")), name}, Range: since(9)}}
	if got := must(scanSamples(t, w)).hidden.Tombstones; len(got) != 1 || got[0].Metric != name {
		t.Errorf("tombstones %+v, want only that of %v", got, name)
	}
}

// deferring is a store that defers all series if it may.
type deferring struct{ outbound.ShardReader }

func (d deferring) ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	return d.ShardReader.ReadSamples(ctx, shards, q.Deferring(min(q.InlineMax(), 1)))
}

func TestRangesAcrossTheBoundary(t *testing.T) {
	t.Parallel()
	boundary := since(10).From()
	samples := []sample{{`m{short="1"}`, boundary, 1}}
	for i := range metric.Timestamp(100) {
		samples = append(samples, sample{"m", boundary - 50 + i, 1}, sample{`m{new="1"}`, boundary + i, 1})
	}
	w := newWorld(t.Context(), samples, 10, 1)
	reader := span.New(span.Config{Shards: localOf(deferring{w.shard}), Peers: w, View: w, Leader: w})
	q := must(rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: name, Function: rangefunc.CountOverTime, Aggregation: rangefunc.Sum, Range: time.Minute,
		First: boundary.UnixMilli(),
	}))
	got := must(outbound.Read(t.Context(), reader, linearizable, reads.Pushdown{Query: q}))[0]
	if sum := got.Groups[0].Sums[0].High; sum != float64(len(samples)) {
		t.Errorf("counted %v samples, want %d", sum, len(samples))
	}
	q = q.WithMemoryBudget(outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(nil), 1000))
	if got := must(outbound.Read(t.Context(), reader, linearizable, reads.Pushdown{Query: q}))[0]; !got.Rejected {
		t.Errorf("without memory for a millisecond: %+v, want it rejected", got)
	}
}

// Each node has several runs of days, and the counter is reset within and between them.
func TestCounterStepsAcrossNodes(t *testing.T) {
	t.Parallel()
	const archived = 100
	var samples []sample
	for day := range archive.Day(archived) {
		samples = append(samples, sample{"m", since(day).From(), float64(1 + day%7)})
	}
	q := must(aggregate.NewQuery(aggregate.QuerySpec{Metric: name, Range: since(0), Detail: aggregate.DetailSteps}))
	table, err := outbound.Read(
		t.Context(),
		newWorld(t.Context(), samples, archived, 3).querier(),
		linearizable,
		reads.Partials{Query: q},
	)
	if err != nil {
		t.Fatal(err)
	}
	if got := table.Groups[0].Cells[0].Partial.Details().Steps.Increase.High; got != archived-1 {
		t.Errorf("increase %v, want %d", got, archived-1)
	}
}
