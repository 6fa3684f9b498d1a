package rule

import (
	"fmt"
	"time"
)

const (
	// SparseWindows is how many windows with a single sample make a series sparse. Any series may have two in a row: at
	// its start and its end, or on both sides of an outage.
	SparseWindows = 3
	// pairsMax is how many windows in a row with two samples a sparse series may have. With more, it lacks a value
	// less than a tenth of the time, as after an occasional missed scrape.
	pairsMax = 9
	// endedGaps is how many of its own gaps a series must be silent to count as ended.
	endedGaps = 3
	// gapMax is how long a silent series is remembered, which bounds the memory for those that have ended.
	gapMax = 3 * time.Hour
)

// ChangeRange is the argument of a function that needs two samples of a series, such as rate.
type ChangeRange struct {
	Selector string // with its range
	Length   time.Duration
}

// Window is a ChangeRange at one time, in which a series has samples.
type Window struct {
	End     time.Time
	Samples int
}

// SeriesWindows are the windows of one series, oldest first.
type SeriesWindows struct {
	ID      uint64
	Labels  fmt.Stringer
	Windows []Window
}

// SparseSeries finds the series that keep arriving with a single sample in adjacent windows of a ChangeRange. It is
// indexed by their IDs, and holds only those that have lately had such a window.
type SparseSeries map[uint64]sparseRun

// sparseRun describes the windows of a series since it last had enough samples.
type sparseRun struct {
	singles   int           // windows with one sample
	pairs     int           // windows with two samples since the last of those
	last      time.Time     // the end of the last window
	gap       time.Duration // between the last two windows
	gapBefore time.Duration // the one before that
	labels    string        // set once the series is sparse
}

// Add takes the next windows of a series.
func (s SparseSeries) Add(series SeriesWindows) {
	run := s[series.ID]
	for _, w := range series.Windows {
		switch {
		case w.Samples == 1:
			run.singles++
			run.pairs = 0
		case w.Samples == 2 && run.pairs < pairsMax:
			run.pairs++
		default:
			run = sparseRun{}
		}
		run.gapBefore, run.gap = run.gap, w.End.Sub(run.last)
		run.last = w.End
	}
	if run.singles == 0 {
		delete(s, series.ID)
		return
	}
	if run.singles >= SparseWindows && run.labels == "" {
		run.labels = series.Labels.String()
	}
	s[series.ID] = run
}

// Sparseness summarizes the sparse series of a ChangeRange.
type Sparseness struct {
	Series  int
	Slowest string        // the labels of one of them
	Gap     time.Duration // between its samples, in whole windows
}

// Advance forgets the series that ended long before a time, up to which all windows were added. It returns the sparse
// ones that are still arriving.
func (s SparseSeries) Advance(to time.Time) (found Sparseness) {
	for id, run := range s {
		gap := min(run.gap, run.gapBefore) // one may be an outage
		switch silent := to.Sub(run.last); {
		case silent > gapMax:
			delete(s, id)
		case run.singles >= SparseWindows && silent <= endedGaps*gap:
			found.Series++
			if gap > found.Gap || (gap == found.Gap && run.labels < found.Slowest) {
				found.Slowest, found.Gap = run.labels, gap
			}
		}
	}
	return found
}
