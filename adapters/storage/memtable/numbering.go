package memtable

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Numbering implements the part of outbound.ShardWriter for the series of shards, which all storages keep in memtables.
// It returns the table of an open shard.
type Numbering func(id shard.ID) (*Table, error)

// SeriesEpoch implements outbound.ShardWriter.
func (open Numbering) SeriesEpoch(id shard.ID) uint32 {
	t, err := open(id)
	if err != nil {
		return 0
	}
	return t.Epoch()
}

// SeriesNumbered implements outbound.ShardWriter.
func (open Numbering) SeriesNumbered(id shard.ID) uint32 {
	t, err := open(id)
	if err != nil {
		return 0
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return uint32(t.mu.catalog.Len())
}

// NumberSeries implements outbound.ShardWriter.
func (open Numbering) NumberSeries(id shard.ID, keys []string, numbers []uint32) uint32 {
	t, err := open(id)
	if err != nil {
		clear(numbers)
		return 0
	}
	return t.Number(keys, numbers)
}

// RemoveEmptySeries implements outbound.ShardWriter.
func (open Numbering) RemoveEmptySeries(_ context.Context, id shard.ID) (int, error) {
	t, err := open(id)
	if err != nil {
		return 0, err
	}
	return t.RemoveEmpty(), nil
}

// EndSeries implements outbound.ShardWriter.
func (open Numbering) EndSeries(_ context.Context, id shard.ID, e outbound.Ending) (int, error) {
	t, err := open(id)
	if err != nil {
		return 0, err
	}
	return t.End(e), nil
}

// CountIdle implements outbound.ShardWriter.
func (open Numbering) CountIdle(id shard.ID, before metric.Timestamp) int {
	t, err := open(id)
	if err != nil {
		return 0
	}
	return t.CountIdle(before)
}

// NewestSince implements outbound.ShardWriter.
func (open Numbering) NewestSince(ctx context.Context, id shard.ID, columns outbound.Columns, from metric.Timestamp,
) ([]outbound.SeriesSample, error) {
	t, err := open(id)
	if err != nil {
		return nil, err
	}
	return t.NewestSince(ctx, columns, from)
}

// CountSeries implements outbound.ShardWriter.
func (open Numbering) CountSeries(id shard.ID) outbound.SeriesCount {
	t, err := open(id)
	if err != nil {
		return outbound.SeriesCount{}
	}
	return t.CountSeries()
}

// LargestMetric implements outbound.ShardWriter.
func (open Numbering) LargestMetric(id shard.ID) (name metric.Metric, series int) {
	t, err := open(id)
	if err != nil {
		return metric.Metric{}, 0
	}
	return t.LargestMetric()
}

// MetricsAfter implements outbound.ShardWriter.
func (open Numbering) MetricsAfter(id shard.ID, at metric.Timestamp) []metric.Metric {
	t, err := open(id)
	if err != nil {
		return nil
	}
	return t.MetricsAfter(at)
}
