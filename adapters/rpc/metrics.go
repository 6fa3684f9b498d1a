package rpc

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
)

// Metrics implements workerpb.WorkerHandler.
func (s *Server) Metrics(ctx context.Context, _ *workerpb.MetricsRequest) (*workerpb.MetricsResponse, error) {
	text, err := s.local.Metrics(ctx)
	if err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.MetricsResponse{Text: text}, nil
}

// Metrics implements outbound.Node.
func (c *Client) Metrics(ctx context.Context) ([]byte, error) {
	response, _, err := call(ctx, c, c.rpc.Metrics, &workerpb.MetricsRequest{})
	if err != nil {
		return nil, fmt.Errorf("metrics of node %s: %w", c.node, err)
	}
	return response.GetText(), nil
}
