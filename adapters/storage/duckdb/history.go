package duckdb

import (
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// history implements memtable.History with the files of a store.
type history struct{ *Store }

// BegunBefore implements memtable.History.
func (h history) BegunBefore(ctx context.Context, id shard.ID, series []memtable.SeriesRef, before int64,
) (begun memtable.Begun, err error) {
	running, end, err := h.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	r, err := h.usable(id)
	if err != nil {
		return nil, err
	}
	err = r.head.ReadUnchanged(func() (err error) {
		begun, err = endedIndex{store: h.Store, replica: r}.BegunBefore(running, series, before)
		return err
	})
	return begun, err
}

// BegunBefore implements memtable.EndedIndex.
func (x endedIndex) BegunBefore(ctx context.Context, series []memtable.SeriesRef, before int64,
) (memtable.Begun, error) {
	places := make([]shardfile.Place, len(series))
	for i, s := range series {
		places[i] = shardfile.PlaceOf(s.Metric, s.Series)
	}
	return x.replica.source(shardfile.Always, math.MaxInt64).BegunBefore(ctx, places, before)
}
