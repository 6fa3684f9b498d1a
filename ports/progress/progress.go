// Package progress is the port through which long-lived loops report their steps to the node's watchdog.
//
// A loop calls Begin and End around each step. The step travels in the context of its calls, so that any code which
// finishes a part of it can call Advance. Outside a step, the functions that take a context do nothing.
package progress

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/hang"
)

// Watchdog finds steps that make no progress.
type Watchdog interface {
	// Watch registers a loop, which is idle until Begin. It does not block.
	Watch(kind hang.Kind, subject string) Loop
}

// Loop is a loop that takes one step at a time. Its methods are cheap, safe for concurrent use, and do not block.
type Loop interface {
	// Begin starts a step, which is overdue once it has made no progress for the allowance of its kind.
	Begin()
	// Advance reports that a part of the step is finished. Using CPU time, or polling, is no progress.
	Advance()
	// Await is Advance before a wait that has a timeout. The next allowance begins when the timeout ends.
	Await(timeout time.Duration)
	// Follow counts the progress in a meter as the step's own, until stop is called. It is for a wait without a
	// timeout, which hangs only if the work that it waits for does.
	Follow(m *Meter) (stop func())
	// End ends the step.
	End()
	// Close ends the step, if there is one, and the registration.
	Close()
}

// Watch registers a loop. Without a watchdog, nothing watches it.
func Watch(w Watchdog, kind hang.Kind, subject string) Loop {
	if w == nil {
		return unwatched{}
	}
	return w.Watch(kind, subject)
}

// Run calls do as the only step of a loop.
func Run(ctx context.Context, w Watchdog, kind hang.Kind, subject string, do func(context.Context)) {
	loop := Watch(w, kind, subject)
	defer loop.Close()
	loop.Begin()
	do(With(ctx, loop))
	loop.End()
}

type unwatched struct{}

func (unwatched) Begin()               {}
func (unwatched) Advance()             {}
func (unwatched) Await(time.Duration)  {}
func (unwatched) Follow(*Meter) func() { return func() {} }
func (unwatched) End()                 {}
func (unwatched) Close()               {}

// Meter counts the progress of work that steps may have to wait for, such as the holders of a lock. The zero value is
// ready, and safe for concurrent use.
type Meter struct{ count atomic.Uint64 }

// Advance counts progress.
func (m *Meter) Advance() { m.count.Add(1) }

// Count returns a number that rises with each progress.
func (m *Meter) Count() uint64 { return m.count.Load() }

// Track returns a context whose progress also counts in the meter.
func (m *Meter) Track(ctx context.Context) context.Context {
	outer := scopeOf(ctx)
	return context.WithValue(ctx, scopeKey{}, &scope{loop: outer.loop, meter: m, outer: outer})
}

// scope is what a context reports its progress to: a loop, and a list of meters.
type scope struct {
	loop  Loop
	meter *Meter // nil at the end of the list
	outer *scope
}

type scopeKey struct{}

var noScope = &scope{loop: unwatched{}}

func scopeOf(ctx context.Context) *scope {
	if s, ok := ctx.Value(scopeKey{}).(*scope); ok {
		return s
	}
	return noScope
}

// With returns a context for the steps of a loop. Work that outlives a step must not get it.
func With(ctx context.Context, loop Loop) context.Context {
	return context.WithValue(ctx, scopeKey{}, &scope{loop: loop})
}

// Advance is Loop.Advance for the step of a context, and Meter.Advance for the meters that track it.
func Advance(ctx context.Context) {
	s := scopeOf(ctx)
	s.loop.Advance()
	for ; s.meter != nil; s = s.outer {
		s.meter.Advance()
	}
}

// Await is Advance before a wait that has a timeout; see Loop.Await.
func Await(ctx context.Context, timeout time.Duration) {
	Advance(ctx)
	scopeOf(ctx).loop.Await(timeout)
}

// Follow is Loop.Follow for the step of a context.
func Follow(ctx context.Context, m *Meter) (stop func()) { return scopeOf(ctx).loop.Follow(m) }
