package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

// Run executes the program with the given arguments, which exclude its name, and returns the exit code. A running
// server shuts down gracefully when ctx ends. alerts is the rule file with the alerts about a cluster.
func Run(ctx context.Context, args []string, getenv func(string) string, alerts []byte, stdout, stderr io.Writer) int {
	if process.IsChild(args) {
		return process.RunChild()
	}
	getenv = config.RememberStoreVariables(getenv)
	return cli.Run(ctx, args, cli.Program{
		Options:  config.Options(),
		Limits:   config.Limits(),
		Version:  version(),
		Groups:   []string{commands.Data, commands.Cluster},
		Commands: clientCommands(getenv, alerts), //nolint:contextcheck // cobra passes ctx when it executes a command
		Serve: func(ctx context.Context, flags map[string]string) error {
			err := serve(ctx, func() (config.Config, error) { return config.Load(flags, getenv) }, getenv, stderr)
			if errors.Is(err, health.ErrNoSpace) && ctx.Err() == nil {
				// After a failed write, only a new process knows what is on the disk.
				signal.Ignore(syscall.SIGHUP) // which it inherits, unlike a handler
				err = errors.Join(err, system.Restart())
			}
			return err
		},
	}, stdout, stderr)
}

// Environment variables of Go's runtime. When one is set, the node does not override it.
const (
	goMemoryLimit = "GOMEMLIMIT"
	goHeapGrowth  = "GOGC"
	goThreads     = "GOMAXPROCS"
)

// serve runs a node with the configuration that read returns, until ctx ends. SIGHUP reloads the configuration.
func serve(
	ctx context.Context, read func() (config.Config, error), getenv func(string) string, stderr io.Writer,
) error {
	hangups := catchServerSignals(stderr)
	c, err := read()
	if err != nil {
		return err
	}
	if err := logging.SetLevel(c.LogLevel); err != nil {
		return err
	}
	restoreVariables := c.HideStoreVariables()
	defer restoreVariables()
	repeats := logging.NewRepeatFilter(c.LogWriter(stderr))
	defer repeats.Close()
	logger := logging.New(c.NodeID, repeats)
	system.BoundForeignRetention()
	if limit := c.Memory.GoLimit; limit > 0 && getenv(goMemoryLimit) == "" {
		debug.SetMemoryLimit(limit)
	}
	if runtime.GOMAXPROCS(0) > c.Memory.ThreadsMax() && getenv(goThreads) == "" {
		runtime.GOMAXPROCS(c.Memory.ThreadsMax()) // Pools of buffers and the workers of Raft follow it.
	}
	if getenv(goHeapGrowth) == "" {
		var pacing sync.WaitGroup
		defer pacing.Wait()
		running, stop := context.WithCancel(context.WithoutCancel(ctx))
		defer stop()
		pacing.Go(func() { system.PaceCollector(running, system.NewClock()) })
	}
	var welcome *cli.Welcome
	if c.WantsWelcome(stderr) {
		c.Welcome, welcome = true, c.NewWelcome(stderr, release())
	}
	logger.WithLevel(c.StartLogLevel()).Object("config", c).Str("version", version()).Msg("starting")
	c.WarnOfTokens(logger)
	c.WarnOfSizes(logger)
	node, err := NewNode(ctx, c, logger)
	if err != nil {
		return fmt.Errorf("start: %w", datadir.ExplainOwner(err, c.DataDir, os.Geteuid()))
	}
	node.welcome = welcome
	node.reloader.OnReload(func(c config.Config) error { return logging.SetLevel(c.LogLevel) }, "LOG_LEVEL")
	node.reloader.ReloadOn(hangups, read)
	err = node.Run(ctx)
	if errors.Is(err, lockedfs.ErrReplaced) {
		return err // The free space is that of another directory, in which the process must not start again.
	}
	return node.disk.Explain(datadir.ExplainOwner(err, c.DataDir, os.Geteuid()))
}

// exitSignal plus the number of a signal is the exit code of a process that the signal ended, as in shells.
const exitSignal = 128

// StopOn returns a context that the first signal cancels. The second signal calls exit with its exit code. signals
// needs a buffer of two and must stay registered, so that no signal is lost between the first and the second.
func StopOn(signals <-chan os.Signal, exit func(code int)) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() { // runs until the process ends
		<-signals
		cancel()
		exit(exitCodeOf(<-signals))
	}()
	return ctx
}

func exitCodeOf(s os.Signal) int {
	if number, ok := s.(syscall.Signal); ok {
		return exitSignal + int(number)
	}
	return exitSignal
}
