package span_test

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// firstDay is 2026-01-20, so that the days span two months.
const firstDay archive.Day = 20473

var onlyShard = []shard.ID{0}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type sample struct {
	key   string
	at    metric.Timestamp
	value float64
}

func storeOf(ctx context.Context, samples []sample) *memory.Store {
	store := memory.New(memory.Options{})
	must(store.Open(ctx, 0))
	for _, s := range samples {
		must(0, store.Append(ctx, 0, outbound.Columns{
			Keys: []string{s.key}, Series: []uint32{0}, Timestamps: []int64{int64(s.at)}, Values: []float64{s.value},
		}))
	}
	return store
}

// replicas are always up to date.
type replicas struct{ outbound.Replication }

func (replicas) Shard(shard.ID) (outbound.ShardStatus, bool) { return outbound.ShardStatus{}, true }
func (replicas) Fence(context.Context, []shard.ID) error     { return nil }

func localOf(store outbound.ShardReader) *query.Local {
	return query.NewLocal(must(shard.NewMap(1, 1)), replicas{}, store, query.NewResultMemory(1<<30, nil))
}

func serviceOf(shards outbound.Reader) *query.Service {
	return query.New(must(shard.NewMap(1, 1)), shards, query.NewResultMemory(1<<30, nil))
}

// world is a cluster of one shard whose first days are archived. Days are counted from firstDay.
type world struct {
	shard     *memory.Store
	samples   []sample
	dropped   archive.Day // in the leader's state
	known     archive.Day // the same in the gateway's state
	nodes     []cluster.NodeID
	silent    []cluster.NodeID
	deletions []archive.Deletion
	damaged   []archive.Day
	noLeader  error
	crowded   bool
	isOlder   bool // the nodes know no middles
	fetched   int  // calls of Fence
}

func newWorld(ctx context.Context, samples []sample, dropped archive.Day, nodes int) *world {
	w := &world{shard: storeOf(ctx, samples), samples: samples, dropped: dropped, known: dropped}
	for i := range nodes {
		w.nodes = append(w.nodes, must(cluster.NewNodeID("n"+strconv.Itoa(i))))
	}
	return w
}

func boundaryAt(dropped archive.Day) archive.Boundary {
	b := archive.Boundary{Closed: (firstDay + days).Start(), Dropped: metric.TimestampMin}
	if dropped > 0 {
		b.Dropped = (firstDay + dropped).Start()
	}
	return b
}

func (w *world) drop(ctx context.Context, dropped archive.Day) {
	must(0, w.shard.Bound(ctx, 0, boundaryAt(dropped)))
}

func (w *world) querier() *span.Querier {
	return span.New(span.Config{Shards: localOf(w.shard), Peers: w, View: w, Leader: w})
}

func (w *world) NodeIDs() []cluster.NodeID     { return w.nodes }
func (w *world) Silent(id cluster.NodeID) bool { return slices.Contains(w.silent, id) }

func (w *world) Archive() archive.State {
	state := archive.State{
		Settings: archive.Settings{URL: "/archive"}, Closing: firstDay + days,
		Dropped: archive.DayOf(boundaryAt(w.known).Dropped), Deletions: w.deletions, Damaged: w.damaged,
	}
	for day := firstDay - 1; day <= firstDay+w.known; day++ { // The last one is written, but not dropped.
		state.Versions = append(state.Versions, archive.Version{Day: day})
	}
	return state
}

func (w *world) Fence(context.Context) error {
	w.fetched++
	if w.noLeader == nil {
		w.known = w.dropped
	}
	return w.noLeader
}

func (w *world) At(cluster.NodeID) outbound.Node {
	var store outbound.ArchiveReader = files(w.samples)
	if w.crowded {
		store = crowded{w.samples}
	}
	if w.isOlder {
		store = older{store}
	}
	type others struct{ outbound.Node }
	return struct {
		others
		*query.Scanner
	}{Scanner: query.NewScanner(store, query.NewResultMemory(1<<30, nil), never{})}
}

func (w *world) ChangeArchive(_ context.Context, c archive.Change) error {
	w.damaged = append(w.damaged, c.Checked.Version.Day)
	return nil
}

// never is a timer that does not fire.
type never struct{ outbound.Timer }

func (never) After(time.Duration) <-chan time.Time { return nil }

// files is an archive that puts the samples of each view into a store.
type files []sample

func (files) Stalled(string) time.Duration { return 0 }

func (f files) of(ctx context.Context, view archive.View) *memory.Store {
	return storeOf(ctx, slices.DeleteFunc(slices.Clone(f), func(s sample) bool {
		return s.key == metric.JournalName || !slices.Contains(view.Versions, archive.Version{Day: archive.DayOf(s.at)})
	}))
}

func (f files) ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error) {
	return f.of(ctx, view).Partials(ctx, onlyShard, q)
}

func (f files) ArchiveSamples(ctx context.Context, view archive.View, q rawdata.Query) (rawdata.Result, error) {
	return f.of(ctx, view).ReadSamples(ctx, onlyShard, q)
}

func (f files) ArchiveLatest(
	ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
) (metric.Sample, bool, error) {
	return f.of(ctx, view).Latest(ctx, onlyShard, reads.Latest{Metric: name, Matchers: matchers})
}

func (f files) ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) ([]string, error) {
	return f.of(ctx, view).ListSeries(ctx, onlyShard, l)
}

func (f files) ArchivePushdown(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error) {
	return f.of(ctx, view).Pushdown(ctx, onlyShard, q)
}

// ArchivePlanPage ends each page with its first day.
func (files) ArchivePlanPage(_ context.Context, view archive.View, q rawdata.PageQuery) (rawdata.PagePlan, error) {
	day := view.Versions[0].Day
	return rawdata.PagePlan{End: (day + 1).Start(), Crowded: q.Unordered && day%2 == 0}, nil
}

// crowded is an archive with too many series for the queries that need memory for each.
type crowded struct{ files }

func (c crowded) ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error) {
	if q.HasSteps() || q.OnlyNewest() {
		return aggregate.Table{}, query.ErrTableTooLarge
	}
	return c.files.ArchivePartials(ctx, view, q)
}

func (c crowded) ArchivePushdown(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error) {
	if q.Step() == 0 {
		return slices.Repeat(rangefunc.Result{{Rejected: true, Crowded: true}}, len(q.Parts())), nil
	}
	return c.files.ArchivePushdown(ctx, view, q)
}

// older is the archive on a node that rejects middles, as one that lacks memory for them does.
type older struct{ outbound.ArchiveReader }

func (o older) ArchivePushdown(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error) {
	if q.Parts()[0].Aggregation == rangefunc.Middles {
		return q.Rejected(), nil
	}
	return o.ArchiveReader.ArchivePushdown(ctx, view, q)
}
