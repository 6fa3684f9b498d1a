package shardfile

import (
	"fmt"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Samples are removed from a sealed run by masking their series in it. What a series keeps of the run moves to the
// head, as a run of the same generation and window.

// maskWindows removes the series of a mask from the sealed runs whose windows lie in a span. It reads nothing, so
// their numbers of samples become bounds.
func (e *eraser) maskWindows(s metric.Interval, m *Mask) {
	for _, r := range e.runs {
		if r.File == nil || !s.Overlaps(r.times()) {
			continue
		}
		if m.Deletes {
			e.eraseMoved(r, m)
		}
		if r.isWithin(s) && r.isAffectedBy(m) {
			e.addMask(r, m)
		}
	}
}

// eraseMoved has the rows of a sealed run erased whose series have moved to the head, and are now being deleted there.
func (e *eraser) eraseMoved(r *Run, deletion *Mask) {
	isDeleted := func(id catalog.SeriesID) bool { return deletion.Series == nil || has(deletion.Series, id) }
	for _, moved := range r.Masks {
		if moved.Deletes || !slices.ContainsFunc(moved.Series, isDeleted) ||
			!slices.ContainsFunc(moved.Metrics, func(id catalog.MetricID) bool { return has(deletion.Metrics, id) }) {
			continue
		}
		if !slices.ContainsFunc(
			r.Masks,
			func(m *Mask) bool { return m.Deletes && slices.Equal(m.Series, moved.Series) },
		) {
			e.addMask(r, &Mask{Metrics: moved.Metrics, Series: moved.Series, Deletes: true})
		}
	}
}

// isAffectedBy reports whether a mask may remove further series from a sealed run. The cluster repeats the deletions
// of its own state all the time, and their masks must not pile up.
func (r Run) isAffectedBy(m *Mask) bool {
	if r.Rows == 0 || !r.MayHave(m.Metrics) {
		return false
	}
	return m.Series == nil || slices.ContainsFunc(m.Series, func(id catalog.SeriesID) bool {
		isHidden := func(old *Mask) bool { return has(old.Series, id) }
		return r.File.SeriesIn.Contains(int64(id)) && !slices.ContainsFunc(r.Masks, isHidden)
	})
}

func (e *eraser) addMask(r *Run, m *Mask) {
	r.Masks = append(slices.Clip(r.Masks), m)
	e.masked = true
}

// moveToHead masks the series of those remainders that are in sealed runs, and counts their samples in the head, to
// which the caller then writes them. left is ordered by run, and then by place.
func (e *eraser) moveToHead(left []remainder, why purpose) error {
	masks := map[*Run]*Mask{}
	for i, l := range left {
		sealed := l.run
		if sealed.File == nil {
			continue
		}
		if masks[sealed] == nil {
			masks[sealed] = &Mask{Deletes: why == deleting}
		}
		m, at := masks[sealed], l.chunks[0].Of
		m.Metrics, m.Series = append(m.Metrics, MetricAt(at)), append(m.Series, SeriesAt(at))
		head := e.headRunLike(sealed)
		for _, p := range l.chunks {
			sealed.Rows -= int64(p.Count)
			head.Rows += int64(p.Count)
			head.From, head.To = min(head.From, p.From), max(head.To, p.To)
		}
		if sealed.Rows < 0 {
			return fmt.Errorf("a sealed run of generation %d has too many samples: %w", sealed.Gen, ErrContent)
		}
		left[i].run = head
	}
	for sealed, m := range masks {
		slices.Sort(m.Series)
		m.Metrics = slices.Compact(m.Metrics)
		e.addMask(sealed, m)
	}
	return nil
}

// headRunLike returns the run of the head with the generation and window of a sealed one. It adds an empty one if there
// is none.
func (e *eraser) headRunLike(sealed *Run) *Run {
	like := Run{
		Gen: sealed.Gen, Day: sealed.Day, Days: sealed.Days, From: math.MaxInt64, To: math.MinInt64,
		Form: AsChunks, Rollups: sealed.Rollups,
	}
	if e.runs[like.key()] == nil {
		e.runs[like.key()] = &like
	}
	return e.runs[like.key()]
}
