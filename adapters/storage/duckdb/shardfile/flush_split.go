package shardfile

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
)

// writeSamples appends the samples of generations, except the unchanged ones (see eraseFor), as one run per window. It
// returns the runs and the newest sample of every series.
func writeSamples(e *eraser, generations []*memtable.Generation, extent memtable.Extent, unchanged []bool) ([]Run, []newest, error) {
	last := generations[len(generations)-1]
	if extent.Samples == 0 {
		return nil, nil, nil
	}
	by := Rollups{
		Hours:   e.format < FormatChunks || isHourly(extent),
		Minutes: int64(extent.Samples) >= minutesDensityMin*extent.SeriesMinutes,
	}
	w := newRunWriter(e.ctx, e.conn, e.database)
	o := newWindowSplitter(w, last.Series(), layoutOf(extent, last.Retention(), e.runs, time.Now().UnixMicro()))
	o.unchanged, o.run = unchanged, Run{Gen: int64(last.Last()), Form: e.format.form(), Rollups: by}
	o.observed = make([]newest, 0, extent.Series)
	err := memtable.EachResolved(generations, o.resolved)
	if err == nil {
		err = o.finish()
	}
	runs, err := w.close(err)
	return runs, o.observed, err
}

// minutesDensityMin and hoursDensityMin are the average numbers of samples per minute and hour of a series from which these
// are rolled up. With fewer, rollups take nearly as much space as the samples, or more, and save little time.
const (
	minutesDensityMin = 30
	hoursDensityMin   = 16
)

// isHourly reports whether samples are dense enough for hours.
func isHourly(e memtable.Extent) bool { return int64(e.Samples)*60 >= hoursDensityMin*e.SeriesMinutes }

// windowSplitter writes a flush's samples window by window. Those of one window are written directly, the others are
// copied and written later. So the usual flush, of one day, is not copied. The direct window is the one with the most
// samples of the first series, since that is mostly the fullest one.
type windowSplitter struct {
	writer   *runWriter
	run      Run // what all runs have in common
	list     catalog.List
	layout   layout
	observed []newest

	unchanged []bool // of the replacing samples that are still to come
	scratch   []memtable.Point
	samples   chunk.Samples

	current Window // the one that is being written
	begun   bool
	later   map[Window]*laterWindow
}

// laterWindow has the samples of a window that is written later.
type laterWindow struct {
	series []catalog.SeriesID
	counts []int
	points []memtable.Point
}

func newWindowSplitter(w *runWriter, list catalog.List, l layout) *windowSplitter {
	return &windowSplitter{writer: w, list: list, layout: l, later: map[Window]*laterWindow{}}
}

// resolved adds the next series without its unchanged samples.
func (o *windowSplitter) resolved(id catalog.SeriesID, points []memtable.Point, effects []memtable.Effect) error {
	if effects != nil {
		counting := o.scratch[:0]
		for i, p := range points {
			if effects[i] != memtable.Adds {
				skip := o.unchanged[0]
				o.unchanged = o.unchanged[1:]
				if skip {
					continue
				}
			}
			counting = append(counting, p)
		}
		points, o.scratch = counting, counting
	}
	if len(points) == 0 {
		return nil
	}
	return o.series(id, points)
}

// series adds the samples of the next series, at least one, sorted.
func (o *windowSplitter) series(id catalog.SeriesID, points []memtable.Point) error {
	newestPoint := points[len(points)-1]
	o.observed = append(o.observed, newest{series: id, Newest: Newest{Point: newestPoint, gen: o.run.Gen}})
	if !o.begun {
		if err := o.begin(o.fullest(points)); err != nil {
			return err
		}
	}
	for len(points) > 0 {
		w, n := o.layout.window(points)
		if w == o.current {
			if err := o.write(id, points[:n]); err != nil {
				return err
			}
		} else {
			o.keep(w, id, points[:n])
		}
		points = points[n:]
	}
	return nil
}

// firstWindow returns the begin of the window of points[0], and how many of points, ascending, lie in it.
func firstWindow(points []memtable.Point, width int64) (start int64, n int) {
	start = FloorTo(points[0].At, width)
	if points[len(points)-1].At < start+width {
		return start, len(points)
	}
	return start, sort.Search(len(points), func(i int) bool { return points[i].At >= start+width })
}

// fullest returns the window with the most of points, the latest of several.
func (o *windowSplitter) fullest(points []memtable.Point) (best Window) {
	for most := 0; len(points) > 0; {
		w, n := o.layout.window(points)
		if n >= most {
			best, most = w, n
		}
		points = points[n:]
	}
	return best
}

func (o *windowSplitter) begin(w Window) error {
	o.current, o.begun = w, true
	o.run.Day, o.run.Days = w.Day, w.Days
	return o.writer.begin(o.run)
}

func (o *windowSplitter) write(id catalog.SeriesID, points []memtable.Point) error {
	for some := range slices.Chunk(points, waitingMax) {
		memtable.SetSamples(&o.samples, some)
		if err := o.writer.add(PlaceOf(o.list.MetricOf(id), id), o.samples); err != nil {
			return err
		}
	}
	return nil
}

func (o *windowSplitter) keep(in Window, id catalog.SeriesID, points []memtable.Point) {
	w := o.later[in]
	if w == nil {
		w = &laterWindow{}
		o.later[in] = w
	}
	w.series, w.counts, w.points = append(w.series, id), append(w.counts, len(points)), append(w.points, points...)
}

// finish writes the later windows.
func (o *windowSplitter) finish() error {
	for _, in := range slices.SortedFunc(maps.Keys(o.later), func(a, b Window) int { return cmp.Compare(a.Day, b.Day) }) {
		w := o.later[in]
		delete(o.later, in)
		if err := o.begin(in); err != nil {
			return err
		}
		for i, id := range w.series {
			if err := o.write(id, w.points[:w.counts[i]]); err != nil {
				return err
			}
			w.points = w.points[w.counts[i]:]
		}
	}
	return nil
}
