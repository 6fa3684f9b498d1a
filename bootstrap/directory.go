package bootstrap

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// directoryCheckInterval bounds how long a node goes on with the files that it has open after its data directory was
// replaced. Every change by path makes its own check.
const directoryCheckInterval = time.Second

// watchDirectory fails when the data directory has been replaced.
func (n *Node) watchDirectory(ctx context.Context) error {
	if n.guard == nil {
		<-ctx.Done()
		return nil
	}
	timer := n.clock.Beat()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.After(directoryCheckInterval):
		}
		if err := n.guard.Check(); errors.Is(err, lockedfs.ErrReplaced) {
			return err
		}
	}
}

// directoryReplaced returns, without blocking, the error of a check that has found the data directory replaced.
func (n *Node) directoryReplaced() error {
	if n.guard == nil {
		return nil
	}
	return n.guard.Err()
}
