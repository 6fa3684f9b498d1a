package catalog

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Memory of a Selected, without its strings.
const (
	// SelectedRowBytes covers the ID and the row of a series.
	SelectedRowBytes = 28
	codeBytes        = 4
	// dictionaryBytes covers a CheckedTag, and the rounding of its string.
	dictionaryBytes = 40
	// columnBytes covers a tagColumn, or the Selected itself.
	columnBytes = 160
	// mapEntryBytes is what a SelectedBuilder needs to find the code of a value.
	mapEntryBytes = 48
)

// SelectedBuilder makes a Selected from rows in any order. It is for one goroutine.
type SelectedBuilder struct {
	name       metric.Metric
	ids        []SeriesID
	rows       []selectedRow
	columns    map[string]*columnBuilder
	recent     []*columnBuilder // of the last series' tags, since most series have the same keys
	values     int              // of all dictionaries
	valueBytes int64

	previous *Selected
	position int             // in previous, of the series that was copied last
	copies   []*columnCopier // by column of previous
}

type columnBuilder struct {
	tagColumn // codes ends with the last series that has the tag
	codeOf    map[string]uint32
}

// columnCopier translates the codes of a column of SelectedBuilder.previous. Values that no series has any more are
// thus dropped.
type columnCopier struct {
	to    *columnBuilder
	codes []uint32 // by the former code; 0 until it is used
}

// NewSelectedBuilder returns an empty builder for the series of a metric. previous, which may be nil, is for AddKnown.
func NewSelectedBuilder(name metric.Metric, previous *Selected) *SelectedBuilder {
	b := &SelectedBuilder{name: name, columns: map[string]*columnBuilder{}, previous: previous}
	if previous != nil {
		b.copies = make([]*columnCopier, len(previous.columns))
	}
	return b
}

// Len returns the number of series that were added.
func (b *SelectedBuilder) Len() int { return len(b.ids) }

// Bytes estimates the memory of the finished Selected.
func (b *SelectedBuilder) Bytes() int64 {
	series, columns := int64(len(b.ids)), int64(len(b.columns))
	return series*(SelectedRowBytes+codeBytes*columns) + (1+columns)*columnBytes + b.valueBytes
}

// WorkingBytes estimates the memory of the builder itself.
func (b *SelectedBuilder) WorkingBytes() int64 { return b.Bytes() + mapEntryBytes*int64(b.values) }

// Add adds a series with some or all of its tags, which are ascending by key. It copies their strings.
func (b *SelectedBuilder) Add(row Row, tags []metric.Tag) error {
	if len(tags) > metric.TagsMax {
		return fmt.Errorf("series %d: %w", row.ID, errKey)
	}
	for i, tag := range tags {
		if i > 0 && tags[i-1].Key >= tag.Key {
			return fmt.Errorf("series %d: %w", row.ID, errKey)
		}
		if i == len(b.recent) {
			b.recent = append(b.recent, b.column(tag.Key))
		} else if b.recent[i].key != tag.Key {
			b.recent[i] = b.column(tag.Key)
		}
		c := b.recent[i]
		code := c.codeOf[tag.Value]
		if code == 0 {
			// Each value has its own memory: the few that a result keeps would otherwise keep blocks of all batches.
			checked, err := metric.NewTags([]metric.Tag{{Key: c.key, Value: strings.Clone(tag.Value)}})
			if err != nil {
				return fmt.Errorf("series %d: %w", row.ID, err)
			}
			code = b.define(c, checked.Checked(0))
		}
		c.set(len(b.ids), code)
	}
	b.addRow(row)
	return nil
}

// Knows reports whether the previous selection has a series.
func (b *SelectedBuilder) Knows(id SeriesID) (isKnown bool) {
	if b.previous != nil {
		b.position, isKnown = b.previous.seek(id, b.position)
	}
	return isKnown
}

// AddKnown adds a series with the tags that it has in the previous selection, and reports whether that has the series.
// The tags of an ID never change.
func (b *SelectedBuilder) AddKnown(row Row) bool {
	if !b.Knows(row.ID) {
		return false
	}
	for i := range b.previous.columns {
		from := &b.previous.columns[i]
		former := from.codes[b.position]
		if former == 0 {
			continue
		}
		if b.copies[i] == nil {
			b.copies[i] = &columnCopier{to: b.column(from.key), codes: make([]uint32, len(from.tags))}
		}
		c := b.copies[i]
		if c.codes[former] == 0 {
			c.codes[former] = c.to.codeOf[from.tags[former].Tag().Value]
		}
		if c.codes[former] == 0 {
			c.codes[former] = b.define(c.to, from.tags[former])
		}
		c.to.set(len(b.ids), c.codes[former])
	}
	b.addRow(row)
	return true
}

func (b *SelectedBuilder) addRow(row Row) {
	if len(b.rows) == cap(b.rows) { // append grows large slices by a quarter, and would copy each row five times.
		b.rows = slices.Grow(b.rows, len(b.rows))
	}
	b.ids = append(b.ids, row.ID)
	b.rows = append(b.rows, selectedRow{first: row.First, last: row.Last, value: row.Value})
}

// column returns the column of a key, which it adds if it is new.
func (b *SelectedBuilder) column(key string) *columnBuilder {
	c := b.columns[key]
	if c == nil {
		c = &columnBuilder{codeOf: map[string]uint32{}}
		c.key, c.tags = strings.Clone(key), make([]metric.CheckedTag, 1)
		b.columns[c.key] = c
	}
	return c
}

// define adds a new value to the dictionary of a column.
func (b *SelectedBuilder) define(c *columnBuilder, tag metric.CheckedTag) (code uint32) {
	code = uint32(len(c.tags))
	c.tags = append(c.tags, tag)
	c.codeOf[tag.Tag().Value] = code
	b.values++
	b.valueBytes += dictionaryBytes + int64(len(tag.Tag().Value))
	return code
}

// set sets the code of the newest series.
func (c *columnBuilder) set(position int, code uint32) {
	c.pad(position)
	c.codes = append(c.codes, code)
}

// pad extends the codes to a number of series.
func (c *columnBuilder) pad(series int) {
	if missing := series - len(c.codes); missing > 0 {
		c.codes = append(c.codes, make([]uint32, missing)...)
	}
}

// Finish returns the series. One that was added several times counts once. The builder must not be used afterwards.
func (b *SelectedBuilder) Finish() *Selected {
	order := b.order()
	s := &Selected{name: b.name, ids: gather(b.ids, order), rows: gather(b.rows, order), bytes: b.Bytes()}
	for _, c := range b.columns {
		c.pad(len(b.ids))
		s.columns = append(s.columns, tagColumn{key: c.key, codes: gather(c.codes, order), tags: slices.Clone(c.tags)})
	}
	slices.SortFunc(s.columns, func(a, b tagColumn) int { return cmp.Compare(a.key, b.key) })
	s.common = metric.Interval{From: math.MinInt64, To: math.MaxInt64}
	for block := range slices.Chunk(s.rows, blockRows) {
		lifetimes := metric.NoTime
		for i := range block {
			lifetime := metric.Interval{From: block[i].first, To: block[i].last}
			lifetimes, s.common = lifetimes.Hull(lifetime), s.common.Intersect(lifetime)
		}
		s.blocks = append(s.blocks, lifetimes)
	}
	return s
}

// order returns one item for each distinct series, ascending: its ID in the upper half, and its position in the lower.
func (b *SelectedBuilder) order() []uint64 {
	order := make([]uint64, len(b.ids))
	for position, id := range b.ids {
		order[position] = uint64(id)<<32 | uint64(position)
	}
	slices.Sort(order)
	return slices.CompactFunc(order, func(a, b uint64) bool { return a>>32 == b>>32 })
}

// gather returns the items at the positions of order.
func gather[T any](items []T, order []uint64) []T {
	workload.Yield(len(order))
	gathered := make([]T, len(order))
	for i, at := range order {
		gathered[i] = items[uint32(at)]
	}
	return gathered
}
