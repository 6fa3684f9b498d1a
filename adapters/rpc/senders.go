package rpc

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// ObserveSenders implements workerpb.WorkerHandler.
func (s *Server) ObserveSenders(
	ctx context.Context, req *workerpb.ObserveSendersRequest,
) (*workerpb.ObserveSendersResponse, error) {
	probes := make([]sender.Probe, len(req.GetProbes()))
	for i, p := range req.GetProbes() {
		probes[i] = sender.Probe{
			Series: p.GetSeries(), Attributes: p.GetAttributes(), StartNanos: p.GetStartNanos(),
			At: metric.Timestamp(p.GetAt()), Value: p.GetValue(), Applied: sender.Separation(p.GetApplied()),
			HasID: p.GetHasId(), IsProcess: p.GetIsProcess(), IsCounter: p.GetIsCounter(),
			ProcessID: p.GetProcessId(), ProcessStartNanos: p.GetProcessStartNanos(),
		}
	}
	verdicts, err := s.local.ObserveSenders(ctx, probes)
	if err != nil {
		return nil, encodeFault(err)
	}
	response := &workerpb.ObserveSendersResponse{Verdicts: make([]*workerpb.SenderVerdict, len(verdicts))}
	for i, v := range verdicts {
		response.Verdicts[i] = &workerpb.SenderVerdict{
			IsKnown: v.IsKnown, IsShared: v.IsShared, SharedFrom: int64(v.SharedFrom), Needs: uint32(v.Needs),
		}
	}
	return response, nil
}

// ObserveSenders implements outbound.Node.
func (c *Client) ObserveSenders(ctx context.Context, probes []sender.Probe) ([]sender.Verdict, error) {
	req := &workerpb.ObserveSendersRequest{Probes: make([]*workerpb.SenderProbe, len(probes))}
	for i, p := range probes {
		req.Probes[i] = &workerpb.SenderProbe{
			Series: p.Series, Attributes: p.Attributes, StartNanos: p.StartNanos, At: int64(p.At), Value: p.Value,
			Applied: uint32(p.Applied), HasId: p.HasID, IsProcess: p.IsProcess, IsCounter: p.IsCounter,
			ProcessId: p.ProcessID, ProcessStartNanos: p.ProcessStartNanos,
		}
	}
	response, _, err := call(ctx, c, c.rpc.ObserveSenders, req)
	if err != nil {
		return nil, fmt.Errorf("compare senders on node %s: %w", c.node, err)
	}
	verdicts := make([]sender.Verdict, len(response.GetVerdicts()))
	for i, v := range response.GetVerdicts() {
		verdicts[i] = sender.Verdict{
			IsKnown: v.GetIsKnown(), IsShared: v.GetIsShared(), SharedFrom: metric.Timestamp(v.GetSharedFrom()),
			Needs: sender.Separation(v.GetNeeds()),
		}
	}
	return verdicts, nil
}
