package shardfile

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Flushed is the result of WriteFlush.
type Flushed struct {
	Runs   []Run // all runs of the file
	Erased bool  // rows were removed, too
	Masked bool  // some of them from sealed runs
}

// WriteFlush writes a cut and its generations, ascending. It skips generations that the file already has. The caller
// provides the transaction. sealed must use another connection, since a transaction keeps every file open that it has
// read.
func WriteFlush(
	ctx context.Context, c *engine.Conn, database string, cut outbound.AppliedState, frozen []*memtable.Generation,
	sealed SealedStream,
) (done Flushed, err error) {
	state, err := ReadState(ctx, c, database)
	if err != nil {
		return Flushed{}, err
	}
	durable := state.Generation
	fresh := slices.DeleteFunc(slices.Clone(frozen), func(g *memtable.Generation) bool { return g.Last() <= durable })
	state.AppliedState = cut
	if len(fresh) > 0 {
		last := fresh[len(fresh)-1]
		e, err := newEraser(ctx, c, database)
		if err != nil {
			return Flushed{}, err
		}
		e.sealed = sealed
		if err := writeGenerations(e, &state, fresh); err != nil {
			return Flushed{}, err
		}
		done.Erased, done.Masked = e.erased > 0 || e.masked, e.masked
		state.Generation, state.Retention = last.Last(), last.Retention().Encode()
	}
	if done.Runs, err = LoadRuns(ctx, c, database); err != nil {
		return Flushed{}, err
	}
	if err := writePages(ctx, c, database, cut.Pages); err != nil {
		return Flushed{}, err
	}
	return done, writeState(ctx, c, database, state)
}

// writeGenerations writes generations, and removes what they delete or replace. It updates the next numbers of state.
func writeGenerations(e *eraser, state *State, generations []*memtable.Generation) error {
	ctx, c, database := e.ctx, e.conn, e.database
	list := activeOf(generations[len(generations)-1])
	ended := endedWriter{eraser: e, generations: generations, active: list, before: state.Generation}
	if e.format >= FormatEnded {
		if err := ended.reopen(); err != nil {
			return err
		}
		if err := ended.dropEmptied(); err != nil {
			return err
		}
	}
	before, err := countRows(ctx, c, database)
	if err != nil {
		return err
	}
	extent := memtable.ExtentOf(generations)
	unchanged, err := eraseFor(e, generations, extent.Replacing)
	if err != nil {
		return fmt.Errorf("erase: %w", err)
	}
	runs, observed, err := writeSamples(e, generations, extent, unchanged)
	if err == nil {
		err = writeRuns(ctx, c, database, runs)
	}
	if err != nil {
		return fmt.Errorf("samples: %w", err)
	}
	if err := writeSeries(ctx, c, database, list, before, state); err != nil {
		return fmt.Errorf("series: %w", err)
	}
	if err := ended.finish(); err != nil {
		return err
	}
	observed = slices.DeleteFunc(observed, func(n newest) bool { return !list.has(n.series) })
	err = e.writeNewest(database, observed)
	if err == nil && before.newest+len(observed) > newestRowsPerSeries*max(list.count(), engine.RowsMax()) {
		err = e.compactNewest(database)
	}
	if err != nil {
		return fmt.Errorf("newest samples: %w", err)
	}
	return nil
}

// eraseFor removes the rows that generations delete or replace. It returns for each replacing sample, in the order of
// memtable.EachResolved, whether the file has it already. replacing is that of their extent.
func eraseFor(e *eraser, generations []*memtable.Generation, replacing bool) (unchanged []bool, err error) {
	if err := e.applyTombstones(memtable.Erasures(generations)); err != nil {
		return nil, err
	}
	r := replacer{eraser: e, list: generations[len(generations)-1].Series()}
	if replacing {
		r.stored = e.spans()
		if err := memtable.EachResolved(generations, r.series); err != nil {
			return nil, err
		}
		if err := r.flush(); err != nil {
			return nil, err
		}
	}
	return r.unchanged, e.finish()
}
