package memtable

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// evictedKeys has the tag keys of a metric's evicted series. The first listing reads them from the index, and evictions
// add theirs. Whenever the series have changed, one is looked up for each key. Table.tagKeys guards the fields.
type evictedKeys struct {
	next, end  int64                       // the IDs whose rows were not read yet; end is exclusive
	candidates map[string]catalog.SeriesID // all those keys and perhaps more, each with a series that had it
	additions  int                         // counts evicted series
	exact      []string
	exactFor   catalog.Evicted
}

func (k *evictedKeys) add(key string, id catalog.SeriesID) {
	if _, known := k.candidates[key]; !known {
		k.candidates[strings.Clone(key)] = id
	}
}

func (t *Table) withTagKeys(use func()) {
	t.tagKeys.Lock()
	defer t.tagKeys.Unlock()
	use()
}

// addTagKeys adds the keys of series that are about to be evicted. The caller holds tagKeys.
func (t *Table) addTagKeys(removal *catalog.Removal) {
	list := t.mu.catalog.Series() // without the lock, as in Append
	maps.DeleteFunc(t.tagKeys.of, func(id catalog.MetricID, _ *evictedKeys) bool { return !list.HasMetric(id) })
	var parts catalog.Parts
	removal.Evicted(func(id catalog.SeriesID) {
		if k := t.tagKeys.of[list.MetricOf(id)]; k != nil {
			k.additions++
			tags := list.Tags(id, &parts)
			for i := range tags.Len() {
				k.add(tags.At(i).Key, id)
			}
		}
	})
}

// evictedTagKeys returns the tag keys of the series that e summarizes, which are those of state.metric.
func (t *Table) evictedTagKeys(ctx context.Context, state *evictedState, e catalog.Evicted) (keys []string, _ error) {
	var k *evictedKeys
	var then evictedKeys
	t.withTagKeys(func() {
		if t.tagKeys.of[state.metric] == nil {
			end := int64(t.Series().Len())
			t.tagKeys.of[state.metric] = &evictedKeys{end: end, candidates: map[string]catalog.SeriesID{}}
		}
		k = t.tagKeys.of[state.metric]
		then = *k
	})
	if then.exactFor == e {
		return then.exact, nil
	}
	const step = 1 << 20 // A listing that runs out of time keeps its progress.
	for filter := state.filter(); then.next < then.end; then.next += step {
		filter.IDFrom, filter.IDTo = catalog.SeriesID(then.next), catalog.SeriesID(then.next+step-1)
		if err := t.eachTagKey(ctx, filter, func(row catalog.Row, key string) bool {
			t.withTagKeys(func() { k.add(key, row.ID) })
			return true
		}); err != nil {
			return nil, err
		}
		t.withTagKeys(func() { k.next = max(k.next, then.next+step) })
	}
	t.withTagKeys(func() { then.candidates = maps.Clone(k.candidates) })
	for key, guess := range then.candidates {
		row, err := t.findTagKey(ctx, state, key, guess)
		if err != nil {
			return nil, err
		}
		t.withTagKeys(func() {
			if row != nil && state.has(row) {
				keys = append(keys, key)
				k.candidates[key] = row.ID
			} else if row == nil && k.additions == then.additions {
				delete(k.candidates, key)
			}
		})
	}
	t.withTagKeys(func() { k.exact, k.exactFor = keys, e })
	return keys, nil
}

// findTagKey returns a row with a tag key, if possible that of an evicted series, or nil. It tries guess first.
func (t *Table) findTagKey(
	ctx context.Context, state *evictedState, key string, guess catalog.SeriesID,
) (found *catalog.Row, err error) {
	one, all := state.filter(), state.filter()
	one.IDFrom, one.IDTo = guess, guess
	all.Contains = []string{startOfTag(key)}
	missing := func() bool { return found == nil || !state.has(found) }
	for filters := []EndedFilter{one, all}; len(filters) > 0 && missing() && err == nil; filters = filters[1:] {
		err = t.eachTagKey(ctx, filters[0], func(row catalog.Row, has string) bool {
			if has == key {
				found = new(row)
			}
			return missing()
		})
	}
	return found, err
}

// eachTagKey calls use with the tag keys of rows, evicted or not, until it returns false.
func (t *Table) eachTagKey(ctx context.Context, filter EndedFilter, use func(catalog.Row, string) bool) error {
	return t.scanMatching(ctx, nil, filter, metric.Matchers{}, func(row catalog.Row, tags []metric.Tag) error {
		if slices.ContainsFunc(tags, func(tag metric.Tag) bool { return !use(row, tag.Key) }) {
			return errEnough
		}
		return nil
	})
}
