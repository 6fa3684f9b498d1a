package read

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// collector adds the samples of shards to the result of one attempt. Recent samples come from memory (memtable.View).
// Stored samples come from the first of these sources that has them and suits the query:
//
//   - the newest chunks, which are in memory, if the query needs few (chunks.go);
//   - cached hours or samples, which a few statements fill (cached.go, few.go);
//   - rollups or samples in the files, folded as they are read (fold.go);
//   - if order matters, samples in the files, series by series (uncached.go).
type collector struct {
	reader  *Reader
	query   aggregate.Query
	builder *aggregate.Builder
}

// collect adds the samples of sources, in memory and in their files.
func (r *collector) collect(ctx context.Context, sources []source) error {
	if err := r.reader.findLeads(ctx, sources); err != nil {
		return err
	}
	together := make([]selection, 0, len(sources))
	var apart []selection
	for i := range sources {
		src := &sources[i]
		if r.query.OnlyNewest() {
			if err := src.view.AddLeads(r.builder); err != nil {
				return err
			}
			continue
		}
		plain, single := src.selections()
		if merged := seriesOf(single); len(merged) < len(src.view.Selected()) || len(merged) == 0 {
			if err := src.view.AddExcept(ctx, r.builder, merged); err != nil {
				return fmt.Errorf("read shard %d: %w", src.shard.ID(), err)
			}
		} else if _, known := src.view.Metric(); known {
			r.builder.MarkKnown()
		}
		together, apart = append(together, plain...), append(apart, single...)
	}
	if err := r.addSums(ctx, together); err != nil {
		return err
	}
	return r.addSamples(ctx, apart, true)
}

// addSums adds stored samples whose order does not matter: rollups for whole buckets, samples for the rest.
func (r *collector) addSums(ctx context.Context, selections []selection) error {
	if done, err := r.foldFewRecent(ctx, selections); done || err != nil {
		return err
	}
	if r.query.Detail() != 0 || !r.query.Where().IsZero() {
		return r.addSamples(ctx, selections, false)
	}
	t, width := chooseRollup(r.query, selections)
	if width == 0 {
		return r.addSamples(ctx, selections, false)
	}
	if t == minutesTable {
		if done, err := r.addCached(ctx, selections); done || err != nil {
			return err
		}
	}
	whole := make([]selection, 0, len(selections))
	var rest []selection
	for _, p := range selections {
		inner, edges := p, p
		inner.spans, edges.spans = p.extent.Cut(p.spans, width)
		if len(inner.spans) > 0 {
			whole = append(whole, inner)
		}
		if len(edges.spans) > 0 {
			rest = append(rest, edges)
		}
	}
	if err := r.addRollups(ctx, t, whole); err != nil {
		return err
	}
	return r.addSamples(ctx, rest, false)
}

// addCached adds the samples of selections from the cache, which is several times cheaper than SQL over minute rollups.
// If the cache does not keep them it adds nothing, and done is false.
func (r *collector) addCached(ctx context.Context, selections []selection) (done bool, err error) {
	blocks, err := r.reader.samples(ctx, selections)
	if blocks == nil || err != nil {
		return false, err
	}
	return true, r.scan(ctx, decoded{selections: selections, samples: blocks}, false)
}

// chooseRollup returns the rollup table whose buckets fit the query's windows, and their width; 0 if there is none.
func chooseRollup(q aggregate.Query, selections []selection) (t table, width int64) {
	switch {
	case bucketsFitWindows(q.Window(), shardfile.HourMicros, selections):
		return hoursTable, shardfile.HourMicros
	case !bucketsFitWindows(q.Window(), shardfile.MinuteMicros, selections):
		return table{}, 0
	}
	for _, p := range selections {
		for _, s := range p.spans {
			if !p.extent.HasMinutes(s) {
				return table{}, 0
			}
		}
	}
	return minutesTable, shardfile.MinuteMicros
}

// bucketsFitWindows reports whether each rollup bucket that selections need lies within one window.
func bucketsFitWindows(w aggregate.Window, width int64, selections []selection) bool {
	for _, p := range selections {
		for _, s := range p.spans {
			inside := s.Intersect(p.extent.All)
			if !inside.IsEmpty() && !w.IsAligned(width, inside.First(), inside.Last()) {
				return false
			}
		}
	}
	return true
}

// addRollups adds the buckets in the selections' spans.
func (r *collector) addRollups(ctx context.Context, t table, selections []selection) error {
	if len(selections) == 0 {
		return nil
	}
	if t == hoursTable {
		blocks, err := r.reader.hours(ctx, selections)
		if err != nil {
			return err
		}
		if blocks != nil {
			return r.scanHours(ctx, selections, blocks)
		}
	}
	return r.fold(ctx, t, selections)
}

// addSamples adds stored samples. With overlay it merges them with those in memory, in order.
func (r *collector) addSamples(ctx context.Context, selections []selection, overlay bool) error {
	if len(selections) == 0 {
		return nil
	}
	blocks, err := r.reader.samples(ctx, selections)
	if err != nil {
		return err
	}
	switch {
	case blocks != nil:
		var hours [][]*cache.Block[cache.Hours]
		if !overlay && canUseBuckets(r.query) && haveHours(selections) && !areFewRecent(selections) {
			if hours, err = r.reader.hours(ctx, selections); err != nil {
				return err
			}
		}
		return r.scan(ctx, decoded{selections: selections, samples: blocks, hours: hours}, overlay)
	case overlay || r.query.Ordered():
		return r.scanUncached(ctx, selections, overlay)
	}
	return r.fold(ctx, samplesTable, selections)
}

// canUseBuckets reports whether an hour's partial may replace its samples; see aggregate.Fold.AddBucket.
func canUseBuckets(q aggregate.Query) bool {
	return q.Window().IsAligned(shardfile.HourMicros, q.Range().From(), q.Range().To()) &&
		q.Detail()&^aggregate.DetailNarrow == 0 &&
		(q.Detail() != 0 || !q.Where().IsZero())
}

// haveHours reports whether all stored samples of selections are rolled up by hour.
func haveHours(selections []selection) bool {
	return !slices.ContainsFunc(selections, func(p selection) bool { return !p.extent.HasHours(p.spans) })
}

// scanHours adds cached hours. blocks has those of each selection's windows.
func (r *collector) scanHours(ctx context.Context, selections []selection, blocks [][]*cache.Block[cache.Hours]) error {
	for i := range selections {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := r.scanSelectionHours(&selections[i], blocks[i]); err != nil {
			return err
		}
	}
	return nil
}

func (r *collector) scanSelectionHours(p *selection, blocks []*cache.Block[cache.Hours]) error {
	var fold *aggregate.Fold
	var parts catalog.Parts
	grouped, of := len(r.query.GroupBy()) > 0, cursors(blocks)
	for _, id := range p.ids {
		if grouped {
			fold = nil
		}
		for w := range of {
			hours, _ := of[w].Find(id)
			if hours == nil || len(*hours) == 0 {
				continue
			}
			if fold == nil {
				var err error
				if fold, err = p.view.Fold(r.builder, id, &parts); err != nil {
					return err
				}
			}
			for _, s := range p.spans {
				for _, h := range hours.Between(s.From, s.To) {
					if _, err := fold.AddBucket(metric.Timestamp(h.Start), h.Partial); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}
