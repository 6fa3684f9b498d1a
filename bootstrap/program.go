package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

// Run executes the program with its arguments, without its name, and returns the exit code. A running server stops in
// order when ctx ends. alerts is the rule file with the alerts about a cluster.
func Run(ctx context.Context, args []string, getenv func(string) string, alerts []byte, stdout, stderr io.Writer) int {
	if process.IsChild(args) {
		return process.RunChild()
	}
	return cli.Run(ctx, args, cli.Program{
		Options:  config.Options(),
		Limits:   config.Limits(),
		Version:  version(),
		Groups:   []string{commands.Data, commands.Cluster},
		Commands: clientCommands(getenv, alerts),
		Serve: func(ctx context.Context, flags map[string]string) error {
			err := serve(ctx, func() (config.Config, error) { return config.Load(flags, getenv) }, getenv, stderr)
			if errors.Is(err, errNoSpace) && ctx.Err() == nil {
				err = errors.Join(err, startAnew()) // to wait for space, and say so in /health
			}
			return err
		},
	}, stdout, stderr)
}

// Environment variables of Go's garbage collector. When one is set, the node does not override it.
const (
	goMemoryLimit = "GOMEMLIMIT"
	goHeapGrowth  = "GOGC"
)

// serve runs a node with the configuration that read returns until ctx ends. SIGHUP makes it read the configuration
// again.
func serve(ctx context.Context, read func() (config.Config, error), getenv func(string) string, stderr io.Writer) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // until the process ends, so that the signal never ends it
	c, err := read()
	if err != nil {
		return err
	}
	if err := logging.SetLevel(c.LogLevel); err != nil {
		return err
	}
	repeats := logging.NewRepeatFilter(c.LogWriter(stderr))
	defer repeats.Close()
	logger := logging.New(c.NodeID, repeats)
	if limit := c.GoMemory(); limit > 0 && getenv(goMemoryLimit) == "" {
		debug.SetMemoryLimit(limit)
	}
	if getenv(goHeapGrowth) == "" {
		var pacing sync.WaitGroup
		defer pacing.Wait()
		running, stop := context.WithCancel(context.WithoutCancel(ctx))
		defer stop()
		pacing.Go(func() { system.PaceCollector(running, system.NewClock()) })
	}
	welcome := newWelcome(c, stderr)
	c.Welcome = welcome != nil
	welcome.ordinary(logger).Object("config", c).Str("version", version()).Msg("starting")
	c.WarnOfTokens(logger)
	c.WarnOfSizes(logger)
	node, err := NewNode(ctx, c, logger)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	node.welcome = welcome
	node.reloader.OnReload(func(c config.Config) error { return logging.SetLevel(c.LogLevel) }, "LOG_LEVEL")
	node.reloader.ReloadOn(hangups, read)
	return node.explain(node.Run(ctx))
}
