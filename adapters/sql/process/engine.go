// Package process runs statements in separate processes, which the node can kill at any time. A process requests
// the tables that the statement names, and the kernel bounds its memory, so a statement can neither exhaust the node's
// memory nor crash it. Before it sees a statement, the process sandboxes itself against files, the network, other
// processes and new privileges (confine_linux.go), so that a bug in DuckDB exposes nothing. It runs one statement at a
// time, and only those of one caller (pool.go).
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

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.StatementEngine = (*Engine)(nil)

// overheadBytes is what a process needs in addition to DuckDB's memory and its samples.
const overheadBytes = 512 << 20

// pageBytes is the memory for the pages of scans in a process. Most have 16 MiB, but an export is a single page.
const pageBytes = 320 << 20

const (
	// workerBytesMin is the part of DuckDB's memory that a worker thread needs for its own hash tables and buffers.
	workerBytesMin = 32 << 20
	// workerStackBytes is for the stacks of a worker thread and of a thread of Go's runtime. They are hardly used, but
	// count in full against the limit of the process.
	workerStackBytes = 2 * (8 << 20)
)

// Options configure an Engine.
type Options struct {
	// MemoryBytesMax is DuckDB's memory for one statement, which may use more while others leave it. All limits on
	// memory are multiples of it.
	MemoryBytesMax int64
	// Account is charged with the memory of the running processes. It may be nil.
	Account aggregate.MemoryBudget
	// IdleBytesMax bounds the processes that wait for their caller's next statement, each of which counts as
	// IdleProcessBytesMax. With 0, each statement has a process of its own.
	IdleBytesMax int64
	// IdleAccount is charged with their memory, and they end when it cannot cover them. It may be nil.
	IdleAccount aggregate.MemoryBudget
	// Gate admits the patterns and queries that statements compute. It may be nil.
	Gate *admit.Gate
	// Threads bounds the worker threads of a statement. It gets fewer if MemoryBytesMax is too small for them.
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
	warn     sync.Once    // about an incomplete sandbox
	resident atomic.Int64 // bytes of all processes that run a statement
	pool     *pool
}

// New returns an engine that re-executes this program to run statements.
func New(o Options) *Engine {
	if o.Now == nil {
		o.Now = time.Now
	}
	threads := max(1, min(int64(o.Threads), o.MemoryBytesMax/workerBytesMin))
	setup := wire.Setup{
		Threads: int(threads), MemoryBytesMax: o.MemoryBytesMax,
		ProcessBytesMax: ResidentFactor*o.MemoryBytesMax + pageBytes + overheadBytes + threads*workerStackBytes,
	}
	return &Engine{options: o, pool: newPool(setup, o.IdleBytesMax, o.IdleAccount)}
}

// Run maintains the processes that wait for statements, and ends them when ctx ends.
func (e *Engine) Run(ctx context.Context) error {
	e.pool.run(ctx)
	return nil
}

// begin returns a process that has been sent the statement.
func (e *Engine) begin(ctx context.Context, s statement.Statement) (*sandbox, error) {
	o := s.Options()
	start := wire.Start{
		Text: s.Text(), Format: s.Format(), Now: e.options.Now(), Dialect: o.Dialect, Parameters: o.Parameters,
		Session: o.Session,
	}
	if waiting := e.pool.take(o.Caller); waiting != nil {
		if err := waiting.begin(ctx, o.Caller, start); err == nil {
			return waiting, nil
		}
		_ = waiting.end() // it exited while idle, for example under memory pressure
	}
	process, err := startSandbox(e.pool.setup)
	if err == nil {
		_ = process.begin(ctx, o.Caller, start) // the session detects if the process has exited
	}
	return process, err
}

// RunStatement implements outbound.StatementEngine. The process is idle or has exited when it returns.
func (e *Engine) RunStatement(
	ctx context.Context, s statement.Statement, source outbound.TableSource, to io.Writer,
) error {
	process, err := e.begin(ctx, s)
	if err != nil {
		return err
	}
	if s.Format() == statement.JSON {
		to = &finiteJSON{to: to}
	}
	outcome, err := e.serve(ctx, process, source, to)
	if err != nil {
		ended := process.end()
		if errors.Is(err, errExited) {
			return e.died(ended, &process.stderr)
		}
		return err
	}
	if process.isReusableAfter(outcome) {
		e.pool.put(process)
	} else {
		_ = process.end() // reports that it was killed
	}
	if len(outcome.SandboxMissing) > 0 {
		e.warn.Do(func() { e.options.SandboxIncomplete(outcome.SandboxMissing) })
	}
	if outcome.Failed {
		return failure(outcome)
	}
	return nil
}

// serve serves the requests of a process, copies its result and watches its memory, until its statement has ended.
func (e *Engine) serve(
	ctx context.Context, process *sandbox, source outbound.TableSource, to io.Writer,
) (*wire.Outcome, error) {
	result := resultPipe{process.result}
	if err := result.begin(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	keepAlive := context.AfterFunc(ctx, process.kill)
	admitted, ticket := e.options.Gate.Open(ctx, admit.Options{})
	defer ticket.Close()
	c := &session{
		from: process.requests, to: process.messages, source: source, ticket: ticket, scans: map[int]openScan{},
	}
	var tasks sync.WaitGroup
	watching, stopWatching := context.WithCancel(ctx)
	tasks.Go(func() {
		defer stopWatching() // the result ends with the statement
		if err := c.copyResult(to, result); err != nil {
			cancel(err)
		}
	})
	tasks.Go(func() {
		var err error
		if process.peakBytes, err = e.watchMemory(watching, process.cmd.Process.Pid); err != nil {
			cancel(err)
		}
	})
	outcome, err := c.run(admitted)
	if err == nil {
		err = result.finish()
	}
	if err != nil {
		process.kill()
	}
	tasks.Wait()
	keepAlive()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return outcome, err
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
		err = err.WithDetail(tree.DetailPosition, o.Position)
	}
	return err
}
