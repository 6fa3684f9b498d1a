package query

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.ArchiveQuerier = (*Scanner)(nil)

// ScansMax bounds the scans of the archive that run on this node at once. Further ones wait within their deadline.
// They do not count against ComputingMax, so that a slow store delays no query of recent data.
const ScansMax = 4

// Scanner reads the archive on this node, within its limits. It is safe for concurrent use and owns no goroutine.
type Scanner struct {
	files    outbound.ArchiveQuerier
	pool     *ResultMemory
	scanning chan struct{}
}

// NewScanner returns a scanner of files. Results for other nodes take memory of pool.
func NewScanner(files outbound.ArchiveQuerier, pool *ResultMemory) *Scanner {
	return &Scanner{files: files, pool: pool, scanning: make(chan struct{}, ScansMax)}
}

// ArchivePartials implements outbound.ArchiveQuerier.
func (s *Scanner) ArchivePartials(
	ctx context.Context, view archive.View, q aggregate.Query,
) (table aggregate.Table, err error) {
	memory, release, err := s.pool.budget(ctx, q.MemoryBudget())
	if err != nil {
		return table, err
	}
	defer release()
	err = s.run(ctx, func() (err error) {
		table, err = s.files.ArchivePartials(ctx, view, q.WithMemoryBudget(memory))
		return err
	})
	return table, err
}

// ArchiveSamples implements outbound.ArchiveQuerier.
func (s *Scanner) ArchiveSamples(
	ctx context.Context, view archive.View, q rawdata.Query,
) (result rawdata.Result, err error) {
	memory, release, err := s.pool.budget(ctx, q.MemoryBudget())
	if err != nil {
		return nil, err
	}
	defer release()
	err = s.run(ctx, func() (err error) {
		result, err = s.files.ArchiveSamples(ctx, view, q.WithMemoryBudget(memory))
		return err
	})
	return result, err
}

// ArchiveLatest implements outbound.ArchiveQuerier.
func (s *Scanner) ArchiveLatest(
	ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
) (sample metric.Sample, found bool, err error) {
	err = s.run(ctx, func() (err error) {
		sample, found, err = s.files.ArchiveLatest(ctx, view, name, matchers)
		return err
	})
	return sample, found, err
}

// ArchiveSeries implements outbound.ArchiveQuerier.
func (s *Scanner) ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) (items []string, err error) {
	err = s.run(ctx, func() (err error) {
		items, err = s.files.ArchiveSeries(ctx, view, l)
		return err
	})
	return items, err
}

// run calls scan once a slot is free.
func (s *Scanner) run(ctx context.Context, scan func() error) error {
	select {
	case s.scanning <- struct{}{}:
		defer func() { <-s.scanning }()
	case <-ctx.Done():
		return classify(ctx, fmt.Errorf("wait for other scans of the archive: %w", context.Cause(ctx)))
	}
	if err := scan(); err != nil {
		return classify(ctx, fmt.Errorf("read the archive: %w", err))
	}
	return nil
}
