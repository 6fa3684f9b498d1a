// Package memory is the storage adapter that keeps every shard in memory. It is for tests, the simulation, and servers
// that may lose their data with the process.
//
// Store has the same life cycle as that of package duckdb. What a Flush makes durable is kept by a Disk, which outlives
// the Store. DESIGN.md explains both.
package memory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/daysum"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Storage = (*Store)(nil)

// Defaults, and the suggested retry delay.
const (
	// BytesMaxDefault is the default of Options.BytesMax.
	BytesMaxDefault = 1 << 30
	// CutBytesDefault is the default of Options.CutBytes.
	CutBytesDefault = 8 << 20
	// retryAfter is the retry delay suggested to clients when memory is full. It is long, since flushes free nothing.
	retryAfter = 30 * time.Second
)

// Options configure a Store. The zero Options is usable.
type Options struct {
	// Disk is written by Flush and read by Open. nil means a new one, so the data is lost with the Store. The log must
	// not outlive the Disk, since flushed entries are truncated.
	Disk *Disk
	// BytesMax bounds the memory for samples and series of all shards; 0 means BytesMaxDefault.
	BytesMax int64
	// CutBytes is the size of recent samples from which a shard wants a cut; 0 means CutBytesDefault.
	CutBytes int64
	// SeriesMax bounds the series of a shard; 0 means metric.SeriesPerShardMax.
	SeriesMax int
}

// Store keeps shards in memory. A flush sorts samples, merges them with older ones and records the result on the Disk.
type Store struct {
	memtable.Numbering

	options   Options
	snapshots *snapshot.Registry
	mu        struct {
		sync.RWMutex
		shards map[shard.ID]*replica
	}
}

// replica is one open shard.
type replica struct {
	table     *memtable.Table
	snapshots sync.Mutex  // held while a snapshot is made
	receiving atomic.Bool // a snapshot is being received
	flush     struct {
		sync.Mutex // held during a flush and while the replica is replaced; taken before mu
		kept       []*memtable.Generation
	}
	retired bool // the shard was closed or replaced; guarded by flush
	mu      struct {
		sync.Mutex
		cut     *outbound.AppliedState // the newest cut that is not durable yet, or nil
		durable uint64
	}
}

// New returns a store without open shards.
func New(options Options) *Store {
	if options.Disk == nil {
		options.Disk = NewDisk()
	}
	if options.BytesMax <= 0 {
		options.BytesMax = BytesMaxDefault
	}
	if options.CutBytes <= 0 {
		options.CutBytes = CutBytesDefault
	}
	s := &Store{options: options, snapshots: snapshot.NewRegistry()}
	s.Numbering = s.table
	s.mu.shards = map[shard.ID]*replica{}
	return s
}

// Open implements outbound.ShardKeeper. A shard that is open already is a Conflict.
func (s *Store) Open(ctx context.Context, id shard.ID) (outbound.AppliedState, error) {
	if err := ctx.Err(); err != nil {
		return outbound.AppliedState{}, fmt.Errorf("open shard %d: %w", id, context.Cause(ctx))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.shards[id] != nil {
		return outbound.AppliedState{}, fault.Newf(fault.Conflict, "shard_open", "shard %d is open already", id)
	}
	s.options.Disk.dropOutdated(id)
	image := s.options.Disk.load(id)
	r, err := newReplica(image, s.options.SeriesMax)
	if err != nil {
		return outbound.AppliedState{}, fmt.Errorf("open shard %d: %w", id, err)
	}
	s.mu.shards[id] = r
	return withoutData(image.state), nil
}

// newReplica returns a replica with the content of an image.
func newReplica(i image, seriesMax int) (*replica, error) {
	table, err := restore(i, seriesMax)
	if err != nil {
		return nil, err
	}
	r := &replica{table: table}
	r.flush.kept = i.generations
	r.mu.durable = i.state.Index
	return r, nil
}

// restore returns a table with the content of an image.
func restore(i image, seriesMax int) (*memtable.Table, error) {
	durable := uint64(0)
	if n := len(i.generations); n > 0 {
		durable = i.generations[n-1].Last()
	}
	table := memtable.New(durable, seriesMax)
	if err := restoreSeries(table, i.series); err != nil {
		return nil, fmt.Errorf("restore series: %w", err)
	}
	table.RestoreRetention(i.retention)
	for _, g := range i.generations {
		table.Keep(g)
	}
	_ = memtable.EachSeries(i.generations, func(id catalog.SeriesID, points []memtable.Point) error {
		table.Observe(id, points[len(points)-1])
		return nil
	})
	if !table.RestoreEnded(i.ended) {
		return nil, errImage
	}
	return table, nil
}

func restoreSeries(table *memtable.Table, list catalog.List) (err error) {
	list.EachMetric(func(id catalog.MetricID, name metric.Metric) {
		err = errors.Join(err, table.RestoreMetrics([]catalog.MetricID{id}, []metric.Metric{name}))
	})
	list.Each(func(id catalog.SeriesID) {
		err = errors.Join(err, table.RestoreSeries([]catalog.SeriesID{id}, []string{string(list.AppendKey(nil, id))}))
	})
	table.Restored(list.Next())
	return err
}

// replica returns an open shard.
func (s *Store) replica(id shard.ID) (*replica, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if r := s.mu.shards[id]; r != nil {
		return r, nil
	}
	return nil, errClosedShard(id)
}

func errClosedShard(id shard.ID) error {
	return fault.Newf(fault.Unavailable, "shard_closed", "shard %d is not open on this node", id)
}

// Append implements outbound.ShardWriter.
func (s *Store) Append(_ context.Context, id shard.ID, columns outbound.Columns) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	return r.table.Append(columns)
}

// NeedsCut implements outbound.ShardKeeper. A shard that is not open wants no cut.
func (s *Store) NeedsCut(id shard.ID) bool {
	r, err := s.replica(id)
	return err == nil && r.table.Usage().Active >= s.options.CutBytes
}

// Cut implements outbound.ShardKeeper. The shard must be open.
func (s *Store) Cut(id shard.ID, state outbound.AppliedState) {
	r, err := s.replica(id)
	if err != nil {
		panic(fmt.Sprintf("memory: cut of shard %d at index %d: %v", id, state.Index, err))
	}
	state = cloneState(state)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.Freeze()
	r.mu.cut = &state
}

// Flush implements outbound.ShardKeeper.
func (s *Store) Flush(ctx context.Context, id shard.ID) (uint64, error) {
	r, err := s.replica(id)
	if err != nil {
		return 0, err
	}
	r.flush.Lock()
	defer r.flush.Unlock()
	if err := ctx.Err(); err != nil {
		return r.durable(), fmt.Errorf("flush shard %d: %w", id, context.Cause(ctx))
	}
	if r.retired {
		return r.durable(), errClosedShard(id)
	}
	state, frozen, durable := r.takeCut()
	if state == nil {
		return durable, nil
	}
	before := s.options.Disk.load(id)
	state.Pages = slices.Clone(state.Pages)
	for i, p := range state.Pages {
		if p.Data != nil {
			continue
		}
		state.Pages[i].Data = pageOf(before.state.Pages, p.Number)
		if state.Pages[i].Data == nil {
			return durable, fmt.Errorf("flush shard %d: %w", id, errPage(p.Number))
		}
	}
	image := image{
		state: *state, generations: r.flush.kept, series: before.series, ended: before.ended,
		retention: before.retention,
	}
	if len(frozen) > 0 {
		newest := frozen[len(frozen)-1]
		image.series, image.ended, image.retention = newest.Series(), endedOf(newest), newest.Retention()
		image.generations = r.merge(frozen, !image.retention.Equal(before.retention))
	}
	s.options.Disk.store(id, image)
	if len(frozen) > 0 {
		r.flush.kept = image.generations
		r.table.Keep(image.generations[len(image.generations)-1])
	}
	r.markDurable(state)
	return state.Index, nil
}

// endedOf returns the ended series of a frozen generation, ascending.
func endedOf(g *memtable.Generation) (ids []catalog.SeriesID) {
	for _, e := range g.Ended() {
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

// errPage means that a cut refers to a page whose data was never passed.
func errPage(number uint64) error {
	return fault.Newf(fault.Corrupt, "page_missing", "page %d of the shard's state is missing", number)
}

// PagesStored implements outbound.ShardKeeper.
func (s *Store) PagesStored(id shard.ID) uint64 { return s.options.Disk.newestPage(id) }

// ReadPage implements outbound.ShardKeeper.
func (s *Store) ReadPage(_ context.Context, id shard.ID, number uint64) ([]byte, error) {
	if data := s.options.Disk.page(id, number); data != nil {
		return data, nil
	}
	return nil, errPage(number)
}

func (r *replica) durable() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.durable
}

// takeCut returns the newest cut, the generations that belong to it, and the index that is durable.
func (r *replica) takeCut() (*outbound.AppliedState, []*memtable.Generation, uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.cut, r.table.Frozen(), r.mu.durable
}

// merge returns the kept generations with the frozen ones merged into them. If there are deletions or expired samples
// all generations are merged into one, which frees the memory and applies the deletions for good.
func (r *replica) merge(frozen []*memtable.Generation, expired bool) []*memtable.Generation {
	all := slices.Concat(r.flush.kept, frozen)
	first := 0
	if !expired && len(memtable.Erasures(frozen)) == 0 {
		first = mergeFrom(all, len(r.flush.kept))
	}
	return append(slices.Clone(all[:first]), memtable.Merge(all[first:]))
}

// markDurable records that state is durable. A cut made in the meantime stays pending.
func (r *replica) markDurable(state *outbound.AppliedState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.durable = state.Index
	if r.mu.cut == state {
		r.mu.cut = nil
	}
}

// Partials implements outbound.ShardReader.
func (s *Store) Partials(ctx context.Context, shards []shard.ID, q aggregate.Query) (aggregate.Table, error) {
	b := aggregate.NewBuilder(q)
	for _, id := range shards {
		if ctx.Err() != nil {
			return aggregate.Table{}, fmt.Errorf("read shard %d: %w", id, context.Cause(ctx))
		}
		r, err := s.replica(id)
		if err != nil {
			return aggregate.Table{}, err
		}
		v, err := r.table.View(ctx, q, memtable.Needs{})
		if err == nil {
			err = r.table.FindLeads(ctx, v, nil)
		}
		switch {
		case err != nil:
		case q.OnlyNewest():
			err = v.AddLeads(b)
		default:
			err = v.AddTo(ctx, b)
		}
		if err != nil {
			return aggregate.Table{}, fmt.Errorf("read shard %d: %w", id, err)
		}
	}
	return b.Table(), nil
}

// Pushdown implements outbound.ShardReader.
func (s *Store) Pushdown(ctx context.Context, shards []shard.ID, q rangefunc.Query) (rangefunc.Result, error) {
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	defer memory.Release()
	samples, err := s.ReadSamples(ctx, shards, q.Samples().WithMemoryBudget(memory))
	if err != nil {
		return nil, err
	}
	return rangefunc.Compute(q, samples, func() error { return context.Cause(ctx) })
}

// ReadSamples implements outbound.ShardReader.
func (s *Store) ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	result, budget := make(rawdata.Result, len(q.Selectors())), q.Budget()
	for i, selector := range q.Selectors() {
		query, err := selector.Query()
		if err != nil {
			return nil, err
		}
		for _, id := range shards {
			table, err := s.table(id)
			if err != nil {
				return nil, err
			}
			view, err := table.View(ctx, query, memtable.Needs{Keys: selector.Keys, Slots: selector.Slots})
			if err != nil {
				return nil, fmt.Errorf("read shard %d: %w", id, err)
			}
			found, err := view.Samples(ctx, budget)
			if err != nil {
				return nil, fmt.Errorf("read shard %d: %w", id, err)
			}
			result[i] = append(result[i], found...)
		}
	}
	return result, nil
}

// PlanPage implements outbound.ShardReader. Without files, a read that defers series costs no more than an estimate.
func (*Store) PlanPage(context.Context, []shard.ID, rawdata.PageQuery) (rawdata.PagePlan, error) {
	return rawdata.OnePage, nil
}

// Latest implements outbound.ShardReader.
func (s *Store) Latest(ctx context.Context, shards []shard.ID, q reads.Latest) (metric.Sample, bool, error) {
	return memtable.LatestOf(ctx, shards, s.table, s, q)
}

// ListSeries implements outbound.ShardReader.
func (s *Store) ListSeries(ctx context.Context, shards []shard.ID, l metric.Listing) ([]string, error) {
	return memtable.ListOf(ctx, shards, s.table, nil, l)
}

// table returns an open shard's table.
func (s *Store) table(id shard.ID) (*memtable.Table, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	return r.table, nil
}

// Admit implements outbound.ShardWriter. It never waits, since flushes release no memory here: over the limit it
// returns memtable_full at once.
func (s *Store) Admit(ctx context.Context, bytes int) error {
	if ctx.Err() != nil {
		return fmt.Errorf("admit a write: %w", context.Cause(ctx))
	}
	if s.MemtableBytes()+int64(bytes) > s.options.BytesMax {
		return fault.Newf(fault.Exhausted, "memtable_full",
			"the samples in memory would exceed %d bytes; raise the limit or use the storage on disk",
			s.options.BytesMax).
			WithRetryAfter(retryAfter)
	}
	return nil
}

// AwaitMemory implements outbound.ShardWriter. There is no disk, so it is Admit.
func (s *Store) AwaitMemory(ctx context.Context, bytes int) error { return s.Admit(ctx, bytes) }

// AdmitToReserve implements outbound.ShardWriter. There is no disk, so it is Admit.
func (s *Store) AdmitToReserve(ctx context.Context, bytes int) error { return s.Admit(ctx, bytes) }

// MemtableBytes returns the memory of the samples and series of all shards.
func (s *Store) MemtableBytes() (total int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, r := range s.mu.shards {
		usage := r.table.Usage()
		total += usage.Active + usage.Sealed + usage.Catalog
	}
	return total
}

// Walk is memtable.Table.Walk for an open shard.
func (s *Store) Walk(id shard.ID, use func(series metric.Series, points []memtable.Point) error) error {
	r, err := s.replica(id)
	if err != nil {
		return err
	}
	return r.table.Walk(use)
}

// PinContent implements outbound.ShardReader.
func (s *Store) PinContent(id shard.ID) (outbound.PinnedContent, error) {
	r, err := s.replica(id)
	if err != nil {
		return nil, err
	}
	pinned := r.table.Pin()
	return func(ctx context.Context) (outbound.ContentDigest, error) { return digestByDay(ctx, pinned) }, nil
}

func digestByDay(ctx context.Context, pinned *memtable.Pinned) (outbound.ContentDigest, error) {
	sums := daysum.Sums{}
	hasher := daysum.NewHasher(sums.Add)
	var key []byte
	err := pinned.Walk(func(id catalog.SeriesID, points []memtable.Point) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		key = pinned.Series().AppendKey(key[:0], id)
		hasher.Begin(key)
		for _, p := range points {
			hasher.Add(p.At, p.Value)
		}
		return nil
	})
	hasher.End()
	return sums.Digest(), err
}
