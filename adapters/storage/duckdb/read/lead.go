package read

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// findLeads finds the newest samples before the range where the query needs them, see memtable.Table.FindLeads.
func (s *Reader) findLeads(ctx context.Context, sources []source) error {
	for i := range sources {
		src := sources[i]
		err := src.shard.Memtable().FindLeads(ctx, src.view,
			func(past *memtable.View, ids []catalog.SeriesID, take func(catalog.SeriesID, []rawdata.Column)) error {
				// The view is newer than the source, and the file's content may be too.
				earlier := newSource(src.watched, src.query.Earlier(), past)
				part := samplesPart{others: earlier.appendSelections(nil, ids)}
				to := &leadReceiver{resultReceiver: resultReceiver{result: make(rawdata.Result, 1)}, take: take}
				return s.readGroup(ctx, []samplesPart{part}, to)
			})
		if err != nil {
			return fmt.Errorf("read shard %d before the range: %w", src.shard.ID(), err)
		}
	}
	return nil
}

// leadReceiver passes the series of one shard to take instead of retaining them. It cannot be forked.
type leadReceiver struct {
	resultReceiver
	take func(catalog.SeriesID, []rawdata.Column)
}

func (l *leadReceiver) defers(int) bool { return false }

func (l *leadReceiver) series(_ context.Context, _ int, _ *selection, id catalog.SeriesID, found rawdata.Series) error {
	l.take(id, found.Columns)
	return nil
}
