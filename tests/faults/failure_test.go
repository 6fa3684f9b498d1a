package faults

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// faultDuration is how long a phase may go on after the first failed call. It covers three attempts of a flush.
const faultDuration = 4 * time.Second

// errNotReached means that a run did not make the recorded call, which happens to those of background work.
var errNotReached = errors.New("the call was not made")

// failure is an I/O error.
type failure struct {
	operation

	call  int // which call of the operation fails, from 1; 0 for all
	errno syscall.Errno
}

// failuresOf returns the failures of an operation that was recorded so many times.
func (r *rig) failuresOf(o operation, calls int) []failure {
	failures := []failure{{operation: o, errno: syscall.EIO}}
	if o.op == fleet.OpWrite {
		failures = append(failures, failure{operation: o, errno: syscall.ENOSPC})
	}
	for _, i := range r.randomFor(o.kind + string(o.op)).Perm(calls)[:min(calls, *depth)] {
		failures = append(failures, failure{operation: o, call: i + 1, errno: syscall.EIO})
	}
	return failures
}

func (f failure) name() string {
	switch {
	case f.call != 0:
		return fmt.Sprintf("once:%s:%s:%d", f.op, f.kind, f.call)
	case f.errno == syscall.ENOSPC:
		return fmt.Sprintf("full:%s:%s", f.op, f.kind)
	default:
		return fmt.Sprintf("lasting:%s:%s", f.op, f.kind)
	}
}

// try runs the phase with the failure. Once the disk works again, the nodes must do so too, without an operator.
func (f failure) try(ctx context.Context, r *rig, p phase) error {
	if err := f.inject(ctx, r, p); err != nil {
		return fmt.Errorf("during the fault: %w", err)
	}
	early := r.cutPower()
	r.restarts = len(r.fleet.Nodes)
	err := r.run(ctx, (*rig).serveAll, retry(write(finalBatch)), retry((*rig).flush), retry((*rig).read))
	if err != nil {
		return fmt.Errorf("after the fault: %w", err)
	}
	if err := r.checkState(ctx, r.cutPower()); err != nil {
		return fmt.Errorf("after the fault, a flush and a power cut: %w", err)
	}
	if f.op != fleet.OpSync {
		return nil
	}
	// The flush would hide that something was acknowledged in spite of a failed fsync.
	if err := r.checkState(ctx, early); err != nil {
		return fmt.Errorf("after the fault and a power cut: %w", err)
	}
	return nil
}

// inject runs the phase and reads while calls fail. Requests may fail and nodes exit, but no result may be wrong.
func (f failure) inject(ctx context.Context, r *rig, p phase) error {
	faulty, cancel := context.WithCancel(ctx)
	defer cancel()
	var calls int
	var end *time.Timer
	err := p.begin(ctx, r, *ignoreSyncs, func(o operation, _ *volume) syscall.Errno {
		if o != f.operation {
			return 0
		}
		calls++
		if f.call != 0 && f.call != calls {
			return 0
		}
		if end == nil {
			end = time.AfterFunc(faultDuration, cancel)
		}
		return f.errno
	})
	if err != nil {
		return err
	}
	r.restarts = 1 // A second start meets what the first one has done about the error.
	err = errors.Join(onlyViolation(r.run(faulty, p.steps...)), onlyViolation(r.read(ctx)))
	r.disk.observe(nil)
	if err == nil && end == nil {
		return errNotReached
	}
	return err
}
