package ingest

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Load stores samples that return from the archive in a shard whose boundary is at, and raises its Load by one. It is
// idempotent.
//
// The series were accepted once, so a limit does not reject them, but ends those that have only closed days.
func (r *Recorder) Load(ctx context.Context, id shard.ID, at archive.Boundary, columns outbound.Columns) error {
	if err := r.admitTo(ctx, admission{
		bytes:   sampleBytes * len(columns.Values),
		touches: func(shards []shard.ID) bool { return slices.Contains(shards, id) },
	}); err != nil {
		return err
	}
	columns.Limits = r.options.Limits
	err := r.proposeOutside(ctx, id, command.EncodeLoad(at, columns))
	if !errors.Is(err, command.SeriesLimit.Fault()) {
		return err
	}
	if limit := r.endingAtLimit().Limit; limit > 0 {
		if err := r.EndSeries(ctx, id, outbound.Ending{Before: at.Closed, Limit: limit}); err != nil {
			return err
		}
	}
	columns.Limits = outbound.SeriesLimits{Shard: math.MaxInt32}
	return r.proposeOutside(ctx, id, command.EncodeLoad(at, columns))
}
