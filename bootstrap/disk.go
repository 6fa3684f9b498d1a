package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

const (
	// openFreeBytesMin must be free before a node opens its data: the Raft log then writes up to 64 MiB from its write
	// buffers to new files, and retries for ever when they do not fit.
	openFreeBytesMin = 128 << 20
	// diskFullPause is how long the Raft log waits before it retries a write on a full disk.
	diskFullPause = time.Second

	diskCheckInterval = time.Second
	diskLogInterval   = time.Minute
	diskFull          = "disk_full" // code of the problem, and of the writes that are refused for it
)

// pauseOnFullDisk slows down the Raft log, which retries at once.
func pauseOnFullDisk() { time.Sleep(diskFullPause) }

// wholeMiB rounds down to whole MiB, for messages.
func wholeMiB(bytes int64) config.ByteSize { return config.ByteSize(bytes >> 20 << 20) }

// awaitDiskSpace returns when the disk has enough space to open the data, or with the cause when ctx ends.
func (n *Node) awaitDiskSpace(ctx context.Context) error {
	if n.disk == nil {
		return nil
	}
	for logged := time.Duration(-1); ; {
		free, err := n.disk.FreeBytes()
		if err != nil {
			return err
		}
		if free >= openFreeBytesMin {
			n.health.Waits(nil)
			return nil
		}
		waits := fmt.Sprintf("waits for space on the disk of DATA_DIR: %v are free, %v are needed; free some space",
			wholeMiB(free), config.ByteSize(openFreeBytesMin))
		n.health.Waits(func() string { return waits })
		if now := n.clock.Monotonic(); logged < 0 || now-logged >= diskLogInterval {
			logged = now
			n.logger.Error().Msg("the node " + waits)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-n.clock.Beat().After(diskCheckInterval):
		}
	}
}

// errNoSpace is the error of a node that failed because its disk is full.
var errNoSpace = errors.New("the disk of DATA_DIR is full")

// explain adds errNoSpace to the error with which the node ended, if a new start would wait for space.
func (n *Node) explain(err error) error {
	if free := n.diskFree(); err == nil || free == nil || *free >= openFreeBytesMin {
		return err
	}
	return errors.Join(errNoSpace, err)
}

// startAnew replaces this process by a new one of the same program, with the same arguments and environment. After a failed write
// only a new process knows what is on the disk. It returns only if that fails.
func startAnew() error {
	path, err := os.Executable()
	if err == nil {
		err = unix.Exec(path, os.Args, os.Environ())
	}
	return fmt.Errorf("start anew: %w", err)
}

// diskFree returns how many bytes are free on the disk of the data, or nil if there is no disk or it cannot be read.
func (n *Node) diskFree() *int64 {
	if n.disk == nil {
		return nil
	}
	free, err := n.disk.FreeBytes()
	if err != nil {
		return nil
	}
	return &free
}
