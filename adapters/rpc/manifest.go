package rpc

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// ReadManifest implements workerpb.WorkerHandler.
func (s *Server) ReadManifest(
	ctx context.Context, req *workerpb.ReadManifestRequest,
) (*workerpb.ReadManifestResponse, error) {
	v := req.GetVersion()
	version := archive.Version{Day: archive.Day(v.GetDay()), Attempt: v.GetAttempt(), Checksum: v.GetChecksum()}
	if err := s.local.ReadManifest(ctx, req.GetUrl(), version); err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.ReadManifestResponse{}, nil
}

// ReadManifest implements outbound.Node.
func (c *Client) ReadManifest(ctx context.Context, url string, v archive.Version) error {
	_, _, err := call(ctx, c, c.rpc.ReadManifest, &workerpb.ReadManifestRequest{
		Url: url, Version: &workerpb.ViewVersion{Day: int32(v.Day), Attempt: v.Attempt, Checksum: v.Checksum},
	})
	if err != nil {
		return fmt.Errorf("read a manifest on node %s: %w", c.node, err)
	}
	return nil
}
