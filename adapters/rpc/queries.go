package rpc

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
)

// Queries implements workerpb.WorkerHandler.
func (s *Server) Queries(ctx context.Context, _ *workerpb.QueriesRequest) (*workerpb.QueriesResponse, error) {
	queries, err := s.local.Queries(ctx)
	if err != nil {
		return nil, encodeFault(err)
	}
	return encodeQueries(queries), nil
}

// EndQuery implements workerpb.WorkerHandler.
func (s *Server) EndQuery(ctx context.Context, req *workerpb.EndQueryRequest) (*workerpb.EndQueryResponse, error) {
	ended, err := s.local.EndQuery(ctx, req.GetId())
	if err != nil {
		return nil, encodeFault(err)
	}
	return &workerpb.EndQueryResponse{Ended: uint32(ended)}, nil
}

// Queries implements outbound.Node.
func (c *Client) Queries(ctx context.Context) (running.Report, error) {
	response, _, err := call(ctx, c, c.rpc.Queries, &workerpb.QueriesRequest{})
	if err != nil {
		return running.Report{}, fmt.Errorf("queries of node %s: %w", c.node, err)
	}
	return decodeQueries(response), nil
}

// EndQuery implements outbound.Node.
func (c *Client) EndQuery(ctx context.Context, id string) (int, error) {
	response, _, err := call(ctx, c, c.rpc.EndQuery, &workerpb.EndQueryRequest{Id: id})
	if err != nil {
		return 0, fmt.Errorf("end a query of node %s: %w", c.node, err)
	}
	return int(response.GetEnded()), nil
}

func encodeQueries(r running.Report) *workerpb.QueriesResponse {
	m := &workerpb.QueriesResponse{Running: encodeWatched(r.Running), Slowest: encodeWatched(r.Slowest)}
	for _, t := range r.Totals {
		m.Totals = append(m.Totals, &workerpb.QueryTotal{
			Route: t.Route, Text: t.Text, Count: t.Count, TookNanos: int64(t.Took), SlowestNanos: int64(t.Slowest),
			SamplesRead: t.SamplesRead,
			Caller:      t.Caller,
		})
	}
	return m
}

func decodeQueries(m *workerpb.QueriesResponse) running.Report {
	r := running.Report{Running: decodeWatched(m.GetRunning()), Slowest: decodeWatched(m.GetSlowest())}
	for _, t := range m.GetTotals() {
		r.Totals = append(r.Totals, running.Total{
			Route: t.GetRoute(), Text: t.GetText(), Count: t.GetCount(), Took: time.Duration(t.GetTookNanos()),
			Slowest: time.Duration(t.GetSlowestNanos()), SamplesRead: t.GetSamplesRead(), Caller: t.GetCaller(),
		})
	}
	return r
}

func encodeWatched(queries []running.Query) (list []*workerpb.WatchedQuery) {
	for _, q := range queries {
		list = append(list, &workerpb.WatchedQuery{
			Id: q.ID, Node: q.Node, Route: q.Route, Text: q.Text, Span: q.Span, Started: q.Started.UnixMicro(),
			TookNanos: int64(q.Took), SamplesRead: q.SamplesRead, Code: q.Code, Caller: q.Caller,
		})
	}
	return list
}

func decodeWatched(list []*workerpb.WatchedQuery) (queries []running.Query) {
	for _, q := range list {
		queries = append(queries, running.Query{
			ID: q.GetId(), Node: q.GetNode(), Route: q.GetRoute(), Text: q.GetText(), Span: q.GetSpan(),
			Started: time.UnixMicro(q.GetStarted()).UTC(), Took: time.Duration(q.GetTookNanos()),
			SamplesRead: q.GetSamplesRead(), Code: q.GetCode(),
			Caller: q.GetCaller(),
		})
	}
	return queries
}
