package catalog

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// indexedMin is the minimum number of series for which an index is built. Fewer are matched one by one.
	indexedMin = 64
	// An index is rebuilt when more than staleMin series, and more than 1/staleDivisor of the indexed ones, have been
	// added or removed since it was built. Until then, added series are matched one by one. This bounds the amortized
	// cost per series.
	staleMin     = 1024
	staleDivisor = 8
	// If one matcher selects less than 1/selectiveDivisor of the series, the other matchers are applied to those one by
	// one.
	selectiveDivisor = 16
)

// Index finds a metric's series by their tags: it has the distinct values of each tag key, ascending, and the positions
// of the series with each value. Queries never wait for it: they use what Build has built, and match the other series
// one by one. It is safe for concurrent use.
type Index struct {
	builtIndex atomic.Pointer[builtIndex]
	wanted     atomic.Bool // a query found the index stale
	inserted   []SeriesID  // ascending; series that came back under old IDs, which builtIndex may lack
}

// with returns the index that replaces x when series come back under old IDs, ascending.
func (x *Index) with(ids []SeriesID) *Index {
	b, next := x.builtIndex.Load(), &Index{}
	next.wanted.Store(x.wanted.Load())
	if b != nil {
		next.builtIndex.Store(b)
		next.inserted = slices.DeleteFunc(Union(x.inserted, ids), b.has)
	}
	return next
}

// builtIndex is an immutable index over some of a metric's series.
type builtIndex struct {
	ids  []SeriesID // ascending; some may be removed since
	keys []keyIndex // ascending by key
}

// keyIndex is the inverted index of one tag key. postings[starts[i]:starts[i+1]] holds, in ascending order, the
// positions in the series list of the series with values[i]. Values are stored as tag IDs.
type keyIndex struct {
	key      string
	tags     StableList[metric.CheckedTag]
	values   []uint32 // sorted by string value
	starts   []uint32
	postings []uint32
}

// Select returns the ids that match, in ascending order. ids must be all series of the metric in list; series removed
// since may be missing. If ctx is canceled, Select returns its cause.
func (x *Index) Select(
	ctx context.Context, list List, ids []SeriesID, matchers metric.Matchers,
) (matched []SeriesID, err error) {
	rest := ids
	if len(ids) >= indexedMin {
		b := x.builtIndex.Load()
		if x.isStale(b, ids) {
			x.wanted.Store(true)
		}
		if b != nil {
			if matched, err = b.selectFrom(ctx, list, matchers); err != nil {
				return nil, err
			}
			rest = x.unindexed(b, ids)
		}
	}
	matched, err = list.AppendMatching(ctx, matched, rest, matchers)
	if len(x.inserted) > 0 {
		slices.Sort(matched)
	}
	return matched, err
}

// Candidates returns how many of ids, which must be all series of the metric, remain to be matched once the index has
// applied the most selective of the matchers that list values.
func (x *Index) Candidates(ids []SeriesID, matchers metric.Matchers) int {
	b := x.builtIndex.Load()
	if b == nil {
		return len(ids)
	}
	few, found := b.mostSelective(matchers.List())
	if !found {
		return len(ids)
	}
	return len(few) + len(x.unindexed(b, ids))
}

func (b *builtIndex) has(id SeriesID) bool {
	_, found := slices.BinarySearch(b.ids, id)
	return found
}

// unindexed returns the ids that b lacks, ascending.
func (x *Index) unindexed(b *builtIndex, ids []SeriesID) []SeriesID {
	after, _ := slices.BinarySearch(ids, b.ids[len(b.ids)-1]+1)
	var older []SeriesID
	for _, id := range x.inserted {
		if _, listed := slices.BinarySearch(ids[:after], id); listed && !b.has(id) {
			older = append(older, id)
		}
	}
	if older == nil {
		return ids[after:]
	}
	return append(older, ids[after:]...)
}

// isStale reports whether it is worth building a new index for ids. b is the current index and may be nil.
func (x *Index) isStale(b *builtIndex, ids []SeriesID) bool {
	if len(ids) < indexedMin {
		return false
	}
	if b == nil {
		return true
	}
	added := len(x.unindexed(b, ids))
	removed := len(b.ids) + added - len(ids)
	return max(added, removed) > max(staleMin, len(b.ids)/staleDivisor)
}

// Wanted reports whether a query found the index stale.
func (x *Index) Wanted() bool { return x.wanted.Load() }

// Build builds an index of ids, which are all series of the metric in list.
func (x *Index) Build(list List, ids []SeriesID) {
	x.wanted.Store(false)
	if x.isStale(x.builtIndex.Load(), ids) {
		x.builtIndex.Store(build(list, ids))
	}
}

// keyBuilder numbers the values of one key in the order of their appearance.
type keyBuilder struct {
	values   []uint32 // their tags
	counts   []uint32
	of       []uint32 // by entry: number of the value
	postings []uint32 // by entry: position of the series, ascending
}

// valueRef locates a tag: its builder, and the number of its value in that builder.
type valueRef struct {
	builder *keyBuilder
	value   uint32
}

func build(list List, ids []SeriesID) *builtIndex {
	content := list.content
	builders := map[string]*keyBuilder{}
	byTag := map[uint32]valueRef{} // so that each tag's strings are read once
	for place, id := range ids {
		for _, tag := range content.set(content.series.At(uint32(id)).set) {
			k, seen := byTag[tag]
			if !seen {
				key := content.tags.At(tag).Tag().Key
				k.builder = builders[key]
				if k.builder == nil {
					k.builder = &keyBuilder{}
					builders[key] = k.builder
				}
				k.value = uint32(len(k.builder.values))
				k.builder.values, k.builder.counts = append(k.builder.values, tag), append(k.builder.counts, 0)
				byTag[tag] = k
			}
			k.builder.counts[k.value]++
			k.builder.of, k.builder.postings = append(k.builder.of, k.value), append(k.builder.postings, uint32(place))
		}
	}
	b := &builtIndex{ids: ids}
	for key, k := range builders {
		b.keys = append(b.keys, k.finish(key, content.tags))
	}
	slices.SortFunc(b.keys, func(a, b keyIndex) int { return cmp.Compare(a.key, b.key) })
	return b
}

// finish returns the index, with sorted values.
func (k *keyBuilder) finish(key string, tags StableList[metric.CheckedTag]) keyIndex {
	order := make([]uint32, len(k.values))
	for i := range order {
		order[i] = uint32(i)
	}
	x := keyIndex{
		key: key, tags: tags,
		values: make([]uint32, len(order)), starts: make([]uint32, len(order)+1),
		postings: make([]uint32, len(k.postings)),
	}
	slices.SortFunc(order, func(a, b uint32) int {
		return cmp.Compare(x.tagValue(k.values[a]), x.tagValue(k.values[b]))
	})
	next := make([]uint32, len(order)) // by value number: next index in postings
	at := uint32(0)
	for i, n := range order {
		x.values[i], x.starts[i], next[n] = k.values[n], at, at
		at += k.counts[n]
	}
	x.starts[len(order)] = at
	for i, n := range k.of {
		x.postings[next[n]] = k.postings[i]
		next[n]++
	}
	return x
}

// tagValue returns the value of a tag.
func (x *keyIndex) tagValue(tag uint32) string { return x.tags.At(tag).Tag().Value }

// of returns the positions of the series with a value.
func (x *keyIndex) of(value string) []uint32 {
	i, ok := slices.BinarySearchFunc(x.values, value, func(tag uint32, value string) int {
		return cmp.Compare(x.tagValue(tag), value)
	})
	if !ok {
		return nil
	}
	return x.at(i)
}

// at returns the positions of the series with the i-th value.
func (x *keyIndex) at(i int) []uint32 { return x.postings[x.starts[i]:x.starts[i+1]] }

// noKey is the index of a key that no series has.
var noKey = &keyIndex{}

func (b *builtIndex) key(key string) *keyIndex {
	i, ok := slices.BinarySearchFunc(b.keys, key, func(x keyIndex, key string) int { return cmp.Compare(x.key, key) })
	if !ok {
		return noKey
	}
	return &b.keys[i]
}

// selectFrom returns the indexed series that list has and matchers select.
func (b *builtIndex) selectFrom(ctx context.Context, list List, matchers metric.Matchers) ([]SeriesID, error) {
	conditions := matchers.List()
	few, found := b.mostSelective(conditions)
	if found && len(few) <= len(b.ids)/selectiveDivisor {
		candidates := make([]SeriesID, 0, len(few))
		for _, place := range few {
			if list.Has(b.ids[place]) {
				candidates = append(candidates, b.ids[place])
			}
		}
		// candidates is read ahead of what is written
		return list.AppendMatching(ctx, candidates[:0], candidates, matchers)
	}
	chosen := newSet(len(b.ids), true)
	for i, c := range conditions {
		x := b.key(c.Key)
		switch c.Op {
		case metric.MatchAnyOf:
			some := newSet(len(b.ids), false)
			for _, value := range c.Values {
				some.add(x.of(value))
			}
			chosen.intersect(some)
		case metric.MatchNoneOf:
			for _, value := range c.Values {
				chosen.remove(x.of(value))
			}
		case metric.MatchPattern, metric.MatchNotPattern:
			some, err := x.matching(ctx, len(b.ids), matchers, i)
			if err != nil {
				return nil, err
			}
			chosen.intersect(some)
		}
	}
	return chosen.pick(list, b.ids), nil
}

// mostSelective returns the sorted positions that the most selective MatchAnyOf condition selects, and whether there is
// such a condition.
func (b *builtIndex) mostSelective(conditions []metric.Matcher) (places []uint32, found bool) {
	least := 0
	var best metric.Matcher
	for _, c := range conditions {
		if c.Op != metric.MatchAnyOf {
			continue
		}
		n := 0
		for _, value := range c.Values {
			n += len(b.key(c.Key).of(value))
		}
		if !found || n < least {
			best, least, found = c, n, true
		}
	}
	if len(best.Values) == 1 {
		return b.key(best.Key).of(best.Values[0]), true
	}
	for _, value := range best.Values {
		places = append(places, b.key(best.Key).of(value)...)
	}
	slices.Sort(places)
	return places, found
}

// matching returns the positions that the i-th of matchers, a pattern, selects. It tries each value once.
func (x *keyIndex) matching(ctx context.Context, covers int, matchers metric.Matchers, i int) (bitset, error) {
	unset := matchers.MatchValue(i, "", false)
	s := newSet(covers, unset)
	for n, tag := range x.values {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		workload.Yield(workload.PerMatch)
		switch matches := matchers.MatchValue(i, x.tagValue(tag), true); {
		case matches && !unset:
			s.add(x.at(n))
		case !matches && unset:
			s.remove(x.at(n))
		}
	}
	return s, nil
}

// AppendValues appends the first most indexed values of a tag key that occur in live series, in ascending order, and
// returns the series that the index does not cover. ids must be all series of the metric. live is called for some of
// the series of each value.
func (x *Index) AppendValues(
	values []string, key string, ids []SeriesID, most int, live func(SeriesID) bool,
) (found []string, rest []SeriesID) {
	b := x.builtIndex.Load()
	if x.isStale(b, ids) {
		x.wanted.Store(true)
	}
	if b == nil {
		return values, ids
	}
	k := b.key(key)
	for i := 0; i < len(k.values) && most > 0; i++ {
		if slices.ContainsFunc(k.at(i), func(place uint32) bool { return live(b.ids[place]) }) {
			values = append(values, k.tagValue(k.values[i]))
			most--
		}
	}
	return values, x.unindexed(b, ids)
}
