package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

const (
	// batchMetricsMax bounds the metrics of one read.
	batchMetricsMax = 256
	// readMax bounds one read.
	readMax = 2 * time.Minute
)

// Binder sets the boundary of a shard.
type Binder interface {
	// Bound returns once the boundary is durable on a quorum and applied. Repeating it is harmless.
	Bound(ctx context.Context, id shard.ID, b archive.Boundary) error
}

// ShardSource implements Shards. It holds two pages of samples, one of names and one of keys at most.
type ShardSource struct {
	Placement shard.Map
	Querier   outbound.Reader // of the shards alone
	Binder    Binder
	Page      cursor.Size // zero: cursor.Full
}

// Bound implements Shards.
func (s ShardSource) Bound(ctx context.Context, b archive.Boundary) error {
	for _, id := range s.Placement.All() {
		if err := s.Binder.Bound(ctx, id, b); err != nil {
			return fmt.Errorf("move the archive's boundary in shard %v: %w", id, err)
		}
	}
	return nil
}

// First implements Shards. It tries the first day, and then bisects.
func (s ShardSource) First(ctx context.Context, first, end archive.Day) (archive.Day, error) {
	if first >= end {
		return end, nil
	}
	if found, err := s.has(ctx, first, first+1); err != nil || found {
		return first, err
	}
	if found, err := s.has(ctx, first, end); err != nil || !found {
		return end, err
	}
	for end-first > 1 {
		middle := first + (end-first)/2
		found, err := s.has(ctx, first, middle)
		switch {
		case err != nil:
			return 0, err
		case found:
			end = middle
		default:
			first = middle
		}
	}
	return first, nil
}

// has reports whether there is a sample of any kind from first until before end.
func (s ShardSource) has(ctx context.Context, first, end archive.Day) (bool, error) {
	s.Page = cursor.Small
	_, err := s.newReader(first, end, rawdata.AnyOrder).Next(ctx)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return err == nil, err
}

// Read implements Shards.
func (s ShardSource) Read(day archive.Day) outbound.SeriesSource {
	return s.newReader(day, day+1, rawdata.BySeries)
}

// shardReader reads the shards that each read needs, within readMax.
type shardReader ShardSource

// Read implements outbound.Reader.
func (s shardReader) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	target.Shards = reads.Shards(op, s.Placement)
	result, err := s.Querier.Read(ctx, target, op)
	progress.Advance(ctx)
	if name := op.Extents()[0].Metric; err != nil && !name.IsZero() {
		f := outbound.FaultOf(err)
		return nil, f.WithKindAndMessage(f.Kind(),
			fmt.Sprintf("cannot read the metric %s from the shards: %s", name, f.Message()))
	}
	return result, err
}
