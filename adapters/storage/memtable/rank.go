package memtable

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// rankOf computes a ranking from the catalogs of shards. Its memory does not grow with their number.
func rankOf(
	ctx context.Context, shards []shard.ID, open func(shard.ID) (*Table, error), l metric.Listing,
) ([]string, error) {
	var merged []string
	for _, id := range shards {
		table, err := open(id)
		if err != nil {
			return nil, err
		}
		ranked, err := table.rank(ctx, l)
		if err != nil {
			return nil, fmt.Errorf("rank shard %d: %w", id, err)
		}
		merged = l.Merge([][]string{merged, metric.FormatRanking(ranked, l.ItemsMax())})
	}
	return merged, nil
}

func (t *Table) rank(ctx context.Context, l metric.Listing) ([]metric.Ranked, error) {
	if l.Kind() == metric.RankTagValues {
		return t.rankValues(ctx, l)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if l.Kind() == metric.RankTags {
		return t.mu.catalog.RankTags(), nil
	}
	ranked := t.mu.catalog.RankMetrics()
	if only := l.Metric(); !only.IsZero() {
		ranked = slices.DeleteFunc(ranked, func(r metric.Ranked) bool { return r.Name != only.String() })
	}
	return ranked, nil
}

// rankValues counts the selected active series by their value of the listing's tag. To bound its memory, it
// drops the rarest values once there are too many to return, which makes the counts lower bounds.
func (t *Table) rankValues(ctx context.Context, l metric.Listing) ([]metric.Ranked, error) {
	counts := map[string]int{}
	list, all := t.liveMetrics(l.Metric())
	for _, m := range all {
		if name := list.Name(m.id); l.Covers(name) {
			if err := t.countValues(ctx, l, name, counts); err != nil {
				return nil, err
			}
		}
	}
	return rankedOf(counts), nil
}

// countValues adds the series of one metric to the counts of rankValues.
func (t *Table) countValues(ctx context.Context, l metric.Listing, name metric.Metric, counts map[string]int) error {
	var s selection
	if err := t.selectSeries(ctx, name, l.Matchers(), func(selected selection) { s = selected }); err != nil {
		return err
	}
	r := lister{table: t, listing: l}
	var parts catalog.Parts
	for ids := range slices.Chunk(s.ids, seriesPerLock) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for _, id := range r.liveOf(ids) {
			if value, ok := s.list.Tags(id, &parts).Get(l.Key()); ok {
				counts[value]++
			}
		}
		if len(counts) > 2*l.ItemsMax() {
			top := metric.FormatRanking(rankedOf(counts), l.ItemsMax())
			clear(counts)
			for _, text := range top {
				item := metric.ParseRanked(text)
				counts[item.Name] = item.Count
			}
		}
	}
	return nil
}

func rankedOf(counts map[string]int) []metric.Ranked {
	ranked := make([]metric.Ranked, 0, len(counts))
	for value, count := range counts {
		ranked = append(ranked, metric.Ranked{Name: value, Count: count})
	}
	return ranked
}
