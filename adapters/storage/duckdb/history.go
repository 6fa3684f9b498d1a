package duckdb

import (
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// history implements memtable.History with the files of a store.
type history struct{ *Store }

// BegunBefore implements memtable.History.
func (h history) BegunBefore(ctx context.Context, id shard.ID, series []memtable.SeriesRef, before int64,
) (begun []catalog.SeriesID, err error) {
	running, end, err := h.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	r, err := h.usable(id)
	if err != nil {
		return nil, err
	}
	places := make([]shardfile.Place, len(series))
	for i, s := range series {
		places[i] = shardfile.PlaceOf(s.Metric, s.Series)
	}
	var found []shardfile.Place
	err = r.readUnchanged(func() (err error) {
		found, err = h.source(r, shardfile.Always, math.MaxInt64).BegunBefore(running, places, before)
		return err
	})
	for _, place := range found {
		begun = append(begun, shardfile.SeriesAt(place))
	}
	return begun, err
}
