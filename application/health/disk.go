package health

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// OpenFreeBytesMin must be free before a node opens its data: the Raft log then writes up to 64 MiB from its write
	// buffers to new files, and retries forever if they do not fit.
	OpenFreeBytesMin = 128 << 20

	diskPollInterval = time.Second
	diskLogInterval  = time.Minute
)

// ErrNoSpace marks the error of a node that failed because its disk is full.
var ErrNoSpace = errors.New("the disk of DATA_DIR is full")

// Disk watches the free space on the disk of the node's data. It is safe for concurrent use.
type Disk struct {
	Gauge         outbound.DiskGauge // nil: the data is in memory
	ReservedBytes int64              // writes are rejected when less is free
	Clock         outbound.Clock

	full, short atomic.Bool
}

// Free returns the free bytes, or nil if there is no disk or it cannot be measured.
func (d *Disk) Free() *int64 {
	if d.Gauge == nil {
		return nil
	}
	free, err := d.Gauge.FreeBytes()
	if err != nil {
		return nil
	}
	return &free
}

// IsFull reports the result of the last health check, for callers that must not wait for the disk.
func (d *Disk) IsFull() bool { return d.full.Load() }

// IsShort reports whether the last health check found less than twice ReservedBytes free. Data that the node can do
// without must then go, before writes are rejected.
func (d *Disk) IsShort() bool { return d.short.Load() }

// AwaitSpace returns once there is enough space to open the data, or with the cause when ctx ends. Meanwhile reporter
// shows what the node waits for.
func (d *Disk) AwaitSpace(
	ctx context.Context, timer outbound.Timer, reporter *Reporter, observer outbound.Observer,
) error {
	if d.Gauge == nil {
		return nil
	}
	for logged := time.Duration(-1); ; {
		free, err := d.Gauge.FreeBytes()
		if err != nil {
			return err
		}
		if free >= OpenFreeBytesMin {
			reporter.Waits(nil)
			return nil
		}
		reason := fmt.Sprintf("waits for space on the disk of DATA_DIR: %s are free, %s are needed; free some space, "+
			`or follow "Full disk" in the manual to refill this node from the others`,
			wholeMiB(free), wholeMiB(OpenFreeBytesMin))
		reporter.Waits(func() string { return reason })
		if now := d.Clock.Monotonic(); logged < 0 || now-logged >= diskLogInterval {
			logged = now
			observer.DiskSpaceWaiting(reason)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-timer.After(diskPollInterval):
		}
	}
}

func wholeMiB(bytes int64) string {
	if bytes < 1<<20 {
		return "0B"
	}
	return strconv.FormatInt(bytes>>20, 10) + "MiB"
}

// Explain adds ErrNoSpace to the error with which the node ended, if a restart would wait for space.
func (d *Disk) Explain(err error) error {
	if free := d.Free(); err == nil || free == nil || *free >= OpenFreeBytesMin {
		return err
	}
	return errors.Join(ErrNoSpace, err)
}

// findFull also updates IsFull and IsShort.
func (d *Disk) findFull() (problem string) {
	free := d.Free()
	if free != nil {
		problem = DiskFull(*free, d.ReservedBytes)
	}
	d.short.Store(free != nil && *free < 2*d.ReservedBytes)
	d.full.Store(problem != "")
	return problem
}

// findFilling returns a check that remembers the trend of the free space.
func (d *Disk) findFilling() func() string {
	var forecast Forecast
	return func() string {
		if free := d.Free(); free != nil {
			return forecast.DiskFilling(d.Clock.Monotonic(), *free, d.ReservedBytes)
		}
		return ""
	}
}
