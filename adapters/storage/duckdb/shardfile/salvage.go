package shardfile

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// salvager makes the readable rows of a damaged file consistent again, in their new file.
type salvager struct {
	*eraser
	from       string
	damaged    map[string]bool // by table
	loss       shard.Loss
	sealedRuns []Run // of the intact sealed files
}

// Salvage fills the new file to with what the intact blocks of from hold, and returns what it lacks. Tables that can be
// derived from others are computed again.
func Salvage(
	ctx context.Context, c *engine.Conn, from, to, cluster string, id shard.ID, files SealedFiler,
) (shard.Loss, error) {
	format, err := salvageFormat(ctx, c, from, cluster, id)
	if err != nil {
		return shard.Loss{}, err
	}
	if err := CreateTables(ctx, c, to, cluster, id, format); err != nil {
		return shard.Loss{}, err
	}
	s := salvager{from: from, damaged: map[string]bool{}}
	for _, t := range tables {
		if !hasTable(format, t.name) || t.name == "meta" || t.name == "state" || t.name == "points" {
			continue
		}
		whole, err := copyReadable(ctx, c, from+"."+t.name, to+"."+t.name)
		if err != nil {
			return shard.Loss{}, fmt.Errorf("salvage the table %s: %w", t.name, err)
		}
		s.damaged[t.name] = !whole
	}
	whole, err := salvagePoints(ctx, c, from, to, format)
	if err != nil {
		return shard.Loss{}, fmt.Errorf("salvage the table points: %w", err)
	}
	s.damaged["points"] = !whole
	// Without runs, the samples that another table has lost could not be listed.
	if s.lacks("runs") && s.lacks("points", "packs", "series", "ended") {
		return shard.Loss{}, fmt.Errorf("the description of the samples is damaged: %w", ErrContent)
	}
	return s.repair(ctx, c, to, files)
}

// repair makes the tables of the new file consistent.
func (s *salvager) repair(ctx context.Context, c *engine.Conn, to string, files SealedFiler) (_ shard.Loss, err error) {
	if s.eraser, err = newEraser(ctx, c, to); err != nil {
		return shard.Loss{}, err
	}
	s.sealed = s.readSealed(files)
	if err := s.repairManifest(files); err != nil {
		return shard.Loss{}, err
	}
	for _, step := range []func() error{
		s.dropSuperseded, s.repairSeries, s.repairMetrics, s.repairRuns, s.repairNewest, s.repairState,
	} {
		if err := step(); err != nil {
			return shard.Loss{}, err
		}
	}
	return s.loss, Checkpoint(ctx, c, to)
}

func (s *salvager) lacks(tables ...string) bool {
	return slices.ContainsFunc(tables, func(name string) bool { return s.damaged[name] })
}

func (s *salvager) forms() []Form { return Forms[:s.format.form()+1] }

// repairSeries removes the samples whose series keys are lost.
func (s *salvager) repairSeries() error {
	known := "SELECT id FROM " + s.allSeries()
	if s.format >= FormatEnded {
		if err := s.summarizeEnded(); err != nil {
			return err
		}
	}
	if !s.lacks("series", "ended") {
		return nil
	}
	for _, f := range s.forms() {
		if err := s.exec("DELETE FROM " + f.Table(s.database) + " WHERE series_id NOT IN (" + known + ")"); err != nil {
			return err
		}
	}
	return nil
}

// repairRuns makes runs and rollups those of the samples that are left, and lists the others.
func (s *salvager) repairRuns() error {
	left, err := s.countRuns()
	if err != nil {
		return err
	}
	for _, r := range s.runsIn(Always) {
		lost := r.Rows - left[r.key()].Rows
		if lost > 0 {
			s.loss.Gaps = append(s.loss.Gaps,
				shard.Gap{From: metric.Timestamp(r.From), To: metric.Timestamp(r.To), Samples: lost})
		}
		r.Rows -= lost
		left[r.key()] = r
	}
	runs := slices.SortedFunc(maps.Values(left), compareRuns)
	var outdated []Run
	for _, r := range runs {
		if was := s.runs[r.key()]; was == nil || was.Rows != r.Rows || (r.Hours && s.lacks("hours", "minutes")) {
			outdated = append(outdated, r)
		}
	}
	s.runs = map[runKey]*Run{}
	for i := range runs {
		s.runs[runs[i].key()] = &runs[i]
	}
	for _, r := range outdated { // A compaction computes the rollups, and writes the table runs.
		if err := s.conn.Transact(s.ctx, func() error { return s.compactAll([][]Run{{r}}, nil) }); err != nil {
			return err
		}
	}
	return nil
}

// countRuns derives the runs from the samples. Their times are those of their windows.
func (s *salvager) countRuns() (map[runKey]Run, error) {
	runs := map[runKey]Run{}
	for _, f := range s.forms() {
		text := "SELECT gen, since, until, " + f.countSQL() + " FROM " + f.Table(s.database) + " GROUP BY ALL"
		err := s.conn.Query(s.ctx, text, nil, func(chunk engine.DataChunk) error {
			for row, gen := range chunk.Int64s(0) {
				from, to := chunk.Int64s(1)[row], chunk.Int64s(2)[row]
				runs[runKey{gen: gen, since: from}] = Run{
					Gen: gen, Day: from / DayMicros, Days: (to + 1 - from) / DayMicros, Rows: chunk.Int64s(3)[row],
					From: from, To: to, Form: f, Rollups: Rollups{Hours: true},
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return runs, nil
}

// repairNewest derives the newest samples if their table is of no use. Otherwise they stay, also those whose chunks are
// lost: a series without one would be removed, and the log's later series would get other numbers.
func (s *salvager) repairNewest() error {
	if !s.lacks("newest", "series") {
		return s.compactNewest(s.from) // The copy may have dropped the bits of NaNs without shadows.
	}
	if err := s.exec("DELETE FROM " + s.database + ".newest"); err != nil {
		return err
	}
	active := map[catalog.SeriesID]bool{}
	err := s.conn.Query(s.ctx, "SELECT id FROM "+s.database+".series", nil, func(chunk engine.DataChunk) error {
		for _, id := range chunk.Int64s(0) {
			active[catalog.SeriesID(id)] = true
		}
		return nil
	})
	if err != nil {
		return err
	}
	runs := slices.Concat(s.runsIn(Always), s.sealedRuns)
	slices.SortFunc(runs, func(a, b Run) int { return compareRuns(b, a) }) // Older chunks then need no decoding.
	found := map[catalog.SeriesID]Newest{}
	if err := s.source(runs, "").addNewest(s.ctx, metric.Intervals{Always}, found); err != nil {
		return err
	}
	maps.DeleteFunc(found, func(id catalog.SeriesID, _ Newest) bool { return !active[id] })
	return s.writeFound(found)
}
