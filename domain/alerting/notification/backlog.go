package notification

import (
	"slices"
	"time"
)

const (
	// FiringsMax bounds the firings of one alert that wait for delivery.
	FiringsMax = 64
	// skewMax is how far the cluster time of another node may be ahead.
	skewMax = 5 * time.Second
)

// Change is the start or the end of a firing. Its JSON is stored.
type Change struct {
	At          time.Time         `json:"at"`
	Queued      time.Time         `json:"queued"` // since when it is owed, not counting silences
	Annotations map[string]string `json:"annotations,omitempty"`
}

// Firing is one period in which an alert fires. Its JSON is stored.
type Firing struct {
	Start Change  `json:"start"`
	End   *Change `json:"end,omitempty"` // nil while the alert is firing
	// Supersedes says that the resolution of the previous firing was not sent, so the receiver needs that of this one.
	Supersedes bool `json:"supersedes,omitempty"`
}

// Observation is the state of an alert at an evaluation. An alert that the evaluation does not list has only Ended.
type Observation struct {
	Fired       time.Time // in whole milliseconds
	Ended       time.Time // zero while it is firing
	Annotations map[string]string
}

// Backlog is the queue of one alert's notifications. The zero value is empty.
type Backlog struct {
	Progress Progress
	// Firings are those that are not done, oldest first. All but the last have ended. While Progress is open, it refers
	// to the first.
	Firings []Firing
}

// Latest returns the start of the newest firing that is known, done or not.
func (b *Backlog) Latest() time.Time {
	if len(b.Firings) == 0 {
		return b.Progress.Fired
	}
	return b.Firings[len(b.Firings)-1].Start.At
}

// IsAheadOf reports whether the backlog has a change that is later than an evaluation, which is therefore stale. A
// change in the future does not count: the clocks were set back since.
func (b *Backlog) IsAheadOf(evaluated, now time.Time) bool {
	changed := b.Latest()
	if n := len(b.Firings); n > 0 && b.Firings[n-1].End != nil {
		changed = b.Firings[n-1].End.At
	}
	return changed.After(evaluated) && !changed.After(now.Add(skewMax))
}

// Observe queues the changes that an observation shows, and reports whether there were any. It leaves Progress and the
// first firing in place, so it may be called during a delivery.
func (b *Backlog) Observe(o Observation, now time.Time) (changed bool) {
	latest := b.Latest()
	refired := o.Fired.After(latest)
	if n := len(b.Firings); n > 0 && b.Firings[n-1].End == nil {
		if !refired && o.Ended.IsZero() {
			return false
		}
		end := Change{At: o.Ended, Queued: now, Annotations: o.Annotations}
		if refired {
			end.At = o.Fired
		}
		if end.Annotations == nil {
			end.Annotations = b.Firings[n-1].Start.Annotations
		}
		b.Firings[n-1].End, changed = &end, true
	}
	if !o.Ended.IsZero() {
		return changed
	}
	start := Change{At: o.Fired, Queued: now, Annotations: o.Annotations}
	if !refired {
		// It was resolved while its rule was missing, and has fired all along. A later start gives it a new key.
		start.At = time.UnixMilli(max(now.UnixMilli(), latest.UnixMilli()+1)).UTC()
	}
	b.Firings = append(b.Firings, Firing{Start: start})
	return true
}

// Trim drops the oldest firings beyond FiringsMax, except the first, and returns how many.
func (b *Backlog) Trim() int {
	excess := max(len(b.Firings)-FiringsMax, 0)
	if excess > 0 {
		b.Firings = slices.Delete(b.Firings, 1, 1+excess)
	}
	return excess
}

// Advance moves Progress to the next firing if there is one to send. It reports whether that superseded a resolution.
func (b *Backlog) Advance() (superseded bool) {
	if b.Progress.Phase == Delivered && len(b.Firings) > 1 {
		b.Complete()
		b.Firings[0].Supersedes, superseded = true, true
	}
	if !b.Progress.IsOpen() && len(b.Firings) > 0 {
		b.Progress = Progress{Fired: b.Firings[0].Start.At, Phase: Pending}
	}
	return superseded
}

// Silence takes the place of Advance while the alert is silenced. It drops the firings that ended before they were
// sent, and reports whether there were any. What is left starts to age when the silence ends.
func (b *Backlog) Silence(now time.Time) (changed bool) {
	if b.Progress.Phase == Pending && b.Firings[0].End != nil {
		b.Complete()
		if !b.Firings[0].Supersedes {
			b.Complete()
		}
		changed = true
	}
	before := len(b.Firings)
	b.Firings = slices.DeleteFunc(b.Firings, func(f Firing) bool {
		return f.End != nil && f.Start.At.After(b.Progress.Fired)
	})
	for i := range b.Firings {
		f := &b.Firings[i]
		f.Start.Queued = now
		if f.End != nil {
			f.End.Queued = now
		}
	}
	return changed || len(b.Firings) < before
}

// Next returns the change to send next, or nil if there is none before Advance is called. It is the start of the firing
// if Progress is Pending, and otherwise its end.
func (b *Backlog) Next() *Change {
	switch {
	case b.Progress.Phase == Pending:
		return &b.Firings[0].Start
	case b.Progress.Phase == Delivered && len(b.Firings) == 1:
		return b.Firings[0].End
	default:
		return nil
	}
}

// Complete moves Progress past the notification that it refers to, which is delivered or given up.
func (b *Backlog) Complete() {
	if b.Progress.Phase == Pending {
		b.Progress.Phase = Delivered
		return
	}
	b.Progress.Phase, b.Firings = Done, slices.Delete(b.Firings, 0, 1)
}

// Len returns how many notifications are owed. Of the resolutions only the last counts: the others are superseded.
func (b *Backlog) Len() int {
	n := len(b.Firings)
	if n > 0 && b.Firings[n-1].End != nil {
		n++
	}
	if b.Progress.Phase == Delivered {
		n--
	}
	return n
}

// Merge adopts the progress and the firings that another node has stored, and keeps the later firings of b. Where the
// stored firings lack the one that stored.Progress refers to, as those of release 078e8c6 do, it adds one.
func (b *Backlog) Merge(stored Backlog, now time.Time) {
	p := stored.Progress
	all := slices.Concat(stored.Firings, b.Firings)
	if p.IsOpen() {
		all = append(all, Firing{Start: Change{At: p.Fired, Queued: now}})
	}
	slices.SortStableFunc(all, func(x, y Firing) int { return x.Start.At.Compare(y.Start.At) })
	b.Progress, b.Firings = p, nil
	for _, f := range all {
		last := len(b.Firings) - 1
		switch {
		case f.Start.At.Before(p.Fired) || f.Start.At.Equal(p.Fired) && !p.IsOpen():
			continue
		case last >= 0 && f.Start.At.Equal(b.Firings[last].Start.At):
			if b.Firings[last].End == nil {
				b.Firings[last].End = f.End
			}
			continue
		case last >= 0 && b.Firings[last].End == nil:
			b.Firings[last].End = &Change{At: f.Start.At, Queued: now, Annotations: b.Firings[last].Start.Annotations}
		}
		b.Firings = append(b.Firings, f)
	}
}
