package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// initialState is the log position of a shard that a Distributor fills: just after the first entry of every log.
var initialState = outbound.AppliedState{Index: 2, Term: 1}

// Distributor distributes the samples of shards over those of another placement. It is not safe for concurrent use.
type Distributor struct {
	options   duckdb.Options // of the target
	from      string         // the cluster that the samples come from
	scratch   string
	placement shard.Map
	target    *duckdb.Store
	parts     []outbound.Columns // by shard of the target
	ended     int                // series of the sources so far
	boundary  archive.Boundary   // the latest of the sources so far
}

// NewDistributor creates the shards of placement in a new data directory, as options say. The samples come from shards
// of the cluster from. scratch is for temporary files; it must not exist yet. Close the result.
func NewDistributor(
	ctx context.Context, options duckdb.Options, placement shard.Map, from, scratch string,
) (*Distributor, error) {
	target, err := duckdb.New(options) //nolint:contextcheck // DuckDB's instance outlives the call
	if err != nil {
		return nil, err
	}
	d := &Distributor{
		options: options, from: from, scratch: scratch, placement: placement, target: target,
		parts: make([]outbound.Columns, placement.Count()), boundary: archive.Unbounded(),
	}
	for _, id := range placement.All() {
		if _, err := target.Open(ctx, id); err != nil {
			return nil, errors.Join(err, target.Close())
		}
	}
	return d, nil
}

// Add adds the samples of a shard whose files are read from data, as in Place. Deleted and expired samples are
// omitted.
func (d *Distributor) Add(ctx context.Context, id shard.ID, sealed []shard.SealedFile, data io.Reader) (err error) {
	defer func() { err = errors.Join(err, lockedfs.RemoveAll(d.scratch)) }()
	if err := lockedfs.MkdirAll(d.scratch, 0o700); err != nil {
		return fmt.Errorf("make a temporary directory: %w", err)
	}
	if err := Place(d.scratch, id, sealed, data); err != nil {
		return err
	}
	options := d.options
	options.Directory, options.Cluster, options.CacheBytesMax = d.scratch, d.from, -1
	source, err := duckdb.New(options) //nolint:contextcheck // as in NewDistributor
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	if _, err := source.Open(ctx, id); err != nil {
		return err
	}
	d.ended += source.CountSeries(id).Ended
	boundary, _ := source.Boundary(id)
	d.boundary = d.boundary.With(boundary)
	return source.ReadShard(ctx, id, func(c outbound.Columns) error { return d.distribute(ctx, c) })
}

// distribute appends samples to the shards that their series belong to.
func (d *Distributor) distribute(ctx context.Context, c outbound.Columns) error {
	targets, places := make([]*outbound.Columns, len(c.Keys)), make([]uint32, len(c.Keys))
	for i, key := range c.Keys {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			return fmt.Errorf("read series %q: %w", key, err)
		}
		targets[i] = &d.parts[d.placement.Of(series)]
		places[i] = uint32(len(targets[i].Keys))
		targets[i].Keys = append(targets[i].Keys, key)
	}
	for i, series := range c.Series {
		part := targets[series]
		part.Series = append(part.Series, places[series])
		part.Timestamps, part.Values = append(part.Timestamps, c.Timestamps[i]), append(part.Values, c.Values[i])
	}
	for i := range d.parts {
		part := &d.parts[i]
		if len(part.Keys) == 0 {
			continue
		}
		if err := d.append(ctx, shard.ID(i), *part); err != nil {
			return err
		}
		part.Keys, part.Series, part.Timestamps, part.Values = part.Keys[:0], part.Series[:0], part.Timestamps[:0],
			part.Values[:0]
	}
	return nil
}

func (d *Distributor) append(ctx context.Context, id shard.ID, c outbound.Columns) error {
	c.Limits.Shard = math.MaxInt32 // These series have already been accepted.
	if err := d.target.Append(ctx, id, c); err != nil {
		return err
	}
	if d.target.NeedsCut(id) {
		return d.flush(ctx, id)
	}
	return nil
}

// endAfter is how old the newest sample of a series must be for it to end in the target.
const endAfter = 6 * time.Hour

// flush ends old series too if the sources had ended ones, which may be more than fit into memory.
func (d *Distributor) flush(ctx context.Context, id shard.ID) error {
	if _, err := d.target.EndSeries(ctx, id,
		outbound.EndingPolicy{After: endAfter, Limit: d.ended}.At(time.Now())); err != nil {
		return err
	}
	d.target.Cut(id, initialState)
	_, err := d.target.Flush(ctx, id)
	for err == nil && d.target.Upkeep().SealBacklogBytes > 0 && d.target.NeedsCompaction(id) { // The head stays small.
		_, err = d.target.Compact(ctx, id, false)
	}
	return err
}

// Finish makes the added samples durable, with the sources' boundary of the archive.
func (d *Distributor) Finish(ctx context.Context) error {
	for _, id := range d.placement.All() {
		if err := d.target.Bound(ctx, id, d.boundary); err != nil {
			return err
		}
		if err := d.flush(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the shards.
func (d *Distributor) Close() error { return d.target.Close() }
