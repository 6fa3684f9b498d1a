package rpc

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Outbox implements workerpb.WorkerHandler.
func (s *Server) Outbox(ctx context.Context, req *workerpb.OutboxRequest) (*workerpb.OutboxResponse, error) {
	wanted := outbox.Range{From: req.GetFrom(), Until: req.GetUntil()}
	page, err := s.local.Outbox(ctx, shard.ID(req.GetShard()), wanted)
	if err != nil {
		return nil, encodeFault(err)
	}
	m := &workerpb.OutboxResponse{
		HasReplica: page.HasReplica, State: page.State.Append(nil), LogTimeNanos: int64(page.LogTime),
	}
	for _, r := range page.Records {
		m.Records = append(m.Records, &workerpb.OutboxRecord{
			From: r.From, Until: r.Until, LogTimeNanos: int64(r.LogTime), Data: r.Data,
		})
	}
	return m, nil
}

// Outbox implements outbound.Node.
func (c *Client) Outbox(ctx context.Context, id shard.ID, wanted outbox.Range) (outbox.Page, error) {
	request := &workerpb.OutboxRequest{Shard: uint32(id), From: wanted.From, Until: wanted.Until}
	m, _, err := call(ctx, c, c.rpc.Outbox, request)
	if err != nil {
		return outbox.Page{}, fmt.Errorf("outbox of node %s: %w", c.node, err)
	}
	state := decbuf.Reader{Rest: m.GetState()}
	page := outbox.Page{
		HasReplica: m.GetHasReplica(), State: outbox.ReadState(&state), LogTime: time.Duration(m.GetLogTimeNanos()),
	}
	if state.Err() != nil {
		return outbox.Page{}, fmt.Errorf("decode the state of an outbox: %w: %w", errMessage, state.Err())
	}
	for _, r := range m.GetRecords() {
		page.Records = append(page.Records, outbox.Record{
			Range:   outbox.Range{From: r.GetFrom(), Until: r.GetUntil()},
			LogTime: time.Duration(r.GetLogTimeNanos()), Data: r.GetData(),
		})
	}
	return page, nil
}
