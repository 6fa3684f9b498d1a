package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// backUpNextDay makes an incremental backup, writes one more day, and measures the second backup.
func (a *aging) backUpNextDay(ctx context.Context) (err error) {
	if a.system().before { // It may have no incremental backups. The later steps need the same days.
		return a.writeNextDay(ctx)
	}
	store, err := os.MkdirTemp(a.trial.folder, "backups")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(store)) }()
	first, err := a.backUpIncrementally(ctx, store)
	if err != nil {
		return err
	}
	progress("first incremental backup: %s MB, %s CPU-seconds",
		formatFigure(first[rowNextBytes]), formatFigure(first[rowNextCPU]))
	if err := a.writeNextDay(ctx); err != nil {
		return err
	}
	second, err := a.backUpIncrementally(ctx, store)
	maps.Copy(a.figures, second)
	return err
}

func (a *aging) writeNextDay(ctx context.Context) error {
	a.history.days++
	a.history.end = a.history.end.Add(oneDay)
	if err := a.write(ctx, history{seed: a.history.seed + 1, days: 1, end: a.history.end}); err != nil {
		return err
	}
	return a.system().awaitIdle(ctx)
}

// backUpIncrementally runs the command. The first two backups remove no file, so the store grows by what is uploaded.
func (a *aging) backUpIncrementally(ctx context.Context, store string) (figures, error) {
	const interval = 20 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	before, err := diskBytes(store)
	if err != nil {
		return nil, err
	}
	s := a.system()
	cmd := exec.CommandContext(ctx, a.trial.binary, "backup", "create", "--incremental", store, "--server", s.urls[0])
	cmd.Env = []string{"AUTH_TOKEN=" + node.Token}
	cmd.Stdout = os.Stderr
	cmd.Stderr = os.Stderr
	cpu := s.cpu()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	mostMemory := watchHighest(ctx, interval, func() int64 {
		server, _ := node.MemoryOf(s.pids...)        // A node that has ended fails the command.
		command, _ := node.MemoryOf(cmd.Process.Pid) // It may have ended.
		return server.Anon + command.Anon
	})
	err = cmd.Wait()
	memory := mostMemory()
	if err != nil {
		return nil, fmt.Errorf("make an incremental backup: %w", err)
	}
	cpu = s.cpu() - cpu + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	after, err := diskBytes(store)
	return figures{
		rowNextBytes: float64(after-before) / 1e6, rowNextCPU: cpu.Seconds(),
		rowNextMemory: float64(memory) / float64(mebi),
	}, err
}
