package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// History gives access to the samples that have been flushed out of the memtables.
type History interface {
	// BegunBefore returns those of series, which are distinct, that have a stored sample before a time.
	// It sees all that was flushed before the call, and may count samples that were deleted or have expired.
	BegunBefore(ctx context.Context, id shard.ID, series []SeriesRef, before int64) (Begun, error)
}

// Begun has the series with a stored sample before some time. Each has a time before that one by which it had begun.
type Begun map[catalog.SeriesID]int64

// SeriesRef identifies the samples of a series in a file.
type SeriesRef struct {
	Metric catalog.MetricID
	Series catalog.SeriesID
}

// isListedLocked reports whether a series has samples in the listing's time range. If only the history can show that
// the series began early enough, it returns false and records the series for addUndecided.
func (r *lister) isListedLocked(id catalog.SeriesID) bool {
	t, before := r.table, int64(r.listing.Before())
	newest, _, ok := t.mu.catalog.Newest(id)
	if !ok || !r.listing.MatchesSince(metric.Timestamp(newest)) || r.listing.Active() && t.mu.catalog.IsEnded(id) {
		return false
	}
	if before == 0 || newest < before {
		return true
	}
	begun := func(g *Generation) bool {
		c := g.column(id)
		return c != nil && c.oldest < before
	}
	if begun(t.mu.active) || slices.ContainsFunc(t.mu.sealed, begun) {
		return true
	}
	cutoff := t.mu.catalog.Cutoff(t.mu.catalog.Series().MetricOf(id))
	isBegun, isKnown := t.beginnings.isBegunBefore(id, before, cutoff)
	if !isKnown {
		r.undecided = append(r.undecided, id)
	}
	return isBegun
}

// addUndecided adds the series recorded by isListedLocked that began before the end of the listing's range.
func (r *lister) addUndecided(ctx context.Context) error {
	if r.history == nil || len(r.undecided) == 0 {
		return nil
	}
	list := r.table.Series()
	covers := r.coverage(list)
	slices.Sort(r.undecided)
	var series []SeriesRef
	for _, id := range slices.Compact(r.undecided) {
		if list.Has(id) && covers(id) {
			series = append(series, SeriesRef{Metric: list.MetricOf(id), Series: id})
		}
	}
	begun, err := r.table.beginnings.lookUp(ctx, r.history, r.shard, series, int64(r.listing.Before()))
	if err != nil {
		return err
	}
	for id := range begun {
		r.items.addOf(list, id, r.listing)
	}
	return nil
}
