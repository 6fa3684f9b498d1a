// Package process runs each statement in a separate process, which the node can kill at any time. The process requests
// the tables that the statement names, and the kernel bounds its memory, so a statement can neither exhaust the node's
// memory nor crash it. Before it sees the statement, the process sandboxes itself against files, the network, other
// processes and new privileges (confine_linux.go), so that a bug in DuckDB exposes nothing.
//
// The process is the node's own binary, started with Command as its argument: its main function must call RunChild when
// IsChild returns true.
package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.StatementEngine = (*Engine)(nil)

// overheadBytes is what a process needs in addition to DuckDB's memory and its samples.
const overheadBytes = 512 << 20

// pageBytes is the memory for the pages of scans in a process. Most have 16 MiB, but an export is a single page.
const pageBytes = 320 << 20

// spareIdleMax is how long a spare process waits for a statement. A node that receives no SQL has no such process.
const spareIdleMax = time.Hour

// Options configure an Engine.
type Options struct {
	// MemoryBytesMax bounds DuckDB's memory for one statement. All other limits on memory are multiples of it.
	MemoryBytesMax int64
	// Threads is the number of worker threads of a statement.
	Threads int
	// Now returns the time for now() in statements. Nil means the system clock.
	Now func() time.Time
	// Failed is called with the cause when a process exits without reporting an outcome.
	Failed func(error)
	// SandboxIncomplete is called once if the kernel does not support every part of the sandbox.
	SandboxIncomplete func(missing []string)
}

// Engine starts the processes. It is safe for concurrent use.
type Engine struct {
	options  Options
	warn     sync.Once     // about an incomplete sandbox
	wanted   chan struct{} // signals to Run that a statement has begun
	resident atomic.Int64  // bytes of all processes that run a statement
	mu       struct {
		sync.Mutex
		spare *sandbox // started for the next statement; nil if there is none
	}
}

// New returns an engine that re-executes this program for each statement.
func New(o Options) *Engine {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Engine{options: o, wanted: make(chan struct{}, 1)}
}

// Run keeps a spare process ready while statements keep arriving, until ctx ends. Without it, each statement waits for
// its process to start.
func (e *Engine) Run(ctx context.Context) error {
	defer e.discardSpare()
	var idle <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-idle:
			e.discardSpare()
		case <-e.wanted:
			idle = time.After(spareIdleMax)
			e.startSpare()
		}
	}
}

// startSpare starts a spare process, unless there is one. Statements wait for it, which is no slower than starting
// their own.
func (e *Engine) startSpare() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.spare == nil {
		e.mu.spare, _ = startSandbox(e.setup()) // the next statement tries again, and returns the error
	}
}

// takeSpare returns the spare process, or nil.
func (e *Engine) takeSpare() *sandbox {
	e.mu.Lock()
	defer e.mu.Unlock()
	spare := e.mu.spare
	e.mu.spare = nil
	return spare
}

func (e *Engine) discardSpare() {
	if spare := e.takeSpare(); spare != nil {
		spare.discard()
	}
}

func (e *Engine) setup() wire.Setup {
	memory := e.options.MemoryBytesMax
	return wire.Setup{
		Threads: e.options.Threads, MemoryBytesMax: memory,
		ProcessBytesMax: memory + duck.HeldBytesMax(memory) + pageBytes + overheadBytes,
	}
}

// begin returns a process that has been sent the statement.
func (e *Engine) begin(s statement.Statement) (*sandbox, error) {
	start := wire.Start{Text: s.Text(), Format: s.Format(), Now: e.options.Now()}
	spare := e.takeSpare()
	select {
	case e.wanted <- struct{}{}:
	default:
	}
	if spare != nil {
		if err := spare.messages.Send(start); err == nil {
			return spare, nil
		}
		spare.discard() // it exited while idle, for example under memory pressure
	}
	process, err := startSandbox(e.setup())
	if err == nil {
		_ = process.messages.Send(start) // the session detects if the process has exited
	}
	return process, err
}

// RunStatement implements outbound.StatementEngine. The process has exited when it returns.
func (e *Engine) RunStatement(
	ctx context.Context, s statement.Statement, source outbound.TableSource, to io.Writer,
) error {
	process, err := e.begin(s)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, process.kill)()
	if s.Format() == statement.JSON {
		to = &finiteJSON{to: to}
	}
	var tasks sync.WaitGroup
	watching, stopWatching := context.WithCancel(ctx)
	tasks.Go(func() {
		defer stopWatching() // the result ends with the process
		if _, err := io.Copy(to, process.result); err != nil {
			cancel(err)
		}
	})
	tasks.Go(func() {
		if err := e.watchMemory(watching, process.cmd.Process.Pid); err != nil {
			cancel(err)
		}
	})
	c := &session{
		from: wire.NewReader(process.requests), to: process.messages, source: source,
		scans: map[int]outbound.SampleScan{},
	}
	outcome, err := c.run(ctx)
	if err != nil {
		process.kill()
	}
	tasks.Wait()
	ended := process.wait()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errExited):
		return e.died(ended, &process.stderr)
	case err != nil:
		return err
	}
	if len(outcome.SandboxMissing) > 0 {
		e.warn.Do(func() { e.options.SandboxIncomplete(outcome.SandboxMissing) })
	}
	if outcome.Failed {
		return failure(outcome)
	}
	return ended
}

// errDied is returned for a statement whose process exited without reporting an outcome.
var errDied = fault.New(fault.Unprocessable, "statement_failed",
	"the statement made DuckDB fail; write it in another way")

// died returns the error for a process that exited without reporting an outcome.
func (e *Engine) died(ended error, stderr *prefixBuffer) error {
	cause := fmt.Errorf("a statement's process ended: %w: %s", ended, stderr.text)
	e.options.Failed(cause)
	if killed := (*exec.ExitError)(nil); errors.As(ended, &killed) && wasKilled(killed.ProcessState) ||
		stderr.isOutOfMemory() {
		return statement.ErrTooLarge.WithCause(cause)
	}
	return errDied.WithCause(cause)
}

// failure returns the error of a statement that failed.
func failure(o *wire.Outcome) error {
	if o.Kind == fault.Internal {
		return errors.New(o.Message)
	}
	err := fault.New(o.Kind, o.Code, o.Message)
	if o.Position > 0 {
		err = err.WithDetail(duck.DetailPosition, o.Position)
	}
	return err
}
