package rpc

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Report implements workerpb.WorkerHandler. A node may only report about itself.
func (s *Server) Report(ctx context.Context, req *workerpb.ReportRequest) (*workerpb.ReportResponse, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	report, err := decodeReport(req)
	if err != nil {
		return nil, encodeFault(err)
	}
	peer, _ := ctx.Value(peerKey{}).(link.Peer)
	if peer.Node.ID() != report.Node || peer.Node.Incarnation() != report.Incarnation {
		return nil, encodeFault(fault.Newf(fault.Forbidden, "foreign_report", "node %s reports as %s", peer.Node.ID(),
			report.Node))
	}
	report.Key = peer.Node.Key()
	reply, err := s.local.Report(ctx, report)
	if err != nil {
		return nil, encodeFault(err)
	}
	return encodeReply(reply), nil
}

// ProposeMeta implements workerpb.WorkerHandler.
func (s *Server) ProposeMeta(
	ctx context.Context, req *workerpb.ProposeMetaRequest,
) (*workerpb.ProposeMetaResponse, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	outcome, err := s.local.ProposeMeta(ctx, req.GetCommand())
	if err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.ProposeMetaResponse{Outcome: outcome}, nil
}

// Reports implements workerpb.WorkerHandler.
func (s *Server) Reports(ctx context.Context, _ *workerpb.ReportsRequest) (*workerpb.ReportsResponse, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	reports, err := s.local.Reports(ctx)
	if err != nil {
		return nil, encodeFault(err)
	}
	return encodeHeard(reports), nil
}

// Shards implements workerpb.WorkerHandler.
func (s *Server) Shards(ctx context.Context, _ *workerpb.ShardsRequest) (*workerpb.ShardsResponse, error) {
	shards, err := s.local.Shards(ctx)
	if err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.ShardsResponse{Shards: encodeStatus(shards)}, nil
}

// Flush implements workerpb.WorkerHandler. It has no default timeout: only the caller's deadline or the loss of its
// connection cancels it.
func (s *Server) Flush(ctx context.Context, _ *workerpb.FlushRequest) (*workerpb.FlushResponse, error) {
	if err := s.local.Flush(ctx); err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.FlushResponse{}, nil
}

// Digest implements workerpb.WorkerHandler. Like Flush, it has no default timeout.
func (s *Server) Digest(ctx context.Context, req *workerpb.DigestRequest) (*workerpb.DigestResponse, error) {
	digest, err := s.local.DigestAt(ctx, shard.ID(req.GetShard()), req.GetMark())
	if err != nil {
		return nil, encodeFault(err)
	}
	return encodeDigest(digest), nil
}
