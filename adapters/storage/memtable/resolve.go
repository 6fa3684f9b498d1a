package memtable

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Effect says how a sample affects earlier ones in the log with the same series and timestamp.
type Effect uint8

const (
	// Adds means that all of them count.
	Adds Effect = iota
	// Replaces means that the earlier ones count only if they have an event ID, see write.Overwrite.
	Replaces
	// ReplacesAll means that none of them counts any more.
	ReplacesAll
)

// appendKept appends those of the earlier samples that still count.
func (e Effect) appendKept(to, earlier []Point) []Point {
	followsID := false
	for _, p := range earlier {
		isID := metric.IsEventIDPart(p.Value)
		if e == Adds || (e == Replaces && (isID || followsID)) {
			to = append(to, p)
		}
		followsID = isID
	}
	return to
}

// Resolve removes the samples of one series that others replace. points are ascending by time, ties in log order.
// effects are theirs, or nil if all are Adds. Both are changed in place and returned shortened.
//
// In the result only the first sample of a timestamp may have an effect, on the samples that were stored before all
// of points. Ignore that if there are none. effects is nil if none is left. Resolving in parts gives the same result:
// first the earlier samples, then these and the later ones by Overlay.
func Resolve(points []Point, effects []Effect) ([]Point, []Effect) {
	if effects == nil {
		return points, nil
	}
	kept, open := 0, false
	for i := 0; i < len(points); {
		first := kept // of this timestamp, among those kept
		strongest := Adds
		for at := points[i].At; i < len(points) && points[i].At == at; i++ {
			if e := effects[i]; e != Adds {
				kept = len(e.appendKept(points[:first], points[first:kept]))
				strongest = max(strongest, e)
			}
			points[kept], effects[kept] = points[i], Adds
			kept++
		}
		effects[first] = strongest
		open = open || effects[first] != Adds
	}
	if !open {
		return points[:kept], nil
	}
	return points[:kept], effects[:kept]
}

// Overlay merges stored and recent samples of one series into scratch[:0], without replaced ones. Both are ascending by
// time. The stored ones are earlier in the log and resolved; recent and effects are a result of Resolve.
func Overlay(scratch, stored, recent []Point, effects []Effect) []Point {
	all := scratch[:0]
	for len(recent) > 0 {
		at := recent[0].At
		n := 0
		for n < len(stored) && stored[n].At < at {
			n++
		}
		all = append(all, stored[:n]...)
		stored = stored[n:]
		for n = 0; n < len(stored) && stored[n].At == at; {
			n++
		}
		same := stored[:n]
		stored = stored[n:]
		for n = 1; n < len(recent) && recent[n].At == at; {
			n++
		}
		e := Adds
		if effects != nil {
			e, effects = effects[0], effects[n:]
		}
		all = append(e.appendKept(all, same), recent[:n]...)
		recent = recent[n:]
	}
	return append(all, stored...)
}

// seriesBuffer collects one series' samples from several columns, in log order.
type seriesBuffer struct {
	points  []Point
	effects []Effect    // of points, or nil while all are Adds
	ordered bool        // times are ascending
	dead    []Tombstone // scratch
	slots   rawdata.SlotTimes
	sieve   slotSieve // of slots, unless they are nil
}

func (g *seriesBuffer) reset() {
	g.points, g.effects, g.ordered = g.points[:0], nil, true
	g.slots = nil
}

// restrictTo lets add skip samples outside slots, until the next reset.
func (g *seriesBuffer) restrictTo(slots rawdata.SlotTimes) {
	g.slots = slots
	if slots != nil {
		g.sieve.set(slots)
	}
}

// add appends the samples of c in [from, to] that no tombstone in dead, which are of its metric, hides.
func (g *seriesBuffer) add(c *column, from, to int64, dead []Tombstone) {
	if !c.overlaps(from, to) {
		return
	}
	if len(dead) > 0 {
		g.dead = appendApplying(g.dead[:0], dead, c.series)
		dead = g.dead
	}
	before := len(g.points)
	if g.slots == nil && !c.marked && len(dead) == 0 && (c.ordered || c.oldest >= from && c.newest.At <= to) {
		_ = c.each(from, to, func(piece []Point) error {
			g.points = append(g.points, piece...)
			return nil
		})
		g.ordered = g.ordered && c.ordered &&
			(before == 0 || before == len(g.points) || g.points[before-1].At <= g.points[before].At)
		g.pad()
		return
	}
	e := Adds
	for piece := range c.piecesOfSlots(metric.Interval{From: from, To: to}, g.slots) {
		for _, p := range piece {
			if p.At == markAt {
				e = Effect(p.Value)
				continue
			}
			if (g.slots == nil || g.sieve.mayHave(p.At)) && p.At >= from && p.At <= to && !isDeleted(dead, p.At) {
				g.point(p, e)
			}
			e = Adds
		}
	}
}

func (g *seriesBuffer) point(p Point, e Effect) {
	if n := len(g.points); n > 0 && g.points[n-1].At > p.At {
		g.ordered = false
	}
	if e != Adds && g.effects == nil {
		g.effects = make([]Effect, len(g.points), len(g.points)+1)
	}
	g.points = append(g.points, p)
	if g.effects != nil {
		g.effects = append(g.effects, e)
	}
}

// pad extends effects to the length of points.
func (g *seriesBuffer) pad() {
	if g.effects != nil {
		g.effects = append(g.effects, make([]Effect, len(g.points)-len(g.effects))...)
	}
}

// sort sorts by time, ties in log order.
func (g *seriesBuffer) sort() {
	switch {
	case g.ordered:
	case g.effects == nil:
		sortPoints(g.points)
	default:
		type pair struct {
			p Point
			e Effect
		}
		pairs := make([]pair, len(g.points))
		for i, p := range g.points {
			pairs[i] = pair{p, g.effects[i]}
		}
		slices.SortStableFunc(pairs, func(a, b pair) int { return cmp.Compare(a.p.At, b.p.At) })
		for i, x := range pairs {
			g.points[i], g.effects[i] = x.p, x.e
		}
	}
	g.ordered = true
}

// resolve sorts and resolves the samples. With nothingBefore it returns no effects.
func (g *seriesBuffer) resolve(nothingBefore bool) ([]Point, []Effect) {
	g.sort()
	g.points, g.effects = Resolve(g.points, g.effects)
	if nothingBefore {
		g.effects = nil
	}
	return g.points, g.effects
}
