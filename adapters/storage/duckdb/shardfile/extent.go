package shardfile

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Always is the interval that contains every sample.
var Always = metric.Interval{From: math.MinInt64, To: math.MaxInt64}

// Within returns a few sorted, disjoint pieces of spans that cover all needed times in them. A statement finds chunks
// by day and plans each span separately, so pieces are merged if they are less than a day apart or too many.
func Within(spans metric.Intervals, needed []metric.Interval) metric.Intervals {
	return spans.Intersect(fewCovering(needed)...)
}

// fewCovering returns at most unrolledMax intervals, more than a day apart, that cover the given ones. It closes the
// shortest gaps.
func fewCovering(intervals []metric.Interval) metric.Intervals {
	few := metric.Coalesce(intervals, uint64(DayMicros))
	for gap := 2 * uint64(DayMicros); len(few) > unrolledMax; gap *= 2 {
		few = metric.Coalesce(few, gap)
	}
	return few
}

// Extent describes the time ranges in which a file has samples, as far as its runs show. It is immutable.
type Extent struct {
	runs     []Run
	All      metric.Interval // from the first to the last sample
	windows  []Window        // ascending
	sealed   []*Run
	sparse   []*Run           // those without hour rollups, ascending by their first times
	unrolled metric.Intervals // hours in which sparse runs may have samples; ascending and apart, at most unrolledMax
}

// unrolledMax bounds the spans for which an hourly query reads raw samples.
const unrolledMax = 64

// Window is a range of whole days. Every run lies in one window.
type Window struct{ Day, Days int64 }

// Span returns the times of the window.
func (w Window) Span() metric.Interval {
	return metric.Interval{From: w.Day * DayMicros, To: (w.Day+w.Days)*DayMicros - 1}
}

// NewExtent returns the extent of a file with these runs.
func NewExtent(runs []Run) *Extent {
	e := &Extent{runs: runs, All: metric.NoTime}
	var windows []Window
	for _, r := range runs {
		e.All = e.All.Hull(metric.Interval{From: r.From, To: r.To})
		windows = append(windows, Window{Day: r.Day, Days: r.Days})
	}
	slices.SortFunc(windows, func(a, b Window) int {
		if a.Day != b.Day {
			return int(min(1, max(-1, a.Day-b.Day)))
		}
		return int(min(1, max(-1, b.Days-a.Days)))
	})
	// The width of a window is a power of two, to which it is aligned. So one of two overlapping windows contains the
	// other.
	for _, w := range windows {
		if n := len(e.windows); n == 0 || w.Day >= e.windows[n-1].Day+e.windows[n-1].Days {
			e.windows = append(e.windows, w)
		}
	}
	for i := range runs {
		if runs[i].File != nil {
			e.sealed = append(e.sealed, &runs[i])
		}
		if !runs[i].Hours {
			e.sparse = append(e.sparse, &runs[i])
		}
	}
	slices.SortFunc(e.sparse, func(a, b *Run) int { return cmp.Compare(a.From, b.From) })
	e.unrolled = unrolledIn(e.sparse)
	return e
}

// Runs returns the runs from which the extent was made.
func (e *Extent) Runs() []Run { return e.runs }

// Of returns the extent for queries of one metric. Runs without hourly rollups count only if they may contain its
// samples.
func (e *Extent) Of(metricID int64) *Extent {
	if len(e.sparse) == 0 {
		return e
	}
	of := *e
	of.sparse = nil
	for _, r := range e.sparse {
		if r.lists(metricID) {
			of.sparse = append(of.sparse, r)
		}
	}
	of.unrolled = unrolledIn(of.sparse)
	return &of
}

// lists reports whether a run without hours may have samples of a metric.
func (r Run) lists(metricID int64) bool {
	if r.Metrics == nil && r.File != nil {
		return r.File.Metrics.Contains(metricID)
	}
	return r.Metrics == nil || has(r.Metrics, metricID)
}

// SealedIn returns the sealed runs that may have samples of metrics in a span, by file.
func (e *Extent) SealedIn(span metric.Interval, metrics []catalog.MetricID) []FileRuns {
	var runs []Run
	for _, r := range e.sealed {
		if span.Overlaps(r.times()) && r.MayHave(metrics) {
			runs = append(runs, *r)
		}
	}
	return ByFile(runs)
}

// MaskedIn returns the runs of a sealed file whose windows overlap a span, and from which series of a metric may be
// removed.
func (e *Extent) MaskedIn(file *Sealed, span metric.Interval, id catalog.MetricID) (runs []Run) {
	for _, r := range e.sealed {
		if len(r.Masks) > 0 && r.File.SHA256 == file.SHA256 && span.Overlaps(r.span()) && r.HidesSomeOf(id) {
			runs = append(runs, *r)
		}
	}
	return runs
}

// HeadHas reports whether the head may have samples in a span.
func (e *Extent) HeadHas(span metric.Interval) bool {
	return slices.ContainsFunc(e.runs, func(r Run) bool { return r.File == nil && span.Overlaps(r.times()) })
}

// NewestSealedBy returns the time of the newest sealed sample in the runs that begin by now, or math.MinInt64.
func (e *Extent) NewestSealedBy(now int64) int64 {
	newest := int64(math.MinInt64)
	for _, r := range e.sealed {
		if r.From <= now {
			newest = max(newest, r.To)
		}
	}
	return newest
}

// Masks reports whether series of a metric may be removed from a sealed run.
func (e *Extent) Masks(id catalog.MetricID) bool {
	return slices.ContainsFunc(e.sealed, func(r *Run) bool { return r.HidesSomeOf(id) })
}

// SparseIn returns a fingerprint of the runs of a window that have no hourly rollups, or 0 if there are none. As long
// as it is unchanged and no run is added, the rollups of the other runs are unchanged too.
func (e *Extent) SparseIn(w Window) (mark uint64) {
	first, _ := slices.BinarySearchFunc(e.sparse, w.Span().From, func(r *Run, at int64) int {
		return cmp.Compare(r.From, at)
	})
	for _, r := range e.sparse[first:] {
		if r.From > w.Span().To {
			break
		}
		mark += maphash.Comparable(markSeed, r.key())
	}
	return mark
}

var markSeed = maphash.MakeSeed()

// unrolledIn returns the hours of runs, ascending by their first times. It joins those that are close.
func unrolledIn(runs []*Run) metric.Intervals {
	hours := make([]metric.Interval, len(runs))
	for i, r := range runs {
		hours[i] = metric.Interval{From: FloorTo(r.From, HourMicros), To: FloorTo(r.To, HourMicros) + HourMicros - 1}
	}
	return fewCovering(hours)
}

// HasHours reports whether every run with samples in spans has hour rollups there.
func (e *Extent) HasHours(spans metric.Intervals) bool {
	return !slices.ContainsFunc(spans, e.unrolled.Overlaps)
}

// Overlapping returns the windows that overlap s.
func (e *Extent) Overlapping(s metric.Interval) []Window {
	lo, _ := slices.BinarySearchFunc(e.windows, s.From, func(w Window, at int64) int {
		if w.Span().To < at {
			return -1
		}
		return 1
	})
	hi := lo
	for hi < len(e.windows) && e.windows[hi].Day*DayMicros <= s.To {
		hi++
	}
	return e.windows[lo:hi]
}

// Changed reports whether the rows of a window differ between two generations.
func (e *Extent) Changed(w Window, a, b uint64) bool {
	low, high := int64(min(a, b)), int64(max(a, b))
	if low == high {
		return false
	}
	for i := range e.runs {
		if r := &e.runs[i]; r.Gen > low && r.Gen <= high && r.Day < w.Day+w.Days && r.Day+r.Days > w.Day {
			return true
		}
	}
	return false
}

// Cut divides spans into whole buckets and the rest. A bucket that reaches beyond a span counts as whole if the file
// has no sample outside the span there. Hours without rollups are part of the rest.
func (e *Extent) Cut(spans metric.Intervals, width int64) (whole, rest metric.Intervals) {
	for _, s := range spans {
		if s.From <= e.All.From {
			s.From = FloorTo(e.All.From, width)
		}
		if s.To >= e.All.To {
			s.To = ceilTo(e.All.To+1, width) - 1
		}
		first, last := ceilTo(s.From, width), FloorTo(s.To+1, width)-1
		if first > last {
			rest = append(rest, s)
			continue
		}
		inner := metric.Intervals{{From: first, To: last}}
		whole = append(whole, inner.Without(e.unrolled...)...)
		rest = append(rest, inner.Intersect(e.unrolled...)...)
		if s.From < first {
			rest = append(rest, metric.Interval{From: s.From, To: first - 1})
		}
		if s.To > last {
			rest = append(rest, metric.Interval{From: last + 1, To: s.To})
		}
	}
	slices.SortFunc(rest, metric.Interval.Compare)
	return whole, rest
}

// ceilTo returns the least multiple of width that is at or after at.
func ceilTo(at, width int64) int64 { return -FloorTo(-at, width) }

// Generations returns the oldest and the newest generation of the head's runs of a form that may have samples in s.
// Without such runs the oldest is greater.
func (e *Extent) Generations(f Form, s metric.Interval) (oldest, newest int64) {
	oldest = math.MaxInt64
	for i := range e.runs {
		if r := &e.runs[i]; r.File == nil && r.Form == f && r.times().Overlaps(s) {
			oldest, newest = min(oldest, r.Gen), max(newest, r.Gen)
		}
	}
	return oldest, newest
}

// HasMinutes reports whether minute rollups serve s. Runs without any rollups are no obstacle beside others, since Cut
// leaves their hours to the samples.
func (e *Extent) HasMinutes(s metric.Interval) bool {
	hasRuns, hasMinutes := false, false
	for i := range e.runs {
		r := &e.runs[i]
		if !r.times().Overlaps(s) {
			continue
		}
		if r.Hours && !r.Minutes {
			return false
		}
		hasRuns = true
		hasMinutes = hasMinutes || r.Minutes
	}
	return hasMinutes || !hasRuns
}

// EstimateRows estimates the number of samples in s, assuming that each run's samples are evenly spread over its time
// range.
func (e *Extent) EstimateRows(s metric.Interval) (n float64) {
	for i := range e.runs {
		r := &e.runs[i]
		if both := s.Intersect(r.times()); !both.IsEmpty() {
			n += float64(r.Rows) * float64(both.To-both.From+1) / float64(r.To-r.From+1)
		}
	}
	return n
}

// StartOfLast estimates the time from which the file has at most the given number of samples. It returns math.MinInt64
// if the whole file has no more than that.
func (e *Extent) StartOfLast(samples float64) int64 {
	if float64(RowsOf(e.runs)) <= samples {
		return math.MinInt64
	}
	return e.All.From + int64(sort.Search(int(e.All.To-e.All.From+1), func(i int) bool {
		return e.EstimateRows(metric.Interval{From: e.All.From + int64(i), To: e.All.To}) <= samples
	}))
}

// RowsIn bounds the number of samples in a window.
func (e *Extent) RowsIn(w Window) (n int64) {
	for i := range e.runs {
		if r := &e.runs[i]; r.Day < w.Day+w.Days && r.Day+r.Days > w.Day {
			n += r.Rows
		}
	}
	return n
}

// Up to 1/futureDivisor of a file's samples may lie in the future. If more do, the clock is assumed to be behind.
const futureDivisor = 10

// NewestBy returns the time of the newest sample, or now if only few samples lie after that.
func (e *Extent) NewestBy(now int64) int64 {
	ahead := int64(0)
	for i := range e.runs {
		if e.runs[i].From > now {
			ahead += e.runs[i].Rows
		}
	}
	if ahead*futureDivisor > RowsOf(e.runs) {
		return e.All.To
	}
	return min(e.All.To, now)
}
