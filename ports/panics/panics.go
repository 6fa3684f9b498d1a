// Package panics confines a panic to the task in which it happens.
//
// Only a task that can discard its state calls Catch. The goroutines of Raft and storage never do: a replica whose
// state is unknown must stop.
package panics

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ErrPanic is the error of a task that panicked. Its cause, which only logs show, has the value and the stack.
var ErrPanic = fault.New(fault.Internal, "panic", "a panic occurred; report this bug with the stack in the node's log")

// Catch returns the error of do, or ErrPanic if it panics.
func Catch(do func() error) (err error) {
	defer func() {
		value := recover()
		if passed, ok := value.(*fault.Error); ok && passed.Is(ErrPanic) { // from Group.Wait
			err = passed
		} else if value != nil {
			err = ErrPanic.WithCause(fmt.Errorf("%v\n%s", value, debug.Stack()))
		}
	}()
	return do()
}

// Group is a sync.WaitGroup that passes a panic on to the goroutine that waits, as if that had done the work itself.
type Group struct {
	running sync.WaitGroup
	first   atomic.Pointer[error]
}

// Go calls do in a new goroutine.
func (g *Group) Go(do func()) {
	g.running.Go(func() {
		if err := Catch(func() error { do(); return nil }); err != nil {
			g.first.CompareAndSwap(nil, &err)
		}
	})
}

// Wait waits for all goroutines, and then panics if one of them did.
func (g *Group) Wait() {
	g.running.Wait()
	if err := g.first.Load(); err != nil {
		panic(*err)
	}
}
