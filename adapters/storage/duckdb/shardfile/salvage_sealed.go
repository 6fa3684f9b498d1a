package shardfile

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// SealedFiler gives a salvage the sealed files beside a head.
type SealedFiler interface {
	// WithSealed calls use while the file is attached as database, and returns false if it is missing or damaged.
	WithSealed(ctx context.Context, file *Sealed, use func(database string) error) (isIntact bool, err error)
	// ManifestCopy returns the runs in the copy of the manifest, and whether there is one.
	ManifestCopy() ([]Run, bool, error)
}

// repairManifest lists the sealed files that are intact, and the samples of the others as lost. If the manifest itself
// is lost, it takes its copy.
func (s *salvager) repairManifest(files SealedFiler) error {
	if s.format < FormatSealed {
		return nil
	}
	runs, err := loadSealedRuns(s.ctx, s.conn, s.database)
	if err != nil {
		return err
	}
	if s.lacks("manifest") {
		var found bool
		if runs, found, err = files.ManifestCopy(); err != nil || !found {
			return errors.Join(fmt.Errorf("the list of sealed files is damaged: %w", ErrContent), err)
		}
	}
	maps.DeleteFunc(s.runs, func(_ runKey, r *Run) bool { return r.File != nil })
	var intact []Run
	for _, f := range BySealedFile(runs) {
		isIntact, err := files.WithSealed(s.ctx, f.File, s.restoreKeys)
		if err != nil {
			return err
		}
		if isIntact {
			intact = append(intact, f.Runs...)
			continue
		}
		for _, r := range f.Runs {
			s.loss.Gaps = append(s.loss.Gaps,
				shard.Gap{From: metric.Timestamp(r.From), To: metric.Timestamp(r.To), Samples: r.Rows})
		}
	}
	s.sealedRuns = intact
	return writeManifest(s.ctx, s.conn, s.database, intact)
}

// restoreKeys adds the series of a sealed file that the damaged head has lost. That also brings back series that were
// removed, which have no samples. One of those gives way to a later series with its key.
func (s *salvager) restoreKeys(sealed string) error {
	if !s.lacks("series", "ended") {
		return nil
	}
	return s.exec(fmt.Sprintf("INSERT INTO %s.series SELECT * FROM %s.series WHERE id NOT IN (SELECT id FROM %s)",
		s.database, sealed, s.allSeries()))
}

// dropSuperseded removes the series whose key or metric name has a later ID, since they were removed before it was
// assigned. It then sorts the table, as opening a head expects.
func (s *salvager) dropSuperseded() error {
	if len(s.sealedRuns) == 0 || !s.lacks("series", "ended") {
		return nil
	}
	latest := map[string]int64{} // metric IDs by name
	var superseded []int64
	text := "SELECT metric_id, any_value(key) FROM " + s.allSeries() + " GROUP BY metric_id ORDER BY metric_id"
	err := s.conn.Query(s.ctx, text, nil, func(chunk engine.DataChunk) error {
		for row, id := range chunk.Int64s(0) {
			series, err := metric.ParseSeriesKey(chunk.StringAt(1, row))
			if err != nil {
				return err
			}
			if earlier, known := latest[series.Name().String()]; known {
				superseded = append(superseded, earlier)
			}
			latest[series.Name().String()] = id
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = s.exec("CREATE OR REPLACE TEMP TABLE kept AS SELECT * FROM "+s.database+".series "+
		"WHERE id IN (SELECT max(id) FROM "+s.allSeries()+" GROUP BY key) "+
		"AND metric_id NOT IN (SELECT unnest($1::BIGINT[]))", append(superseded, -1))
	if err != nil {
		return err
	}
	return s.conn.Exec(s.ctx, fmt.Sprintf(
		"DELETE FROM %[1]s.series; INSERT INTO %[1]s.series SELECT * FROM temp.kept ORDER BY id; DROP TABLE temp.kept",
		s.database))
}

// readSealed returns a reader of the intact sealed files.
func (s *salvager) readSealed(files SealedFiler) SealedStream {
	return func(ctx context.Context, file *Sealed, text string, args []any, use func(engine.DataChunk) error) error {
		_, err := files.WithSealed(ctx, file, func(string) error { return s.conn.Stream(ctx, text, args, use) })
		return err
	}
}

// Rebuild fills the new file to with a head for the sealed files whose own head cannot be read at all.
func Rebuild(
	ctx context.Context, c *engine.Conn, to, cluster string, id shard.ID, files SealedFiler,
) (shard.Loss, error) {
	if err := CreateTables(ctx, c, to, cluster, id, FormatSealed); err != nil {
		return shard.Loss{}, err
	}
	s := salvager{damaged: map[string]bool{}, loss: shard.Loss{HeadLost: true}}
	for _, t := range tables {
		s.damaged[t.name] = true
	}
	return s.repair(ctx, c, to, files)
}
