package scrape

import (
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/storage"
)

// spareMax is how many series and families a cache may hold beyond twice those of the last complete response.
const spareMax = 1000

// A cache is compacted once more than 1/addedDivisor of its series are new.
const addedDivisor = 8

// cache maps the series strings in a target's responses to their labels and storage references. It is not safe for
// concurrent use.
type cache struct {
	round    uint64 // of the current scrape
	series   map[string]*cacheEntry
	families map[string]*family
	first    *cacheEntry // first series of the current round
	previous *cacheEntry // first series of the previous round
	last     *cacheEntry // the series before the current one
	added    int         // series added since the last compaction
	seen     int         // series of the current round
	lastSize int         // series and families of the last stored response
	// shape is the hash of the last parsed response, from the round parsed, or 0 if similar responses must be parsed
	// too. See skim.
	shape, parsed uint64
	skimmed       bool // the current response was not parsed
	// reports are the report series that the last parsed response exposes itself.
	reports reportSet
	// bytes estimates the memory that the series and families take on this node, see budget.
	bytes int64
	// overflowed is set if the current response exceeded the budget, so that its series are evicted.
	overflowed bool
}

// cacheEntry is a series of a target.
type cacheEntry struct {
	name    string // as in the response
	labels  labels.Labels
	hash    uint64 // of labels
	ref     storage.SeriesRef
	round   uint64      // in which it was last seen
	dropped bool        // by relabeling
	tracked bool        // it gets a stale marker when it disappears
	next    *cacheEntry // its successor in the last response
}

// family is the metadata of a metric family.
type family struct {
	metadata.Metadata
	round  uint64 // in which it was last seen
	stored uint64 // round in which it was last appended; 0: never
}

func newCache() *cache {
	return &cache{round: 1, series: map[string]*cacheEntry{}, families: map[string]*family{}}
}

// find returns the entry of a series, or nil. Most responses have the same series in the same order.
func (c *cache) find(name []byte) *cacheEntry {
	if c.last != nil && c.last.next != nil && c.last.next.name == string(name) {
		return c.last.next
	}
	return c.series[string(name)]
}

// markSeen records that the current response has a series.
func (c *cache) markSeen(k *cacheEntry) {
	if k.round != c.round {
		k.round = c.round
		c.seen++
	}
	if c.last == nil {
		c.first = k
	} else if c.last.next != k {
		c.last.next = k
	}
	c.last = k
}

func (c *cache) add(name []byte, ls labels.Labels) *cacheEntry {
	k := &cacheEntry{name: string(name), labels: ls, hash: ls.Hash(), dropped: ls.IsEmpty()}
	c.bytes += k.bytes()
	c.series[k.name] = k
	c.added++
	return k
}

// compact lays out the entries and their names contiguously, in the order of the last response. They leave the CPU
// caches between two scrapes, and fetching them one by one takes longer than parsing them.
func (c *cache) compact() {
	all, bytes := make([]cacheEntry, 0, len(c.series)), 0
	for k := c.first; k != nil && c.series[k.name] == k; k = k.next {
		all, bytes = append(all, *k), bytes+len(k.name)
		delete(c.series, k.name)
	}
	for _, k := range c.series { // those after a duplicate series
		all, bytes = append(all, *k), bytes+len(k.name)
	}
	var names strings.Builder
	names.Grow(bytes)
	c.series, c.previous, c.first, c.last, c.added = make(map[string]*cacheEntry, len(all)), nil, &all[0], nil, 0
	for i := range all {
		k, from := &all[i], names.Len()
		names.WriteString(k.name)
		k.name, k.next = names.String()[from:], nil
		if i+1 < len(all) {
			k.next = &all[i+1]
		}
		c.series[k.name] = k
	}
}

// familyOf returns the entry of a metric family, creating it if needed.
func (c *cache) familyOf(name []byte) *family {
	f := c.families[string(name)]
	if f == nil {
		f = &family{Metadata: metadata.Metadata{Type: model.MetricTypeUnknown}}
		c.families[string(name)] = f
		c.bytes += familyBytes + int64(len(name))
	}
	f.round = c.round
	return f
}

// describe sets the help or the unit of a family.
func (c *cache) describe(f *family, field *string, text []byte) {
	if *field != string(text) {
		c.bytes += int64(len(text) - len(*field))
		*field, f.stored = string(text), 0
	}
}

// begin starts a scrape.
func (c *cache) begin() {
	c.round++
	c.previous, c.first, c.last, c.seen, c.skimmed = c.first, nil, nil, 0, false
}

// finish returns the series that the last scrape had and this one lacks. complete means that this scrape succeeded, in
// which case the missing series are evicted. They are also evicted when there are too many, because responses that
// always exceed a limit may have new series each time.
func (c *cache) finish(complete bool) (gone []*cacheEntry) {
	evict := complete || c.overflowed || len(c.series)+len(c.families) > 2*c.lastSize+spareMax
	c.overflowed = false
	if c.seen != len(c.series) {
		for name, k := range c.series {
			if k.round == c.round {
				continue
			}
			if k.tracked {
				gone = append(gone, k)
				k.tracked = false
			}
			if evict {
				delete(c.series, name)
				c.bytes -= k.bytes()
				k.name = "" // so that next does not find it
			}
		}
	}
	if evict && !c.skimmed {
		for name, f := range c.families {
			if f.round != c.round {
				delete(c.families, name)
				c.bytes -= familyBytes + int64(len(name)+len(f.Help)+len(f.Unit))
			}
		}
	}
	if evict && len(c.series)+len(c.families) == 0 { // Maps do not shrink.
		c.series, c.families, c.previous = map[string]*cacheEntry{}, map[string]*family{}, nil
	}
	if complete {
		c.lastSize = len(c.series) + len(c.families)
	}
	if complete && len(c.series) > 0 && c.added > len(c.series)/addedDivisor {
		c.compact()
	}
	return gone
}
