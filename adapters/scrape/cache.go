package scrape

import (
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"
	"github.com/prometheus/prometheus/storage"
)

// spareMax is how many series and metrics a cache may have beyond twice those of the last whole answer.
const spareMax = 1000

// addedPartMax is the part of its series that a cache may get before it puts them in order again.
const addedPartMax = 8

// cache remembers what the names of series in a target's answers mean. It is for one goroutine.
type cache struct {
	round    uint64 // of the current scrape
	series   map[string]*known
	families map[string]*family
	first    *known // of the current round
	before   *known // the first of the round before
	last     *known // the series before the current one
	added    int    // series since they were put in order
	seen     int    // series of the current round
	whole    int    // series and metrics of the last answer that was stored
	// form is that of the answer which was parsed last, in the round parsed; 0 if answers like it must be parsed, too. See skim.
	form, parsed uint64
	skimmed      bool // the current answer was not parsed
	// reports are those that the answer which was parsed last has among its own series.
	reports reportSet
	// bytes estimates the memory that the series and families take on this node, see budget.
	bytes int64
	// overflowed says that the current answer exceeded the budget, so that its series are forgotten.
	overflowed bool
	// former are the series of an earlier configuration of the target. Those that do not come again have ended.
	former []*known
}

// known is a series, as an answer names it.
type known struct {
	name    string // as in the answer
	labels  labels.Labels
	hash    uint64 // of labels
	ref     storage.SeriesRef
	round   uint64 // in which it was last there
	dropped bool   // by relabeling
	tracked bool   // it gets a stale marker when it ends
	next    *known // what came after it the last time
}

// family is what an answer says about a metric.
type family struct {
	metadata.Metadata
	round  uint64 // in which it was last there
	stored uint64 // round after which it was appended last, 0: never
}

func newCache() *cache {
	return &cache{round: 1, series: map[string]*known{}, families: map[string]*family{}}
}

// find returns a series that was there before. Most answers have the same ones in the same order.
func (c *cache) find(name []byte) *known {
	if c.last != nil && c.last.next != nil && c.last.next.name == string(name) {
		return c.last.next
	}
	return c.series[string(name)]
}

// pass notes that a series is there.
func (c *cache) pass(k *known) {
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

func (c *cache) add(name []byte, ls labels.Labels) *known {
	k := &known{name: string(name), labels: ls, hash: ls.Hash(), dropped: ls.IsEmpty()}
	c.bytes += k.bytes()
	c.series[k.name] = k
	c.added++
	return k
}

// putInOrder moves the series, and their names, next to each other in the order of the last answer. Between two scrapes they leave the
// processor's caches, and to fetch them one by one takes longer than to parse them.
func (c *cache) putInOrder() {
	all, bytes := make([]known, 0, len(c.series)), 0
	for k := c.first; k != nil && c.series[k.name] == k; k = k.next {
		all, bytes = append(all, *k), bytes+len(k.name)
		delete(c.series, k.name)
	}
	for _, k := range c.series { // after a series that was there twice
		all, bytes = append(all, *k), bytes+len(k.name)
	}
	var names strings.Builder
	names.Grow(bytes)
	c.series, c.before, c.first, c.last, c.added = make(map[string]*known, len(all)), nil, &all[0], nil, 0
	for i := range all {
		k, from := &all[i], names.Len()
		names.WriteString(k.name)
		if k.name, k.next = names.String()[from:], nil; i+1 < len(all) {
			k.next = &all[i+1]
		}
		c.series[k.name] = k
	}
}

// about returns what is known of a metric.
func (c *cache) about(name []byte) *family {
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

// begin begins a scrape.
func (c *cache) begin() {
	c.round++
	c.before, c.first, c.last, c.seen, c.skimmed = c.first, nil, nil, 0, false
}

// ended returns the series that the last scrape had and this one has not. complete says that this one has answered, and that the
// others are forgotten. So they are when there are too many: answers that always exceed a limit may have new ones each time.
func (c *cache) ended(complete bool) (gone []*known) {
	forget := complete || c.overflowed || len(c.series)+len(c.families) > 2*c.whole+spareMax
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
			if forget {
				delete(c.series, name)
				c.bytes -= k.bytes()
				k.name = "" // so that next does not find it
			}
		}
	}
	if forget && !c.skimmed {
		for name, f := range c.families {
			if f.round != c.round {
				delete(c.families, name)
				c.bytes -= familyBytes + int64(len(name)+len(f.Help)+len(f.Unit))
			}
		}
	}
	if forget && len(c.series)+len(c.families) == 0 { // Maps do not shrink.
		c.series, c.families, c.before = map[string]*known{}, map[string]*family{}, nil
	}
	if complete {
		c.whole = len(c.series) + len(c.families)
	}
	if complete && len(c.series) > 0 && c.added > len(c.series)/addedPartMax {
		c.putInOrder()
	}
	if complete && c.former != nil {
		here := make(map[storage.SeriesRef]bool, len(c.series))
		for _, k := range c.series {
			here[k.ref] = true
		}
		for _, k := range c.former {
			if !here[k.ref] {
				gone = append(gone, k)
			}
		}
		c.former = nil
	}
	return gone
}

// follow returns a cache for another configuration of the target.
func (c *cache) follow() *cache {
	next := newCache()
	next.former = append(next.former, c.former...)
	for _, k := range c.series {
		if k.tracked {
			next.former = append(next.former, k)
		}
	}
	return next
}
