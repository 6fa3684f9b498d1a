package duckdb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Open implements outbound.ShardKeeper. It returns Conflict for a shard that is open already and for a file of another
// cluster, shard or format. After Corrupt, quarantine the shard before opening it again.
func (s *Store) Open(ctx context.Context, id shard.ID) (outbound.AppliedState, error) {
	running, end, err := s.begin(ctx)
	if err != nil {
		return outbound.AppliedState{}, err
	}
	defer end()
	if err := s.reserve(id); err != nil {
		return outbound.AppliedState{}, err
	}
	r, state, err := s.openReserved(running, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		delete(s.mu.shards, id)
		return outbound.AppliedState{}, fmt.Errorf("open shard %d in %s: %w", id, s.folder(id).Path, err)
	}
	s.mu.shards[id] = r
	return state, nil
}

func (s *Store) reserve(id shard.ID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, taken := s.mu.shards[id]; taken {
		return fault.Newf(fault.Conflict, "shard_open", "shard %d is open already", id)
	}
	s.mu.shards[id] = nil
	return nil
}

// openReserved opens the current file of a reserved shard, creating it if there is none.
func (s *Store) openReserved(ctx context.Context, id shard.ID) (r *replica, state outbound.AppliedState, err error) {
	for attempt := 1; ; attempt++ {
		r = s.newReplica(id)
		err = s.with(ctx, forFlushes, func(ctx context.Context, c *engine.Conn) error {
			state, err = s.openFile(ctx, c, r)
			return err
		}, r)
		if (!errors.Is(err, errReplaced) && !isIO(err)) || attempt == attemptsMax {
			return r, state, err
		}
	}
}

// folder returns the directory of a shard.
func (s *Store) folder(id shard.ID) folder.Dir {
	return folder.Dir{Path: filepath.Join(s.options.Directory, folder.Shards, id.String())}
}

func (s *Store) openFile(ctx context.Context, c *engine.Conn, r *replica) (outbound.AppliedState, error) {
	id, f := r.id, s.folder(r.id)
	none := outbound.AppliedState{}
	if err := folder.Make(f.Path); err != nil {
		return none, err
	}
	generation, err := f.Current()
	if errors.Is(err, folder.ErrPointer) {
		return none, corrupt(id, err)
	}
	if err != nil {
		return none, fmt.Errorf("read the pointer: %w", err)
	}
	if generation == 0 {
		if generation, err = s.create(ctx, c, id); err != nil {
			return none, fmt.Errorf("create: %w", err)
		}
	}
	if err := f.Restore(generation); err != nil {
		return none, fmt.Errorf("undo an incomplete checkpoint: %w", err)
	}
	r.setGeneration(generation)
	state, err := s.attach(ctx, c, r, f)
	if err == nil { // Until now, another generation might have been the only intact one.
		err = errors.Join(f.Clean(generation), f.RemoveOutdated(state.Index))
		r.untidy.Store(r.fileFormat() >= shardfile.FormatSealed || f.HasLeftovers())
	}
	if err != nil {
		if e := shardfile.Detach(ctx, c, r.catalog); e != nil {
			err = errors.Join(err, e)
		}
		return none, err
	}
	return state, nil
}

func catalogName(id shard.ID, generation uint64) string {
	return "s" + id.String() + "_" + strconv.FormatUint(generation, 10)
}

// create creates a shard's first file, or the first after a quarantine.
func (s *Store) create(ctx context.Context, c *engine.Conn, id shard.ID) (uint64, error) {
	f := s.folder(id)
	first, err := f.NextGeneration()
	if err != nil {
		return 0, err
	}
	err = s.newFile(ctx, c, id, first, func(catalog string) error {
		return shardfile.CreateTables(ctx, c, catalog, s.options.Cluster, id, s.options.format())
	})
	if err != nil {
		return 0, err
	}
	return first, f.Activate(first)
}

// newFile creates the file of a generation. fill writes its tables, in the database that is attached as catalog. The
// file gets its final name when it is complete.
func (s *Store) newFile(
	ctx context.Context, c *engine.Conn, id shard.ID, generation uint64, fill func(catalog string) error,
) error {
	f := s.folder(id)
	catalog, file := catalogName(id, generation)+"_new", f.File(generation)
	if err := lockedfs.RemoveAll(file + folder.NewSuffix); err != nil {
		return err
	}
	if err := shardfile.Attach(ctx, c, file+folder.NewSuffix, catalog, shardfile.NewFileOptions); err != nil {
		return err
	}
	err := fill(catalog)
	if err == nil {
		err = shardfile.Checkpoint(ctx, c, catalog)
	}
	if err = errors.Join(err, shardfile.Detach(ctx, c, catalog)); err != nil {
		return errors.Join(err, lockedfs.RemoveAll(file+folder.NewSuffix))
	}
	if err := lockedfs.Chmod(file+folder.NewSuffix, folder.FileMode); err != nil {
		return err
	}
	if err := lockedfs.Rename(file+folder.NewSuffix, file); err != nil {
		return err
	}
	return folder.Sync(f.Path)
}

// attach opens the replica's file and rebuilds the catalog in memory. A corrupt file may crash the process inside
// DuckDB, so the attempt is counted in the shard's directory first.
func (s *Store) attach(ctx context.Context, c *engine.Conn, r *replica, f folder.Dir) (outbound.AppliedState, error) {
	none := outbound.AppliedState{}
	switch err := f.MarkOpening(); {
	case errors.Is(err, folder.ErrOpenings):
		if !s.options.OnlyReplica {
			return none, corrupt(r.id, err)
		}
	case err != nil:
		return none, fmt.Errorf("mark the opening: %w", err)
	}
	state, err := s.load(ctx, c, r)
	if e := f.UnmarkOpening(); e != nil {
		return none, errors.Join(err, fmt.Errorf("unmark the opening: %w", e))
	}
	if err != nil {
		return none, asCorrupt(ctx, r.id, err)
	}
	return state, nil
}

// asCorrupt returns err as Corrupt if it was caused by the content of a file that is read for the first time.
func asCorrupt(ctx context.Context, id shard.ID, err error) error {
	var known *fault.Error
	switch {
	case err == nil, ctx.Err() != nil, errors.As(err, &known):
		return err
	case errors.Is(err, shardfile.ErrContent), errors.Is(err, shardfile.ErrState),
		isCorruption(err), isMissingTable(err):
		return corrupt(id, err)
	}
	return err
}

// attachFile attaches the file of r, which must exist, and returns its format. DuckDB takes a file that it cannot stat
// for a missing one, and overwrites its headers with those of an empty database. They are then put back.
func (s *Store) attachFile(ctx context.Context, c *engine.Conn, r *replica) (format shardfile.Format, err error) {
	file := s.folder(r.id).File(r.generation)
	headers, err := folder.ReadHeaders(file)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, corrupt(r.id, err)
	} else if err != nil {
		return 0, err
	}
	if err = shardfile.Attach(ctx, c, file, r.catalog, ""); err == nil {
		format, err = shardfile.CheckIdentity(ctx, c, r.catalog, s.options.Cluster, r.id)
	}
	if err == nil {
		return format, nil
	}
	if after, _ := folder.ReadHeaders(file); bytes.Equal(after, headers) {
		return 0, fmt.Errorf("attach: %w", err)
	}
	return 0, unreadable(r.id, errors.Join(shardfile.Detach(ctx, c, r.catalog), folder.WriteHeaders(file, headers)))
}

// loadRuns measures the attached file and publishes its runs.
func (r *replica) loadRuns(ctx context.Context, c *engine.Conn) error {
	runs, err := shardfile.LoadRuns(ctx, c, r.catalog)
	if err != nil {
		return err
	}
	listed := slices.Clone(runs)
	if err := shardfile.LoadMetrics(ctx, c, r.catalog, listed, r.runList()); err == nil {
		runs = listed
	} else if !isCorruption(err) { // A bad block among the samples is left to the queries that need it.
		return err
	}
	return r.publish(r.measure(ctx, c), runs)
}

func (s *Store) load(ctx context.Context, c *engine.Conn, r *replica) (outbound.AppliedState, error) {
	none := outbound.AppliedState{}
	format, err := s.attachFile(ctx, c, r)
	if err == nil {
		err = s.upgrade(ctx, c, r, format, shardfile.FormatPlain)
	}
	if err != nil {
		return none, err
	}
	r.format.Store(int64(max(format, shardfile.FormatPlain)))
	state, err := shardfile.ReadState(ctx, c, r.catalog)
	if err != nil {
		return none, err
	}
	if state.Pages, err = loadPages(ctx, c, r); err != nil {
		return none, err
	}
	r.table = memtable.New(state.Generation, s.options.SeriesMax)
	retention, err := memtable.DecodeRetention(state.Retention)
	if err != nil {
		return none, corrupt(r.id, err)
	}
	if err := shardfile.LoadSeries(ctx, c, r.catalog, state, r.table); err != nil {
		return none, err
	}
	if format >= shardfile.FormatEnded {
		if err := shardfile.LoadEvicted(ctx, c, r.catalog, r.table); err != nil {
			return none, err
		}
	}
	r.table.UseIndex(endedIndex{store: s, replica: r})
	series := r.table.Series()
	r.series.Store(&series)
	r.table.RestoreRetention(retention)
	r.recordRetention(state)
	if err := shardfile.LoadNewest(ctx, c, r.catalog, r.table); err != nil {
		return none, err
	}
	r.mu.durable = state.Index
	if err = r.loadRuns(ctx, c); err == nil {
		s.loadRecent(ctx, c, r, state.Generation, s.recentBudget(r, shardsExpected))
	}
	return state.AppliedState, err
}
