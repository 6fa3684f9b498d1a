package shardfile

import (
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func isBadBlock(err error) bool {
	e, ok := errors.AsType[*engine.Error](err)
	return ok && e.IsCorruption()
}

// salvageFormat is CheckIdentity, but does without the cluster's id if that is in a bad block. The numbers of the table
// are constants, which DuckDB keeps in its metadata.
func salvageFormat(ctx context.Context, c *engine.Conn, database, cluster string, id shard.ID) (Format, error) {
	format, damage := CheckIdentity(ctx, c, database, cluster, id)
	if !isBadBlock(damage) {
		return format, damage
	}
	err := c.Query(ctx, "SELECT format FROM "+database+".meta WHERE shard = $1", []any{int64(id)},
		func(chunk engine.DataChunk) error {
			format = Format(chunk.Int64s(0)[0])
			damage = format.checkKnown(id)
			return nil
		})
	return format, errors.Join(damage, err)
}

// allSeries selects the ID, metric and key of the active and the ended series.
func (s *salvager) allSeries() string {
	all := "SELECT id, metric_id, key FROM " + s.database + ".series"
	if s.format >= FormatEnded {
		all += " UNION ALL SELECT series_id, metric_id, key FROM " + s.database + ".ended"
	}
	return "(" + all + ")"
}

// repairMetrics takes lost metric names from the keys of their series.
func (s *salvager) repairMetrics() error {
	var ids []int64
	var names []string
	err := s.conn.Query(s.ctx, "SELECT metric_id, any_value(key) FROM "+s.allSeries()+
		" WHERE metric_id NOT IN (SELECT id FROM "+s.database+".metrics) GROUP BY metric_id", nil,
		func(chunk engine.DataChunk) error {
			for row, id := range chunk.Int64s(0) {
				series, err := metric.ParseSeriesKey(chunk.StringAt(1, row))
				if err != nil {
					return err
				}
				ids, names = append(ids, id), append(names, series.Name().String())
			}
			return nil
		})
	if err != nil {
		return err
	}
	return appendRows(s.ctx, s.conn, s.database, "metrics", len(ids), func(b engine.Batch, first, rows int) {
		copy(b.Int64s(0), ids[first:first+rows])
		for row, name := range names[first : first+rows] {
			b.SetString(1, row, name)
		}
	})
}

// repairState copies the state record. If that, series or pages are lost, it derives one that no log continues.
func (s *salvager) repairState() error {
	var state State
	var err error
	if !s.loss.HeadLost {
		state, err = ReadState(s.ctx, s.conn, s.from)
	}
	if s.loss.HeadLost || isBadBlock(err) {
		s.damaged["state"] = true
		state.Index, state.Term = 1, 1 // as of a new shard, so that any other replica is preferred
	} else if err != nil {
		return err
	}
	s.loss.LogUnusable = s.lacks("state", "series", "ended", "pages", "page_rows")
	if !s.loss.LogUnusable {
		return writeState(s.ctx, s.conn, s.database, state)
	}
	state.Machine = nil
	text := fmt.Sprintf("SELECT (SELECT coalesce(max(id), 0) + 1 FROM %[2]s), "+
		"(SELECT coalesce(max(id), 0) + 1 FROM %[1]s.metrics), "+
		"(SELECT coalesce(max(gen), 0) FROM (SELECT gen FROM %[1]s.runs UNION ALL SELECT gen FROM %[1]s.newest))",
		s.database, s.allSeries())
	err = s.conn.Query(s.ctx, text, nil, func(chunk engine.DataChunk) error {
		state.NextSeries = max(state.NextSeries, uint64(chunk.Int64s(0)[0]))
		state.NextMetric = max(state.NextMetric, uint64(chunk.Int64s(1)[0]))
		state.Generation = max(state.Generation, uint64(chunk.Int64s(2)[0]))
		return nil
	})
	for _, r := range s.sealedRuns { // Their rows must not appear in new series.
		state.NextSeries = max(state.NextSeries, uint64(r.File.SeriesIn.To+1))
		state.NextMetric = max(state.NextMetric, uint64(r.File.Metrics.Hull().To+1))
		state.Generation = max(state.Generation, uint64(r.Gen))
	}
	if err == nil && hasTable(s.format, "pages") {
		err = s.conn.Exec(s.ctx, fmt.Sprintf("DELETE FROM %[1]s.pages; DELETE FROM %[1]s.page_rows", s.database))
	}
	if err != nil {
		return err
	}
	return writeState(s.ctx, s.conn, s.database, state)
}
