package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/system"
)

// transferTimeout bounds how long a stopping node tries to transfer the leadership of its Raft groups.
const transferTimeout = 3 * time.Second

// shutdownMax ends before the 60 seconds after which the systemd unit and the Kubernetes manifest kill a node.
const shutdownMax = 55 * time.Second

var errShutdownHangs = fmt.Errorf("the shutdown did not finish in %v", shutdownMax)

// Run serves until ctx ends or a task fails. Then it stops the tasks in order and closes everything. It returns nil
// after a graceful shutdown. If the data directory was replaced it stops nothing, and the process must exit.
func (n *Node) Run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	if n.welcome == nil {
		// Log, not Info: LOG_LEVEL must not hide where the node listens.
		n.logger.Log().Str(zerolog.LevelFieldName, zerolog.LevelInfoValue).Stringer("address", n.Addr()).
			Msg("listening")
	}
	// The tasks stop in this order, so that none stops while another one needs it.
	tasks := []*task{
		startTask(ctx, "http", func(ctx context.Context) error { return n.server.Serve(ctx, n.listener) }, fail),
		startTask(ctx, "postgres", n.servePostgres, fail),
		startTask(ctx, "quarantine", n.quarantine.Run, fail),
		startTask(ctx, "membership", n.runMember, fail),
		startTask(ctx, "problems", n.watchProblems, fail),
		startTask(ctx, "hangs", n.watchHangs, fail),
		startTask(ctx, "watchdog", n.watchdog.Run, fail),
		startTask(ctx, "reload", func(ctx context.Context) error { return n.reloader.Run(ctx, n.clock.Beat()) }, fail),
		startTask(ctx, "memory", system.NewReleaser(n.clock, n.clock.Beat()).Run, fail),
		startTask(ctx, "lending", func(ctx context.Context) error { return n.lender.Run(ctx, n.clock.Beat()) }, fail),
		startTask(ctx, "cache", func(ctx context.Context) error { return n.parquet.Run(ctx, n.clock.Beat()) }, fail),
		startTask(ctx, "directory", n.watchDirectory, fail),
	}
	failure := n.awaitStop(ctx, fail)
	if err := n.directoryReplaced(); err != nil {
		return err // As after a crash: a shutdown would flush, and DuckDB removes files by path when it closes.
	}
	n.health.Stopping()
	n.logger.Info().AnErr("cause", failure).Msg("stopping")
	err := errors.Join(failure, n.explainHang(awaitShutdown(func() error {
		if failure == nil {
			n.transferLeadership(ctx)
		}
		var errs []error
		for _, t := range tasks {
			errs = append(errs, t.stop())
		}
		return errors.Join(append(errs, n.links.Close(), n.close.run())...)
	})))
	if replaced := n.directoryReplaced(); replaced != nil {
		err = replaced // the cause of whatever has failed during the shutdown
	}
	n.logger.Info().Err(err).Msg("stopped")
	return err
}

// awaitShutdown runs stop for at most shutdownMax. Nothing interrupts a call that hangs, so the process must then exit.
func awaitShutdown(stop func() error) error {
	stopped := make(chan error, 1)
	go func() { stopped <- stop() }()
	select {
	case err := <-stopped:
		return err
	case <-time.After(shutdownMax):
		return errShutdownHangs
	}
}

// explainHang adds to the error of a shutdown that timed out what it waited for, and returns any other as it is.
func (n *Node) explainHang(err error) error {
	if !errors.Is(err, errShutdownHangs) {
		return err
	}
	if overdue := n.watchdog.Late().Overdue(); len(overdue) > 0 {
		err = fmt.Errorf("%w, because %v", err, overdue[0])
	} else {
		n.events.LogStacks()
	}
	return fmt.Errorf("%w; no acknowledged write is lost, and the log has the stacks of the goroutines", err)
}

// awaitStop waits until ctx ends, the cluster removes the node or the Raft log fails. It returns the failure that stops
// the node, if any.
func (n *Node) awaitStop(ctx context.Context, fail context.CancelCauseFunc) error {
	select {
	case err := <-n.logFailed:
		err = fmt.Errorf("the log failed: %w", err)
		fail(err)
		return err
	case <-n.removed:
		n.logger.Warn().Str("cluster", n.keyring.ClusterID()).
			Msg("this node was removed from the cluster, so it ends; empty its DATA_DIR to let it join again")
		fail(nil)
		return nil
	case <-ctx.Done():
		if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
			return cause
		}
		return nil
	}
}

// transferLeadership hands the Raft groups that this node leads to other nodes, to avoid elections.
func (n *Node) transferLeadership(ctx context.Context) {
	m := n.member.Load()
	if m == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), transferTimeout)
	defer cancel()
	m.leadership.TransferAll(ctx)
}

// task is a goroutine that runs as long as the node does.
type task struct {
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

// startTask runs a task until its stop is called. A task that returns earlier is a failure of the node.
func startTask(ctx context.Context, name string, run func(context.Context) error, fail context.CancelCauseFunc) *task {
	t := &task{ended: make(chan struct{})}
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t.cancel = cancel
	go func() {
		defer close(t.ended)
		err := run(own)
		if err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
		switch {
		case own.Err() != nil || ctx.Err() != nil:
			t.err = err
		case err != nil:
			fail(err)
		default:
			fail(fmt.Errorf("%s ended by itself", name))
		}
	}()
	return t
}

// stop ends the task, waits for it, and returns its error unless that was passed to fail.
func (t *task) stop() error {
	t.cancel()
	<-t.ended
	return t.err
}

// closers release open resources, in reverse order.
type closers []closer

type closer struct {
	what  string
	close func() error
}

func (c *closers) add(what string, closing func() error) {
	*c = append(*c, closer{what, closing})
}

// run closes everything, once.
func (c *closers) run() error {
	var errs []error
	for list := *c; len(list) > 0; list = list[:len(list)-1] {
		last := list[len(list)-1]
		if err := last.close(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", last.what, err))
		}
	}
	*c = nil
	return errors.Join(errs...)
}
