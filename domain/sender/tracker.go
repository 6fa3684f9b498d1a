package sender

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// generationMax bounds the senders in each of a tracker's two generations, and so its memory to about 30 MiB.
	generationMax = 120_000
	// sendersPerSeriesMax bounds those of one series.
	sendersPerSeriesMax = 8
	// A sender is forgotten once its series has a point that is idleMax after its last one. Without a start time, its
	// return cannot be told from a restart, so it is forgotten after idleWithoutStartMax.
	idleMax             = 2 * time.Hour
	idleWithoutStartMax = 10 * time.Minute
	// handoverMax is how long a successor may run beside its predecessor before its first export.
	handoverMax = 5 * time.Minute
	// startJitterMax is how much two readings of one start time may differ, such as of a host's boot.
	startJitterMax = 2 * time.Second
	// simultaneousMax is less than the time in which a sender is replaced by another one.
	simultaneousMax = time.Second
	// jumpFactor is more than a counter that has run for handoverMax grows between two exports.
	jumpFactor = 2
)

// Tracker finds senders that write one series side by side. One that succeeds another, as after a restart, is no
// collision. Only the times of data points count, so late requests change nothing. The zero Tracker is ready. It is not
// safe for concurrent use.
type Tracker struct {
	current, previous map[uint64][]writer // by series
	writers           int                 // added to current
}

// writer is one sender of a series.
type writer struct {
	attributes  uint64
	process     process
	startNanos  int64
	first, last metric.Timestamp // of its data points
	seen        metric.Timestamp // last, or the time of a later probe that needed a separation
	value       float64          // at last
}

// process identifies the process of a writer, whatever attributes each Collector on its way adds.
type process struct {
	id         uint64
	startNanos int64
}

// processOf returns the process of a probe, or the zero value if the probe does not tell.
func processOf(p Probe) process {
	startNanos := cmp.Or(p.StartNanos, p.ProcessStartNanos)
	if !p.IsProcess || p.ProcessID == 0 || startNanos == 0 {
		return process{}
	}
	return process{id: p.ProcessID, startNanos: startNanos}
}

// Observe compares a probe with the earlier ones of its series. It notes the probe unless the verdict needs a
// separation, so a retry gets that verdict again.
func (t *Tracker) Observe(p Probe) Verdict {
	writers := slices.DeleteFunc(t.take(p.Series), func(w writer) bool { return w.isIdleAt(p.At) })
	arriving := writer{
		attributes: p.Attributes, process: processOf(p), startNanos: p.StartNanos,
		first: p.At, last: p.At, seen: p.At, value: p.Value,
	}
	own := slices.IndexFunc(writers, arriving.isSameSender)
	verdict := Verdict{IsKnown: len(writers) > 0}
	for i, other := range writers {
		if i != own {
			verdict = verdict.Join(compare(p, arriving, writers, own, other))
		}
	}
	switch {
	case verdict.Needs != None:
		if own >= 0 { // If the list is full, its points are rejected for as long as it sends them.
			writers[own].seen = max(writers[own].seen, p.At)
		}
	case own >= 0:
		writers[own] = writers[own].with(p)
	case len(writers) < sendersPerSeriesMax:
		writers = append(writers, arriving)
		t.writers++
	default: // The first one stays, so that it is recognized however many take turns.
		stalest := slices.MinFunc(writers[1:], func(a, b writer) int { return cmp.Compare(a.last, b.last) })
		writers[slices.IndexFunc(writers, stalest.isSameSender)] = arriving
	}
	t.current[p.Series] = writers
	return verdict
}

// take returns the writers of a series, for the current generation.
func (t *Tracker) take(series uint64) []writer {
	if t.current == nil || t.writers >= generationMax {
		t.previous = t.current
		t.current = map[uint64][]writer{}
		t.writers = 0
	}
	writers, found := t.current[series]
	if !found {
		writers = t.previous[series]
		t.writers += len(writers)
	}
	return writers
}

// compare returns the verdict for a probe and another of the writers of its series. own is the index of the probe's
// sender among them, or -1.
func compare(p Probe, arriving writer, writers []writer, own int, other writer) Verdict {
	before := arriving
	if own >= 0 {
		before = writers[own]
	}
	isStranger := own < 0 && !p.HasID && !p.IsBrief()
	fell := p.IsCounter && (arriving.contradicts(other) || before.contradicts(other))
	isSimultaneous := isStranger && arriving.isSimultaneous(other)
	// Forked workers without a PID show only by different points at the same moment, or by a counter that falls.
	hasOtherValue := math.Abs(p.Value-other.value) > 0
	hasConflict := p.At == other.last && hasOtherValue
	mayBeForked := fell || hasConflict || (isSimultaneous && p.At != other.last)
	isSameProcess := arriving.process != (process{}) && arriving.process == other.process
	if isSameProcess && !mayBeForked {
		return Verdict{}
	}
	hasRunBeside := isStranger && arriving.hasRunBeside(other, fell)
	if !isSimultaneous && !hasRunBeside && !before.takesTurns(p.At, other, own < 0) {
		return Verdict{}
	}
	verdict := Verdict{IsShared: true, SharedFrom: min(p.At, max(before.since(), other.since()))}
	differs := other.attributes != p.Attributes

	// Two senders may report the same quantity, which must not count twice.
	var isOtherQuantity bool
	if p.IsCounter {
		hasJumped := hasRunBeside && max(p.Value, other.value) > jumpFactor*min(p.Value, other.value)
		isOtherQuantity = p.IsProcess || fell || hasJumped
	} else {
		isOtherQuantity = hasOtherValue && (p.IsProcess || (differs && !p.HasID))
	}
	if !isSimultaneous && !isOtherQuantity {
		return verdict
	}
	switch {
	case differs && p.Applied < ByAttributes:
		verdict.Needs = ByAttributes
	case p.StartNanos != other.startNanos && p.Applied < ByStartTime:
		verdict.Needs = ByStartTime
	}
	return verdict
}

func (w writer) isSameSender(other writer) bool {
	return w.attributes == other.attributes && w.startNanos == other.startNanos
}

func (w writer) isIdleAt(at metric.Timestamp) bool {
	if w.startNanos == 0 {
		return at-w.seen > micros(idleWithoutStartMax)
	}
	return at-w.seen > micros(idleMax)
}

// since returns the time from which the writer is known to have run.
func (w writer) since() metric.Timestamp { return cmp.Or(startOf(w.startNanos), w.first) }

func (w writer) with(p Probe) writer {
	w.process = cmp.Or(processOf(p), w.process)
	w.first = min(w.first, p.At)
	w.seen = max(w.seen, p.At)
	if p.At >= w.last {
		w.last = p.At
		w.value = p.Value
	}
	return w
}

// contradicts reports whether a counter would fall between the last points of two writers.
func (w writer) contradicts(other writer) bool {
	return (w.last < other.last && w.value > other.value) || (w.last > other.last && w.value < other.value)
}

// takesTurns reports whether a point extends the writer's time into that of another one.
func (w writer) takesTurns(at metric.Timestamp, other writer, isFirstPoint bool) bool {
	switch {
	case isFirstPoint:
		return other.first < other.last && other.first <= at && at <= other.last
	case at > w.last:
		return other.first <= at && w.last <= other.last
	case at < w.first:
		return other.first <= w.first && at <= other.last
	}
	return false // a retry, or a late point
}

// isSimultaneous reports whether different resources were read at one moment, as a Collector reads its containers.
func (w writer) isSimultaneous(other writer) bool {
	return w.attributes != other.attributes && w.startsWith(other) &&
		max(w.last-other.last, other.last-w.last) < micros(simultaneousMax)
}

// hasRunBeside reports whether the writer with the later point had run for too long to be the successor of the other.
// Its total would count as growth.
func (w writer) hasRunBeside(other writer, fell bool) bool {
	earlier, later := other, w
	if w.last < other.last {
		earlier, later = w, other
	}
	return w.startNanos != 0 && other.startNanos != 0 && (fell || !w.startsWith(other)) &&
		earlier.last-startOf(later.startNanos) > micros(handoverMax)
}

// startsWith reports whether two writers may mean the same start time.
func (w writer) startsWith(other writer) bool {
	return time.Duration(w.startNanos-other.startNanos).Abs() <= startJitterMax
}
