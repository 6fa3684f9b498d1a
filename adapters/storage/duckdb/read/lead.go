package read

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalogue"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/rawdata"
)

// findLeads finds the newest samples before the range where the query needs them, see memtable.Table.FindLeads.
func (s *Reader) findLeads(ctx context.Context, sources []source) error {
	for i := range sources {
		src := sources[i]
		err := src.shard.Memtable().FindLeads(ctx, src.view, func(past *memtable.View, ids []catalogue.SeriesID, take func(catalogue.SeriesID, []rawdata.Column)) error {
			// The view is newer than the source, and so may be what is in the file.
			earlier := newSource(src.watched, src.query.Earlier(), past)
			c := s.newSampleCollector(true, func(_ *selection, id catalogue.SeriesID, columns []rawdata.Column) error {
				take(id, columns)
				return nil
			})
			defer c.close()
			return c.add(ctx, []selection{{source: earlier, ids: ids, spans: earlier.storedSpans()}}, nil)
		})
		if err != nil {
			return fmt.Errorf("read shard %d before the range: %w", src.shard.ID(), err)
		}
	}
	return nil
}
