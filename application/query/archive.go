package query

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

var _ outbound.Reader = (*Scanner)(nil)

// Limits on the scans of each workload.Class on this node. Further ones wait within their deadline. They do not count
// against ComputingMax, so that a slow store delays no query of recent data.
const (
	// ScansMax bounds the scans that compute. One that waits for the store does not count.
	ScansMax = 4
	// OpenScansMax bounds all that have begun, and so the memory and the files of those that wait.
	OpenScansMax = 32
)

const (
	// stallPoll is how often a scan looks whether the store stalls.
	stallPoll = 100 * time.Millisecond
	// stallMargin is how long before its deadline a scan gives up on a stalled store.
	stallMargin = time.Second
)

// Scanner reads the archive on this node, within its limits. It is safe for concurrent use.
type Scanner struct {
	files    outbound.ArchiveReader
	timer    outbound.Timer
	pool     *ResultMemory
	open     slots
	scanning slots
}

// NewScanner returns a scanner of files. Results for other nodes take memory of pool.
func NewScanner(files outbound.ArchiveReader, pool *ResultMemory, timer outbound.Timer) *Scanner {
	return &Scanner{files: files, timer: timer, pool: pool, open: newSlots(OpenScansMax), scanning: newSlots(ScansMax)}
}

// Read implements outbound.Reader for archived days.
func (s *Scanner) Read(ctx context.Context, target reads.Target, op reads.Op) (result reads.Result, err error) {
	op, release, err := s.pool.charge(ctx, op)
	if err != nil {
		return nil, err
	}
	defer release()
	err = s.run(ctx, *target.Days, func(ctx context.Context) (err error) {
		result, err = s.compute(ctx, *target.Days, op)
		return err
	})
	return result, err
}

func (s *Scanner) compute(ctx context.Context, view archive.View, op reads.Op) (reads.Result, error) {
	switch op := op.(type) {
	case reads.Partials:
		return s.files.ArchivePartials(ctx, view, op.Query)
	case reads.Samples:
		return s.files.ArchiveSamples(ctx, view, op.Query)
	case reads.PlanPage:
		return s.files.ArchivePlanPage(ctx, view, op.PageQuery)
	case reads.Pushdown:
		return s.files.ArchivePushdown(ctx, view, op.Query)
	case reads.Latest:
		sample, found, err := s.files.ArchiveLatest(ctx, view, op.Metric, op.Matchers)
		return reads.Newest{Sample: sample, Found: found}, err
	case reads.List:
		return s.files.ArchiveSeries(ctx, view, op.Listing)
	}
	return nil, reads.Unsupported(op)
}

// run calls scan, and ends it if it would wait for the store in vain.
func (s *Scanner) run(ctx context.Context, view archive.View, scan func(context.Context) error) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	var stall error
	var watcher panics.Group
	watcher.Go(func() {
		stall = s.awaitStall(ctx, view)
		cancel()
	})
	defer func() {
		cancel()
		watcher.Wait()
		if err != nil && stall != nil {
			err = stall
		}
	}()
	return s.inSlot(ctx, scan)
}

// awaitStall returns nil when ctx ends, or an error that names the store if that stalls: for an optional view when it
// does, and for another shortly before the deadline, while the gateway still listens.
func (s *Scanner) awaitStall(ctx context.Context, view archive.View) error {
	wait := stallPoll
	patience := outbound.StallAfter
	if deadline, has := ctx.Deadline(); has {
		left := time.Until(deadline)
		patience = max(min(patience, left/2), stallPoll)
		if !view.Optional {
			wait = left - min(stallMargin, left/4)
		}
	} else if !view.Optional {
		wait = DeadlineDefault
	}
	for ; ; wait = stallPoll {
		select {
		case <-ctx.Done():
			return nil
		case <-s.timer.After(wait):
		}
		if idle := s.files.Stalled(view.URL); idle >= patience {
			return fault.Newf(ErrTimeout.Kind(), ErrTimeout.Code(),
				"the archive's store %s has not responded for %v; check the store, or query only the days that "+
					"the shards have", view.URL, idle.Round(stallPoll))
		}
	}
}

// inSlot calls scan once a slot is free.
func (s *Scanner) inSlot(ctx context.Context, scan func(context.Context) error) error {
	select {
	case s.open.of(ctx) <- struct{}{}:
		defer func() { <-s.open.of(ctx) }()
	case <-ctx.Done():
		return classify(ctx, fmt.Errorf("wait for other scans of the archive: %w", context.Cause(ctx)))
	}
	if err := workload.InSlot(ctx, s.scanning.of(ctx), scan); err != nil {
		return classify(ctx, fmt.Errorf("read the archive: %w", err))
	}
	return nil
}
