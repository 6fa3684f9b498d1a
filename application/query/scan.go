package query

import (
	"cmp"
	"context"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Scan implements inbound.Queries.
func (s *Service) Scan(req inbound.ScanRequest) inbound.Cursor {
	s = s.forRequest(req.AllowPartial)
	c := s.newCursor(req.Selector, req.Requirement, rawdata.AnyOrder)
	return &scan{service: s, request: req, cursor: c, size: cursor.Small}
}

type scan struct {
	service *Service
	request inbound.ScanRequest
	cursor  *cursor.Cursor
	size    cursor.Size
}

// Next implements inbound.Cursor.
func (s *scan) Next(ctx context.Context, use func(*rawdata.Series) error) (more bool, err error) {
	memory, release, err := s.service.pool.budget(workload.With(ctx, s.service.class), s.request.Memory)
	if err != nil {
		return false, err
	}
	defer release()
	s.size.Samples = cmp.Or(s.request.PageSamples, s.size.Samples)
	page, err := s.cursor.Next(ctx, s.size, memory)
	s.size = cursor.Full
	for i := 0; i < len(page) && err == nil; i++ {
		err = use(&page[i])
	}
	return s.cursor.More(), err
}

// OmittedDays implements inbound.Cursor.
func (s *scan) OmittedDays() error { return s.service.omissions.Cause() }

func (s *Service) newCursor(of rawdata.Selector, need consistency.Requirement, order rawdata.Order) *cursor.Cursor {
	return cursor.New(limited{s}, s.target(consistency.Read{Requirement: need}), of, order)
}

// limited reads within the limits of a service, from the shards that each read needs.
type limited struct{ *Service }

// Read implements outbound.Reader.
func (l limited) Read(ctx context.Context, target reads.Target, op reads.Op) (result reads.Result, err error) {
	target.Shards = reads.Shards(op, l.placement)
	err = l.run(ctx, func(ctx context.Context) (err error) {
		result, err = l.shards.Read(ctx, target, op)
		return err
	})
	return result, err
}
