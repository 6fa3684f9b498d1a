// Package cursor reads any number of stored samples in pages of bounded size, wherever they are.
//
// A Cursor has a list of parts that together select all that is not read yet. It reads the first one, or replaces it
// with smaller ones (divide.go). DESIGN.md gives the reasons.
package cursor

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Size is the size of a page. Samples, which counts stored values, and Series are approximate.
type Size struct {
	Samples, Series int
	Bytes           int64 // unless 0, the limit, which only one instant of one series may exceed
}

// Full is the size for reading everything, and fits the memory for queries of a node with 512 MiB.
var Full = Size{Samples: 3 << 19, Series: 20_000, Bytes: 32 << 20}

// Small is the size for a reader that may need only a few samples, such as a statement with LIMIT.
var Small = Size{Samples: 1 << 17, Series: 512, Bytes: Full.Bytes}

// Cursor reads the samples of a selector. Each one that was acknowledged before the first page is in exactly one page.
// It holds nothing on any node between pages, and is not safe for concurrent use.
type Cursor struct {
	reader   outbound.Reader
	target   reads.Target
	selector rawdata.Selector
	order    rawdata.Order
	pending  []part
	scale    int // by which estimates have proved too high
}

// step is what a part needs next.
type step uint8

const (
	plan      step = iota // cutting off the time of one page
	list                  // listing its series
	try                   // a read that defers series if they have too many samples
	readWhole             // a read that defers no series
)

// part selects the samples between two times, both included, of the series after a key.
type part struct {
	step      step
	from, to  metric.Timestamp
	after     string
	series    []entry         // ascending; nil: all
	expected  rawdata.Summary // zero if unknown
	estimated bool            // its end is that of a plan
}

// entry is a series, with the number of its samples if that is known.
type entry struct {
	key     string
	samples int
}

// New returns a cursor at the start of the selector's range, which must be set.
func New(reader outbound.Reader, target reads.Target, selector rawdata.Selector, order rawdata.Order) *Cursor {
	all := part{from: selector.Range.From(), to: selector.Range.To()}
	if order == rawdata.BySeries {
		all.step = try
	}
	return &Cursor{reader: reader, target: target, selector: selector, order: order, pending: []part{all}, scale: 1}
}

// More reports whether something may be left.
func (c *Cursor) More() bool { return len(c.pending) > 0 }

// Position returns where a cursor in an order of time continues, if it has More: at a time, and there after a key.
func (c *Cursor) Position() (at metric.Timestamp, after string) {
	return c.pending[0].from, c.pending[0].after
}

// Resume continues at a Position, of this cursor or of an earlier one.
func (c *Cursor) Resume(at metric.Timestamp, after string) {
	c.pending = []part{{from: at, to: c.selector.Range.To()}}
	if after != "" {
		c.pending = c.cut(c.pending[0], at+c.unit())
		c.pending[0].step, c.pending[0].after = list, after
	}
}

// Next returns the next page, which is empty only at the end. It stays charged to memory, unless that is nil. After an
// error, Next may be called again.
func (c *Cursor) Next(ctx context.Context, size Size, memory aggregate.MemoryBudget) (page []rawdata.Series, _ error) {
	for len(page) == 0 && c.More() {
		var parts []part
		var err error
		switch p := c.pending[0]; {
		case p.step == plan:
			parts, err = c.plan(ctx, p, size)
		case p.step == list:
			parts, err = c.list(ctx, p, size)
		case p.fitting(size) < len(p.series):
			parts = p.cutSeries(p.fitting(size))
		default:
			page, parts, err = c.read(ctx, p, size, memory)
		}
		if err != nil {
			return nil, err
		}
		c.pending = slices.Replace(c.pending, 0, 1, parts...)
	}
	return page, nil
}

// read returns samples of a part, and parts for the others.
func (c *Cursor) read(
	ctx context.Context, p part, size Size, parent aggregate.MemoryBudget,
) ([]rawdata.Series, []part, error) {
	q, err := rawdata.NewQuery(c.selectorOf(p))
	if err != nil {
		return nil, nil, err
	}
	instant := c.isInstant(p.from, p.to)
	indivisible := instant && len(p.series) == 1
	if indivisible {
		size.Bytes = 0
	}
	if !instant && (p.step == try || (len(p.series) == 1 && p.series[0].samples > size.Samples)) {
		q = q.Deferring(size.Samples)
	}
	memory := outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(parent), size.Bytes)
	result, err := outbound.Read(ctx, c.reader, c.target, reads.Samples{Query: q.WithMemoryBudget(memory)})
	if err != nil {
		memory.Release()
		if indivisible || !IsTooLarge(err) {
			return nil, nil, err
		}
		overflow, _ := errors.AsType[rawdata.OverflowError](err)
		return nil, c.divideOverflow(p, overflow.Starts), nil
	}
	found := result[0]
	if c.order == rawdata.BySeries || HasDeferred(found) {
		SortByKey(found)
	}
	if HasDeferred(found) {
		page, rest := c.divideDeferred(p, found, size)
		if len(page) == 0 {
			memory.Release()
		}
		return page, []part{rest}, nil
	}
	if p.estimated {
		c.grow(size, result.Len(), len(found))
	}
	return found, nil, nil
}

// grow raises the scale after a planned page that had so many samples and series. An empty page raises it the most,
// however small its size: storage may count series that the matchers do not select, and a reader of one sample would
// otherwise need a read for each of their samples.
func (c *Cursor) grow(size Size, samples, series int) {
	const growthMax, scaleMax = 16, 1 << 30
	growth := growthMax
	if samples > 0 {
		growth = min(size.Samples/2/(samples+1), size.Series/(series+1), growthMax)
	}
	c.scale = min(c.scale*max(1, growth), scaleMax)
}

func (c *Cursor) selectorOf(p part) rawdata.Selector {
	s := c.selector
	s.Range, _ = calendar.NewTimeRange(&p.from, &p.to) // No part is empty.
	if p.series != nil {
		s.Keys = make([]string, len(p.series))
		for i, e := range p.series {
			s.Keys[i] = e.key
		}
	}
	return s
}

// IsTooLarge reports whether a smaller read may succeed.
func IsTooLarge(err error) bool {
	codes := []string{
		"question_too_large", "question_memory", outbound.ErrMemoryScope.Code(), rawdata.ErrTooMany.Code(),
	}
	return err != nil && slices.Contains(codes, fault.From(err).Code())
}

// HasDeferred reports whether any of the series came without its samples.
func HasDeferred(found []rawdata.Series) bool {
	return slices.ContainsFunc(found, func(s rawdata.Series) bool { return s.IsDeferred() })
}

// SortByKey sorts series by their keys.
func SortByKey(found []rawdata.Series) {
	slices.SortFunc(found, func(a, b rawdata.Series) int { return strings.Compare(a.Series.Key(), b.Series.Key()) })
}
