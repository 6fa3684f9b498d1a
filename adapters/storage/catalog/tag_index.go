package catalog

import (
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TagIndex finds series by tags across all metrics, for queries without a metric name. Each query extends it with the
// series added since the last one, so it costs nothing until it is used and never waits for a background build. It is
// valid for one catalog until series are next removed. The zero value is ready for concurrent use.
//
// It consists of linked lists stored in arrays: the series with the same tag set, and the tag sets that contain a tag.
// It therefore takes 4 bytes per series and per tag of a set.
type TagIndex struct {
	mu     sync.Mutex
	of     *content    // the newest content seen by a query
	next   uint32      // the first series that is not in the index
	tags   []linkedTag // by number
	links  []uint32    // by offset in content.sets: at a set's start, its last series plus 1; at a tag, the previous set with it plus 1
	before []uint32    // by series: the previous series with the same tags, plus 1
}

// linkedTag is the head of a tag's list.
type linkedTag struct {
	last  uint32 // set, plus 1
	count uint32 // of sets
}

// TagNumbers returns the IDs of the tags that matchers require. known is false if one of the tags occurs in no series.
// all is true if the matchers have no other conditions.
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

// Select returns the series of list that have all the given tags, in ascending order. tags must not be empty. ok is
// false if more than most series match.
func (x *TagIndex) Select(list List, tags []uint32, most int) (ids []SeriesID, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.of == nil || x.of.series.Len() < list.Len() {
		x.of = list.content
		x.extend(x.of)
	}
	c := x.of
	if int64(slices.Max(tags)) >= int64(len(x.tags)) {
		return nil, true // only newer series have that tag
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
	x.tags, x.links, x.before = growTo(x.tags, c.tags.Len()), growTo(x.links, c.sets.Len()), growTo(x.before, c.series.Len())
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

// growTo returns all, extended to at least length items.
func growTo[T any](all []T, length int) []T {
	if length <= len(all) {
		return all
	}
	if length > cap(all) {
		all = append(make([]T, 0, length+length/8), all...)
	}
	return all[:length]
}
