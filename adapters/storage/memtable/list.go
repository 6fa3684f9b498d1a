package memtable

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ListOf implements outbound.ShardReader for adapters. open returns a shard's table, or an error if it cannot be read.
// history is nil if the tables keep all samples.
func ListOf(ctx context.Context, shards []shard.ID, open func(
	shard.ID,
) (*Table, error), history History, l metric.Listing,
) ([]string, error) {
	if l.IsRanking() {
		return rankOf(ctx, shards, open, l)
	}
	items := newItems(l.ItemsMax())
	if l.Kind() == metric.ListSeries && !l.Metric().IsZero() {
		items.after = l.After()
	}
	for _, id := range shards {
		table, err := open(id)
		if err != nil {
			return nil, err
		}
		if err := table.list(ctx,
			lister{table: table, shard: id, history: history, listing: l, items: items}); err != nil {
			return nil, fmt.Errorf("list shard %d: %w", id, err)
		}
	}
	return items.sorted(), nil
}

const (
	// seriesPerLock and metricsPerLock bound what is checked under the lock at once, so that appends do not wait long.
	seriesPerLock  = 4096
	metricsPerLock = 1024
	// If more than 1/taggedDivisor of the series have the requested tags, all series are checked one by one.
	taggedDivisor = 16
)

// list adds the items of the evicted series and then those of the catalog, so that a series that returns meanwhile is
// seen. It starts over if series were evicted meanwhile. blank is an unused lister.
func (t *Table) list(ctx context.Context, blank lister) error {
	evictions := func() uint64 {
		t.mu.RLock()
		defer t.mu.RUnlock()
		return t.mu.evictions
	}
	for range evictedAttemptsMax {
		r, before := blank, evictions()
		err := r.addEvicted(ctx)
		if err == nil {
			err = r.list(ctx)
		}
		if err == nil {
			err = r.addUndecided(ctx)
		}
		if err != nil || evictions() == before {
			return err
		}
	}
	return errEvicting
}

// list adds the items of the catalog's series.
func (r *lister) list(ctx context.Context) error {
	t, l := r.table, r.listing
	switch {
	case l.Kind() == metric.ListMetrics && l.Matchers().IsZero():
		return r.addMetrics(ctx)
	case l.Metric().IsZero() && !l.Matchers().IsZero():
		if done, err := r.addTagged(ctx); done || err != nil {
			return err
		}
	case l.Metric().IsZero() && (l.Kind() == metric.ListTagKeys || l.Kind() == metric.ListTagValues):
		return r.addTags(ctx)
	}
	matching := catalog.NewMatchingTags(l.Matchers())
	var few []catalog.SeriesID // of metrics with few series, which are checked together
	list, all := t.liveMetrics(l.Metric())
	for _, s := range all {
		if ctx.Err() != nil {
			return fmt.Errorf("list series: %w", context.Cause(ctx))
		}
		name := list.Name(s.id)
		if !l.Covers(name) {
			continue
		}
		if len(s.series) <= fewSeries {
			var err error
			if few, err = matching.Append(ctx, few, list, s.series); err != nil {
				return fmt.Errorf("list series: %w", err)
			}
			if len(few) >= seriesPerLock {
				r.add(list, few)
				few = few[:0]
			}
			continue
		}
		if err := r.addMetric(ctx, name); err != nil {
			return err
		}
	}
	if len(few) > 0 {
		r.add(list, few)
	}
	return nil
}

// fewSeries is the largest number of series for which catalog.Index builds no index.
const fewSeries = 63

// lister collects the items of a listing from series with samples.
type lister struct {
	table     *Table
	shard     shard.ID
	history   History // or nil
	listing   metric.Listing
	items     *items
	visited   catalog.VisitedTags // for listings of tags
	tagKeys   []string            // unless nil, all that the evicted series can add
	undecided []catalog.SeriesID  // see isListedLocked
}

// addMetrics adds the names of metrics, whatever their series.
func (r *lister) addMetrics(ctx context.Context) error {
	l := r.listing
	list, all := r.table.liveMetrics(l.Metric())
	for part := range slices.Chunk(all, metricsPerLock) {
		if ctx.Err() != nil {
			return fmt.Errorf("list metrics: %w", context.Cause(ctx))
		}
		if l.Since() != 0 || l.Before() != 0 || l.Active() {
			part = r.liveIn(part)
		}
		for i := range part {
			if name := list.Name(part[i].id); l.Covers(name) {
				r.items.addDeduplicated(name.String())
			}
		}
	}
	return nil
}

// liveIn filters metrics in place to those that have samples in the listing's time range.
func (r *lister) liveIn(metrics []liveMetric) []liveMetric {
	t := r.table
	t.mu.RLock()
	defer t.mu.RUnlock()
	checked := 0
	return slices.DeleteFunc(metrics, func(m liveMetric) bool {
		undecided := len(r.undecided)
		for _, id := range slices.Backward(m.series) { // the newest series mostly have the newest samples
			if r.isListedLocked(id) {
				r.undecided = r.undecided[:undecided] // One series is enough to list its metric.
				return false
			}
			checked++
			if checked%seriesPerLock == 0 {
				t.mu.RUnlock()
				t.mu.RLock()
			}
		}
		return true
	})
}

// addTagged adds the series of any metric that have the tags that the listing requires. done is false if it requires
// none, or if so many series have them that a full scan is as cheap.
func (r *lister) addTagged(ctx context.Context) (done bool, err error) {
	t, l := r.table, r.listing
	t.mu.RLock()
	tags, known, all := t.mu.catalog.TagNumbers(l.Matchers())
	list, index := t.mu.catalog.Series(), t.tagIndexLocked()
	t.mu.RUnlock()
	if !known || len(tags) == 0 {
		return !known, nil
	}
	ids, ok := index.Select(list, tags, max(seriesPerLock, list.Stored()/taggedDivisor))
	if !ok {
		return false, nil
	}
	if !all {
		if ids, err = catalog.NewMatchingTags(l.Matchers()).Append(ctx, nil, list, ids); err != nil {
			return false, fmt.Errorf("list series: %w", err)
		}
	}
	covers := r.coverage(list)
	ids = slices.DeleteFunc(ids, func(id catalog.SeriesID) bool { return !covers(id) })
	for part := range slices.Chunk(ids, seriesPerLock) {
		if ctx.Err() != nil {
			return false, fmt.Errorf("list series: %w", context.Cause(ctx))
		}
		r.add(list, part)
	}
	return true, nil
}

// coverage returns a function that reports whether the listing covers the metric of a series of list.
func (r *lister) coverage(list catalog.List) func(catalog.SeriesID) bool {
	covered := map[catalog.MetricID]bool{}
	return func(id catalog.SeriesID) bool {
		m := list.MetricOf(id)
		is, checked := covered[m]
		if !checked {
			is = r.listing.Covers(list.Name(m))
			covered[m] = is
		}
		return is
	}
}

// addTags adds the tag keys or values of all metrics, from the tag index.
func (r *lister) addTags(ctx context.Context) error {
	t := r.table
	t.mu.RLock()
	list, index := t.mu.catalog.Series(), t.tagIndexLocked()
	t.mu.RUnlock()
	covers := r.coverage(list)
	counts := func(id catalog.SeriesID) bool {
		if !covers(id) {
			return false
		}
		t.mu.RLock()
		defer t.mu.RUnlock()
		return r.isListedLocked(id)
	}
	return index.List(ctx, list,
		catalog.TagListing{Key: r.listing.Key(), Wanted: r.items.needs, Counts: counts, Add: r.items.addDeduplicated})
}

// tagIndexLocked returns the tag index for the present list of series.
func (t *Table) tagIndexLocked() *catalog.TagIndex {
	t.tagged.Lock()
	defer t.tagged.Unlock()
	if t.tagged.index == nil {
		t.tagged.index = &catalog.TagIndex{}
	}
	return t.tagged.index
}

// addMetric adds the series of a high-cardinality metric.
func (r *lister) addMetric(ctx context.Context, name metric.Metric) error {
	t, l := r.table, r.listing
	var s selection
	var index *catalog.Index
	err := t.selectSeries(ctx, name, l.Matchers(), func(selected selection) {
		s = selected
		index = t.indexOfLocked(s)
	})
	if err != nil {
		return err
	}
	if l.Kind() == metric.ListTagValues && l.Matchers().IsZero() && index != nil {
		s.ids = r.listValues(index, s.ids)
	}
	for ids := range slices.Chunk(s.ids, seriesPerLock) {
		if ctx.Err() != nil {
			return fmt.Errorf("list series: %w", context.Cause(ctx))
		}
		if r.add(s.list, ids) && l.Kind() == metric.ListMetrics {
			break // One series is enough to list its metric.
		}
	}
	return nil
}

// add adds series, and reports whether one of them has samples.
func (r *lister) add(list catalog.List, ids []catalog.SeriesID) (some bool) {
	kind := r.listing.Kind()
	ofTags := kind == metric.ListTagKeys || kind == metric.ListTagValues
	if ofTags {
		ids = r.visited.Others(list, ids)
	}
	live := r.liveOf(ids)
	for i, id := range live {
		if kind == metric.ListMetrics && i > 0 && list.MetricOf(id) == list.MetricOf(live[i-1]) {
			continue
		}
		r.items.addOf(list, id, r.listing)
		if ofTags {
			r.visited.Visit(list, id)
		}
	}
	return len(live) > 0
}

// indexOfLocked returns the index of a selection's metric, or nil.
func (t *Table) indexOfLocked(s selection) *catalog.Index {
	if !s.known {
		return nil
	}
	return t.mu.catalog.Index(s.metric)
}

// listValues adds the values of a tag that the index has, which are sorted, and returns the series that it does not
// know.
func (r *lister) listValues(index *catalog.Index, ids []catalog.SeriesID) (rest []catalog.SeriesID) {
	t, l := r.table, r.listing
	values, rest := index.AppendValues(nil, l.Key(), ids, l.Limit()+1, func(id catalog.SeriesID) bool {
		t.mu.RLock()
		defer t.mu.RUnlock()
		return r.isListedLocked(id)
	})
	for _, value := range values {
		r.items.addDeduplicated(value)
	}
	if index.Wanted() {
		t.indexWanted.Store(true)
	}
	return rest
}

// liveMetric is a metric that has samples, with all its series.
type liveMetric struct {
	id     catalog.MetricID
	series []catalog.SeriesID
}

// liveMetrics returns the metrics that have samples: all metrics, or at most the given one.
func (t *Table) liveMetrics(only metric.Metric) (list catalog.List, all []liveMetric) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	list = t.mu.catalog.Series()
	if !only.IsZero() {
		if s := t.selectionOf(only); s.known && t.mu.catalog.Live(s.metric) > 0 {
			all = append(all, liveMetric{s.metric, s.ids})
		}
		return list, all
	}
	_, next := list.Next()
	all = make([]liveMetric, 0, next)
	t.mu.catalog.EachLive(func(id catalog.MetricID, series []catalog.SeriesID) {
		all = append(all, liveMetric{id, series})
	})
	return list, all
}

// liveOf returns those of ids that have samples in the listing's time.
func (r *lister) liveOf(ids []catalog.SeriesID) []catalog.SeriesID {
	t := r.table
	live := make([]catalog.SeriesID, 0, len(ids))
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, id := range ids {
		if r.isListedLocked(id) {
			live = append(live, id)
		}
	}
	return live
}

// items collects the first max distinct strings in alphabetical order.
type items struct {
	max   int
	least []string            // candidates, with duplicates
	seen  map[string]struct{} // candidates that many series have
	bound string              // if full: strings from here on are not needed
	full  bool
	after string // unless empty: nor are strings up to this one
	parts catalog.Parts
	key   []byte
}

func newItems(limit int) *items { return &items{max: limit, seen: map[string]struct{}{}} }

// addOf adds the strings that l requests from a series.
func (i *items) addOf(list catalog.List, id catalog.SeriesID, l metric.Listing) {
	switch l.Kind() {
	case metric.ListSeries:
		i.key = list.AppendKey(i.key[:0], id)
		if string(i.key) > i.after && (!i.full || string(i.key) < i.bound) { // Allocate only keys that may be needed.
			i.add(string(i.key))
		}
	case metric.ListMetrics:
		i.addDeduplicated(list.Name(list.MetricOf(id)).String())
	case metric.ListTagKeys:
		tags := list.Tags(id, &i.parts)
		for n := range tags.Len() {
			i.addDeduplicated(tags.At(n).Key)
		}
	case metric.ListTagValues:
		if value, ok := list.Tags(id, &i.parts).Get(l.Key()); ok {
			i.addDeduplicated(value)
		}
	case metric.RankMetrics, metric.RankTags, metric.RankTagValues: // see rankOf
	}
}

// addDeduplicated is add for strings that many series share.
func (i *items) addDeduplicated(text string) {
	if i.needs(text) {
		i.seen[text] = struct{}{}
		i.add(text)
	}
}

// needs reports whether addDeduplicated would keep a string.
func (i *items) needs(text string) bool {
	if (i.full && text >= i.bound) || (i.after != "" && text <= i.after) {
		return false // the common case with many strings; avoids the map
	}
	_, again := i.seen[text]
	return !again
}

func (i *items) add(text string) {
	if i.full && text >= i.bound {
		return
	}
	i.least = append(i.least, text)
	if len(i.least) >= 4*i.max+1024 {
		i.prune()
	}
}

// prune drops duplicates and strings beyond the limit.
func (i *items) prune() {
	clear(i.seen)
	slices.Sort(i.least)
	i.least = slices.Compact(i.least)
	if len(i.least) >= i.max {
		i.least = i.least[:i.max]
		i.bound, i.full = i.least[i.max-1], true
	}
}

// sorted returns the result.
func (i *items) sorted() []string {
	i.prune()
	return i.least
}
