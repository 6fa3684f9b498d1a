package catalog

import (
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TagIndex finds the series of all metrics that have some tags, for questions that name no metric. A question extends it by
// the series that are newer, so it costs nothing until one asks, and never waits for anything. It belongs to one catalogue
// up to the next removal of series. The zero value is ready to use, by several goroutines.
//
// It is linked lists in arrays: the series with equal tags, and the sets of tags with one tag. So it takes 4 bytes for each
// series, and for each tag of a set.
type TagIndex struct {
	mu     sync.Mutex
	of     *content    // the newest that a question had
	next   uint32      // the first series that is not in the index
	tags   []linkedTag // by number
	links  []uint32    // by place in content.sets: of a set's begin, the last series with it plus 1; of a tag, the set before with that tag plus 1
	before []uint32    // by series: the one before with equal tags plus 1
}

// linkedTag is the begin of a tag's list.
type linkedTag struct {
	last  uint32 // set, plus 1
	count uint32 // of sets
}

// TagNumbers returns the numbers of the tags that matchers ask for. known is false if no series has one of them, all if there
// are no other conditions.
func (c *Catalog) TagNumbers(matchers metric.Matchers) (numbers []uint32, known, all bool) {
	tags, all := matchers.AppendTags(nil)
	for _, tag := range tags {
		n, _, found := c.findTag(tag)
		if !found {
			return nil, false, all
		}
		numbers = append(numbers, n)
	}
	return numbers, true, all
}

// Select returns the series of list that have all of some tags, at least one, ascending. ok is false if they are more than
// most.
func (x *TagIndex) Select(list List, tags []uint32, most int) (ids []SeriesID, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.of == nil || x.of.series.Len() < list.Len() {
		x.of = list.content
		x.extend(x.of)
	}
	c := x.of
	if int64(slices.Max(tags)) >= int64(len(x.tags)) {
		return nil, true // of newer series
	}
	rarest := slices.MinFunc(tags, func(a, b uint32) int { return int(x.tags[a].count) - int(x.tags[b].count) })
	for at := x.tags[rarest].last; at > 0; {
		set := at - 1
		numbers := c.set(set)
		at = x.links[set+1+uint32(slices.Index(numbers, rarest))]
		if !c.hasTags(set, tags) {
			continue
		}
		for id := x.links[set]; id > 0; id = x.before[id-1] {
			if len(ids) == most {
				return nil, false
			}
			ids = append(ids, SeriesID(id-1))
		}
	}
	slices.Sort(ids)
	after, _ := slices.BinarySearch(ids, SeriesID(list.Len()))
	return ids[:after], true
}

// extend adds the series of c that are not in the index yet.
func (x *TagIndex) extend(c *content) {
	x.tags, x.links, x.before = lengthened(x.tags, c.tags.Len()), lengthened(x.links, c.sets.Len()), lengthened(x.before, c.series.Len())
	for ; int64(x.next) < int64(c.series.Len()); x.next++ {
		if !c.series.Has(x.next) {
			continue
		}
		set := c.series.At(x.next).set
		if x.links[set] == 0 {
			for i, tag := range c.set(set) {
				of := &x.tags[tag]
				x.links[set+1+uint32(i)] = of.last
				of.last, of.count = set+1, of.count+1
			}
		}
		x.before[x.next], x.links[set] = x.links[set], x.next+1
	}
}

// lengthened returns all with at least so many items.
func lengthened[T any](all []T, length int) []T {
	if length <= len(all) {
		return all
	}
	if length > cap(all) {
		all = append(make([]T, 0, length+length/8), all...)
	}
	return all[:length]
}
