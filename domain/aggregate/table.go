package aggregate

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Cell is the partial of one group in one window.
type Cell struct {
	Start   metric.Timestamp // the window's start; 0 without windows
	Partial Partial
}

// Group has the cells of one combination of values of the Query.GroupBy keys, ascending by Start. No partial is empty.
type Group struct {
	Tags  []string // values of the query's GroupBy keys, in that order
	Cells []Cell
	// Timeline is set if the query HasTimeline. Only a query that HasHolds or HasNeighbours has groups without
	// cells.
	Timeline *Timeline
	// Holds is set only by Compute, which joins the groups of its queries: it is the Timeline of the one that HasHolds.
	Holds *Timeline
}

// Table is the mergeable result of a Query. Groups are ascending by Tags. SeriesKnown reports whether the metric has at
// least one series, selected or not. SamplesRead is the number of raw samples read, excluding those in rollups.
type Table struct {
	SeriesKnown bool
	Groups      []Group
	SamplesRead int64
	Edges       []Edge // only with DetailEdges; in no particular order
	// HasNewSeries says that a selected counter has just begun; see Hold.IsRecent. Only with DetailNeighbours.
	HasNewSeries bool
	// Failing has the counts, and no other numbers, of Query.Failing for the same read. It is nil unless the query
	// CountsFailing, and if a node of release 7f282547, which ignores that, has read a part of the samples.
	Failing *Table
}

// Builder collects partials into a Table. It is not safe for concurrent use.
type Builder struct {
	query  Query
	known  bool
	groups map[string]*groupBuilder
	order  []*groupBuilder // in order of appearance
	edges  []Edge
	cells  int
	usual  int // number of cells of the second newest group
	slabs  slabs
	key    []byte // scratch of GroupOf

	timeCells      int
	newestTimeline *Timeline
	hasNewSeries   bool

	unlisted *groupBuilder // takes the samples of all groups that the query does not want, and is not in the table

	fold           Fold        // the one in progress
	lastGroup      GroupHandle // group of the last fold; without grouping there is only this one
	samplesLeft    int64       // number of samples that folds may still read; without details it only counts them
	samplesInitial int64       // initial value of left
	read           int64       // number of samples that merged tables were read from
	heldLeft       int         // number of values and counters that details may still hold

	credit, step int64 // memory reserved but unused, and the last reservation step
	reserved     int64 // in all steps
	perCell      int64 // memory of a cell
	err          error // deferred error of the last fold; the next call returns it

	passed []float64 // see Fold.filter

	failing *Builder // of Table.Failing, or nil

	windows      []metric.Interval // those that windowOf has computed, ascending
	recentWindow int               // index of the one that it has returned last
}

// slabs allocate a builder's groups and cells.
type slabs struct {
	tags   slab[string]
	groups slab[groupBuilder]
	index  slab[*Cell]
	pieces slab[[]Cell]
	cells  slab[Cell]
	extras extraSlabs

	timelines slab[Timeline]
	timeCells slab[TimeCell]
	tails     slab[Tail]
}

// NewBuilder returns an empty builder for the table of q.
func NewBuilder(q Query) *Builder {
	b := &Builder{
		query: q, groups: map[string]*groupBuilder{}, samplesLeft: SamplesMax, samplesInitial: SamplesMax,
		heldLeft: HeldMax, perCell: q.tableBytes(0, 1),
	}
	if q.countsFailing {
		b.failing = NewBuilder(q.Failing())
	}
	return b
}

// expectedMax bounds the groups that Expect allocates for, since a few groups may have many series.
const expectedMax = 256

// Expect preallocates the groups for the given number of series, which is faster than growing incrementally. It must be
// called before anything is added.
func (b *Builder) Expect(series int) {
	groups := min(series, expectedMax)
	if len(b.query.groupBy) == 0 || groups < 2 {
		return
	}
	b.allocate(groups, groups)
	b.slabs.tags.expected = groups * len(b.query.groupBy)
}

// Branch returns an empty builder for a part of the samples, which another goroutine may fill. Absorb merges it.
func (b *Builder) Branch() *Builder {
	branch := NewBuilder(b.query)
	branch.samplesLeft, branch.samplesInitial = b.samplesLeft, b.samplesLeft
	return branch
}

// Absorb ends a Branch of b and merges its table. It returns the errors of Merge, and ErrTooManySamples if all
// branches together read more than SamplesMax.
func (b *Builder) Absorb(branch *Builder) error {
	if err := b.count(branch.samplesInitial - branch.samplesLeft); err != nil {
		return err
	}
	t := branch.Table()
	t.SamplesRead = branch.read // left accounts for the others
	if branch.failing != nil {
		branch.reserved += branch.failing.reserved
	}
	_ = b.query.reserve(-branch.reserved) // returning memory never fails
	return b.Merge(t)
}

// count accounts for samples that were read.
func (b *Builder) count(n int64) error {
	b.samplesLeft -= n
	if b.samplesLeft < 0 && b.query.detail != 0 {
		return ErrTooManySamples.WithDetail("limit", SamplesMax)
	}
	return nil
}

// Query returns the query of the table.
func (b *Builder) Query() Query { return b.query }

// keep accounts for details that grew by n numbers.
func (b *Builder) keep(n int) error {
	b.heldLeft -= n
	if b.heldLeft < 0 {
		return ErrTooManyHeld.WithDetail("limit", HeldMax)
	}
	return b.charge(int64(n) * heldBytes)
}

// fail keeps the first error, if err is one, for the next call that can return it.
func (b *Builder) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

// MarkKnown records that the metric has a series.
func (b *Builder) MarkKnown() { b.known = true }

// GroupHandle refers to a group of a Builder, which saves the lookup for every sample.
type GroupHandle struct {
	b *Builder
	g *groupBuilder
}

// Group returns the handle of the group with these values of the GroupBy keys. It may keep the slice.
// A group without samples does not reach the Table. It returns ErrTooManyCells over the limit.
func (b *Builder) Group(tags []string) (GroupHandle, error) {
	key := groupKey(tags)
	if g, ok := b.groups[key]; ok {
		return GroupHandle{b: b, g: g}, nil
	}
	if b.query.omits(key) {
		return b.unlistedGroup(key), nil
	}
	return b.add(key, tags)
}

// unlistedGroup returns the handle for a group that the table omits.
func (b *Builder) unlistedGroup(key string) GroupHandle {
	if b.unlisted == nil {
		b.unlisted = &groupBuilder{key: key}
	}
	return GroupHandle{b: b, g: b.unlisted}
}

// GroupOf returns the handle of the group that a series with these tags belongs to. It allocates only for new groups.
func (b *Builder) GroupOf(series metric.Tags) (GroupHandle, error) {
	b.key = b.key[:0]
	for i, key := range b.query.groupBy {
		if i > 0 {
			b.key = append(b.key, keySeparator...)
		}
		value, _ := series.Get(key)
		b.key = append(b.key, escapeValue(value)...)
	}
	if g, ok := b.groups[string(b.key)]; ok {
		return GroupHandle{b: b, g: g}, nil
	}
	n := b.query.narrowing
	if (!n.IsZero() && n.groups[string(b.key)] == nil) || b.query.omits(string(b.key)) {
		return b.unlistedGroup(string(b.key)), nil
	}
	tags := b.slabs.tags.alloc(len(b.query.groupBy))
	for _, key := range b.query.groupBy {
		value, _ := series.Get(key)
		tags = append(tags, value)
	}
	return b.add(groupKey(tags), tags)
}

// add adds a new group.
func (b *Builder) add(key string, tags []string) (GroupHandle, error) {
	if len(b.order) >= CellsMax {
		return GroupHandle{}, ErrTooManyCells.WithDetail("limit", CellsMax)
	}
	if err := b.charge(groupBytes + int64(len(key))); err != nil {
		return GroupHandle{}, err
	}
	if n := len(b.order); n > 0 {
		b.usual = len(b.order[n-1].cells)
	}
	g := b.slabs.groups.one()
	g.key, g.tags, g.cells = key, tags, b.slabs.index.alloc(b.usual)
	b.groups[key] = g
	b.order = append(b.order, g)
	return GroupHandle{b: b, g: g}, nil
}

// Cell returns the partial of the window that starts at start, for the caller to change. The pointer is valid as long
// as the builder. It returns ErrTooManyCells or ErrTooManyWindows over a limit.
func (h GroupHandle) Cell(start metric.Timestamp) (*Partial, error) {
	g := h.g
	if i := g.find(start); i >= 0 {
		g.recent = i
		return &g.cells[i].Partial, nil
	}
	if len(g.cells) >= WindowsMax {
		return nil, ErrTooManyWindows.WithDetail("limit", WindowsMax)
	}
	if h.b.cells >= CellsMax {
		return nil, ErrTooManyCells.WithDetail("limit", CellsMax)
	}
	if err := h.b.charge(h.b.perCell); err != nil {
		return nil, err
	}
	h.b.cells++
	g.recent = len(g.cells)
	return &g.add(start, h.b.usual, &h.b.slabs).Partial, nil
}

// Add adds a sample's value to the window that contains at.
func (h GroupHandle) Add(at metric.Timestamp, value float64) error {
	p, err := h.Cell(h.b.query.window.Start(at))
	if err != nil {
		return err
	}
	p.Add(value)
	return nil
}

// Merge adds a table of other samples. The builder owns the details of its partials afterwards.
func (b *Builder) Merge(t Table) error {
	b.known = b.known || t.SeriesKnown
	b.hasNewSeries = b.hasNewSeries || t.HasNewSeries
	b.read += t.SamplesRead
	b.edges = append(b.edges, t.Edges...)
	if err := b.mergeFailing(t.Failing); err != nil {
		return err
	}
	if len(b.order) == 0 {
		b.expectTable(t)
	}
	next := 0 // in b.order: tables with the same groups have them in the same order
	for i := range t.Groups {
		g := &t.Groups[i]
		var h GroupHandle
		if next < len(b.order) && slices.Equal(b.order[next].tags, g.Tags) {
			h = GroupHandle{b: b, g: b.order[next]}
			next++
		} else {
			var err error
			if h, err = b.Group(g.Tags); err != nil {
				return err
			}
		}
		if h.g == b.unlisted {
			continue
		}
		if err := b.takeCells(h, g.Cells); err != nil {
			return err
		}
		if g.Timeline != nil {
			if err := h.takeTimeline(g.Timeline); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeCells merges ascending cells into a group.
func (b *Builder) takeCells(h GroupHandle, cells []Cell) error {
	h.g.recent = 0 // the existing cells ascend as well
	for i := range cells {
		p, err := h.Cell(cells[i].Start)
		if err != nil {
			return err
		}
		if err := b.take(p, &cells[i].Partial); err != nil {
			return err
		}
	}
	return nil
}

// expectTable allocates for the groups and cells of t.
func (b *Builder) expectTable(t Table) {
	groups, cells := len(t.Groups), 0
	for i := range t.Groups {
		cells += len(t.Groups[i].Cells)
	}
	b.allocate(groups, cells)
}

// allocate preallocates the given total numbers of groups and cells.
func (b *Builder) allocate(groups, cells int) {
	b.groups, b.order = make(map[string]*groupBuilder, groups), make([]*groupBuilder, 0, groups)
	b.slabs.groups.expected, b.slabs.pieces.expected = groups, groups
	b.slabs.index.expected, b.slabs.cells.expected = cells, cells
}

// take merges o, whose details it may keep, into a cell.
func (b *Builder) take(p, o *Partial) error {
	before := 0
	switch {
	case p.count == 0:
		*p = *o // the usual case: a group's series are mostly on one node
	case p.more == nil:
		p.Merge(*o)
	default:
		before = p.more.held()
		p.Merge(*o)
	}
	if p.more == nil {
		return nil
	}
	return b.keep(p.more.held() - before)
}

// Table returns the finished table. The builder must not be used afterwards.
func (b *Builder) Table() Table {
	b.fold.finish()
	// The separator sorts before all characters of tags, so keys have the order of their tags.
	slices.SortFunc(b.order, func(a, b *groupBuilder) int { return strings.Compare(a.key, b.key) })
	t := Table{SeriesKnown: b.known, Groups: make([]Group, 0,
		len(b.order)), SamplesRead: b.read + b.samplesInitial - b.samplesLeft}
	t.Edges, t.HasNewSeries = b.edges, b.hasNewSeries
	if b.failing != nil {
		t.Failing = new(b.failing.Table())
	}
	for _, g := range b.order {
		cells := g.table()
		if len(cells) == 0 && g.timeline.isEmpty() {
			continue
		}
		if g.timeline != nil {
			g.timeline.sort()
		}
		t.Groups = append(t.Groups, Group{Tags: g.tags, Cells: cells, Timeline: g.timeline})
	}
	return t
}

// keySeparator separates the values in the key of a group.
const keySeparator = "\x00"

// separatorEscapes removes keySeparator from values, and preserves their order.
var separatorEscapes = strings.NewReplacer("\x00", "\x01\x01", "\x01", "\x01\x02")

func needsEscapes(value string) bool {
	return strings.IndexByte(value, 0) >= 0 || strings.IndexByte(value, 1) >= 0
}

func escapeValue(value string) string {
	if !needsEscapes(value) {
		return value
	}
	return separatorEscapes.Replace(value)
}

// groupKey returns a key that is unique to the values, and sorts as they do.
func groupKey(tags []string) string {
	if slices.ContainsFunc(tags, needsEscapes) {
		tags = slices.Clone(tags)
		for i, value := range tags {
			tags[i] = escapeValue(value)
		}
	}
	return strings.Join(tags, keySeparator)
}
