package catalog

import (
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TagIndex finds series by tags across all metrics, for queries without a metric name. Each query extends it with the
// series added since the last one, so it costs nothing until it is used and never waits for a background build. It is
// valid for one catalog until series are next removed, evicted or loaded. The zero value is ready for concurrent use.
//
// It consists of linked lists stored in arrays: the series with the same tag set, and the tag sets that contain a tag.
// It therefore takes 8 bytes per series and 4 per tag of a set.
type TagIndex struct {
	mu   sync.RWMutex
	of   *content            // the newest content seen by a query
	next uint32              // the first series that is not in the index
	keys map[string][]uint32 // the tags with each key
	tags sparseArray[linkedTag]
	// by offset in content.sets: at a set's start, its last place in series plus 1; at a tag, the previous set with it
	// plus 1
	links  sparseArray[uint32]
	series []linkedSeries
}

// linkedSeries is an item of a set's list.
type linkedSeries struct {
	id     SeriesID
	before uint32 // place of the previous series with the same tags, plus 1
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
	x.lockFor(list)
	defer x.mu.RUnlock()
	rarest := slices.MinFunc(tags, func(a, b uint32) int { return int(x.tags.get(a).count) - int(x.tags.get(b).count) })
	for set := range x.setsWith(rarest) {
		if !x.of.hasTags(set, tags) {
			continue
		}
		for at := x.links.get(set); at > 0; at = x.series[at-1].before {
			if len(ids) == most {
				return nil, false
			}
			ids = append(ids, x.series[at-1].id)
		}
	}
	slices.Sort(ids)
	after, _ := slices.BinarySearch(ids, SeriesID(list.Len()))
	return ids[:after], true
}

// TagListing says which tags TagIndex.List looks for.
type TagListing struct {
	// Key selects the tags whose values are listed. If it is empty, the keys of all tags are listed.
	Key string
	// Wanted reports whether a key or value is still needed.
	Wanted func(text string) bool
	// Counts reports whether the tags of a series are listed. It is called at most once for each series that fails it.
	Counts func(id SeriesID) bool
	// Add receives each wanted key or value that a counting series has.
	Add func(text string)
}

// List lists tag keys or values of the series of list. It stops at the first series that counts for each, and tries the
// newest first, so the cost is mostly proportional to the result. If ctx is canceled, it returns the cause.
func (x *TagIndex) List(ctx context.Context, list List, l TagListing) error {
	x.lockFor(list)
	defer x.mu.RUnlock()
	var failed sparseArray[uint64] // a bit for each set of which no series counts
	occurs := func(tag uint32) bool {
		for set := range x.setsWith(tag) {
			if failed.get(set/64)&(1<<(set%64)) != 0 {
				continue
			}
			for at := x.links.get(set); at > 0; at = x.series[at-1].before {
				if id := x.series[at-1].id; list.Has(id) && l.Counts(id) {
					return true
				}
			}
			*failed.at(set / 64) |= 1 << (set % 64)
		}
		return false
	}
	for key, tags := range x.keys {
		if l.Key != key && (l.Key != "" || !l.Wanted(key)) {
			continue
		}
		for _, tag := range slices.Backward(tags) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if l.Key == "" {
				if occurs(tag) {
					l.Add(key)
					break
				}
			} else if value := x.of.tags.At(tag).Tag().Value; l.Wanted(value) && occurs(tag) {
				l.Add(value)
			}
		}
	}
	return nil
}

// setsWith yields the sets that contain a tag, newest first.
func (x *TagIndex) setsWith(tag uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for at := x.tags.get(tag).last; at > 0 && yield(at-1); {
			at = x.links.get(at + uint32(slices.Index(x.of.set(at-1), tag)))
		}
	}
}

// lockFor takes the read lock of an index that has all series of list.
func (x *TagIndex) lockFor(list List) {
	x.mu.RLock()
	if int64(x.next) >= int64(list.Len()) {
		return
	}
	x.mu.RUnlock()
	x.mu.Lock()
	if int64(x.next) < int64(list.Len()) {
		x.extend(list.content)
	}
	x.mu.Unlock()
	x.mu.RLock()
}

// extend adds the series of c that are not in the index yet.
func (x *TagIndex) extend(c *content) {
	if x.of == nil {
		x.keys, x.series = map[string][]uint32{}, make([]linkedSeries, 0, c.stored+c.stored/8)
	}
	x.of = c
	c.series.eachFrom(x.next, func(id uint32, e *entry) {
		last := x.links.at(e.set)
		if *last == 0 {
			x.linkSet(e.set)
		}
		x.series = append(x.series, linkedSeries{id: SeriesID(id), before: *last})
		*last = uint32(len(x.series))
	})
	x.next = uint32(c.series.Len())
}

// linkSet adds a new set to the lists of its tags.
func (x *TagIndex) linkSet(set uint32) {
	for i, tag := range x.of.set(set) {
		of := x.tags.at(tag)
		if of.count == 0 {
			key := x.of.tags.At(tag).Tag().Key
			x.keys[key] = append(x.keys[key], tag)
		}
		*x.links.at(set + 1 + uint32(i)) = of.last
		of.last, of.count = set+1, of.count+1
	}
}

// sparseArray is an array of zero values that allocates only the pages that are written. IDs grow without bound, while
// most of the older ones are out of use.
type sparseArray[T any] struct{ pages []*[pageLen]T }

func (a *sparseArray[T]) get(i uint32) (item T) {
	if n := int(i / pageLen); n < len(a.pages) && a.pages[n] != nil {
		return a.pages[n][i%pageLen]
	}
	return item
}

// at returns the address of an item, which never changes.
func (a *sparseArray[T]) at(i uint32) *T {
	n := int(i / pageLen)
	if n >= len(a.pages) {
		a.pages = append(a.pages, make([]*[pageLen]T, n+1-len(a.pages))...)
	}
	if a.pages[n] == nil {
		a.pages[n] = new([pageLen]T)
	}
	return &a.pages[n][i%pageLen]
}
