package health

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

var _ progress.Watchdog = (*Watchdog)(nil)

// watchdogTick is the time between two looks at all loops. No tick counts for more, however late it is, so that a pause
// of the process makes nothing overdue.
const watchdogTick = time.Second

// StepObserver receives what a Watchdog finds, for the log.
type StepObserver interface {
	// StepOverdue reports a step that has become overdue.
	StepOverdue(s hang.Step)
	// LogStacks logs the stacks of all goroutines.
	LogStacks()
	// LongestGap reports a gap in a step's progress that has used more of its allowance than any before of its kind.
	LongestGap(kind hang.Kind, gap, allowance time.Duration)
}

// Watchdog finds the steps of this node's loops that make no progress. It is safe for concurrent use.
type Watchdog struct {
	clock    outbound.Clock
	timer    outbound.Timer
	observer StepObserver
	late     atomic.Pointer[hang.Steps]
	mu       struct {
		sync.Mutex
		loops map[*watchedLoop]struct{}
	}
}

// NewWatchdog returns a watchdog. Run does its work.
func NewWatchdog(clock outbound.Clock, timer outbound.Timer, observer StepObserver) *Watchdog {
	w := &Watchdog{clock: clock, timer: timer, observer: observer}
	w.mu.loops = map[*watchedLoop]struct{}{}
	w.late.Store(new(hang.Steps))
	return w
}

// Watch implements progress.Watchdog.
func (w *Watchdog) Watch(kind hang.Kind, subject string) progress.Loop {
	l := &watchedLoop{watchdog: w, kind: kind, subject: subject}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.loops[l] = struct{}{}
	return l
}

// Late returns, without blocking, the step of each kind that is furthest beyond its allowance, or within hang.Notice of
// it. The caller must not modify them.
func (w *Watchdog) Late() hang.Steps { return *w.late.Load() }

// Run watches until ctx ends.
func (w *Watchdog) Run(ctx context.Context) error {
	var longest [hang.Kinds]float64 // share of the allowance
	for last := w.clock.Monotonic(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-w.timer.After(watchdogTick):
		}
		now := w.clock.Monotonic()
		var late hang.Steps
		for kind, g := range w.worstGaps(min(now-last, watchdogTick)) {
			if g.age == 0 {
				continue
			}
			if share := float64(g.age) / float64(g.allowance); share > longest[kind] && g.age < g.allowance {
				longest[kind] = share
				w.observer.LongestGap(hang.Kind(kind), g.age, g.allowance)
			}
			if g.left() <= hang.Notice {
				late = append(late,
					hang.Step{Kind: hang.Kind(kind), Subject: g.subject, Age: g.age, Overdue: g.left() <= 0})
			}
		}
		w.announce(*w.late.Swap(&late), late)
		last = now
	}
}

// worstGaps ages the running steps, and returns the one of each kind that has the least time left.
func (w *Watchdog) worstGaps(passed time.Duration) (worst [hang.Kinds]gap) {
	w.mu.Lock()
	loops := slices.Collect(maps.Keys(w.mu.loops))
	w.mu.Unlock()
	for _, l := range loops {
		if g := l.sample(passed); g.age > 0 && g.isWorseThan(worst[l.kind]) {
			worst[l.kind] = g
		}
	}
	return worst
}

// announce logs the steps that have become overdue. One hang often causes others, so the stacks are logged only for the
// first, and again if the node's service is affected after its maintenance.
func (w *Watchdog) announce(before, now hang.Steps) {
	before, now = before.Overdue(), now.Overdue()
	for _, s := range now {
		if !before.IsOverdue(s.Kind) {
			w.observer.StepOverdue(s)
		}
	}
	isFirst := len(before) == 0 && len(now) > 0
	if isFirst || (before.Urgency() == hang.Maintenance && now.Urgency() > hang.Maintenance) {
		w.observer.LogStacks()
	}
}

// gap is the time since the last progress of a step.
type gap struct {
	subject        string
	age, allowance time.Duration
}

func (g gap) left() time.Duration { return g.allowance - g.age }

// isWorseThan orders equal gaps by their subjects, so that messages and reports keep naming the same one.
func (g gap) isWorseThan(other gap) bool {
	return other.age == 0 || g.left() < other.left() || (g.left() == other.left() && g.subject < other.subject)
}

// watchedLoop implements progress.Loop. It only counts, so that a step reads no clock.
type watchedLoop struct {
	watchdog *Watchdog
	kind     hang.Kind
	subject  string
	running  atomic.Bool
	count    atomic.Uint64
	timeout  atomic.Int64 // of the current wait
	mu       struct {
		sync.Mutex
		followed []*progress.Meter
	}

	// These belong to the watchdog's goroutine.
	seen uint64
	age  time.Duration
}

// Begin implements progress.Loop.
func (l *watchedLoop) Begin() {
	l.Advance()
	l.running.Store(true)
}

// Advance implements progress.Loop.
func (l *watchedLoop) Advance() { l.Await(0) }

// Await implements progress.Loop.
func (l *watchedLoop) Await(timeout time.Duration) {
	l.count.Add(1)
	l.timeout.Store(int64(timeout))
}

// Follow implements progress.Loop.
func (l *watchedLoop) Follow(m *progress.Meter) (stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.followed = append(l.mu.followed, m)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		i := slices.Index(l.mu.followed, m)
		l.mu.followed = slices.Delete(l.mu.followed, i, i+1)
	}
}

// End implements progress.Loop.
func (l *watchedLoop) End() { l.running.Store(false) }

// Close implements progress.Loop.
func (l *watchedLoop) Close() {
	l.watchdog.mu.Lock()
	defer l.watchdog.mu.Unlock()
	delete(l.watchdog.mu.loops, l)
}

// sample ages the step unless it has made progress since the last call.
func (l *watchedLoop) sample(passed time.Duration) gap {
	timeout := time.Duration(l.timeout.Load()) // first: Await shortens it only after it has counted
	count := l.count.Load()
	l.mu.Lock()
	for _, m := range l.mu.followed {
		count += m.Count()
	}
	l.mu.Unlock()
	if l.running.Load() && count == l.seen {
		l.age += passed
	} else {
		l.age = 0
	}
	l.seen = count
	return gap{subject: l.subject, age: l.age, allowance: l.kind.Allowance() + timeout}
}
