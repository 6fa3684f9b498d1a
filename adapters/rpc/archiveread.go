package rpc

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Reads of the archive use the calls for shards, with a view in place of the shards.

// ArchivePartials implements outbound.ArchiveQuerier on the remote node.
func (c *Client) ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error) {
	return c.partials(ctx, encodeView(view), q)
}

// ArchiveSamples implements outbound.ArchiveQuerier on the remote node.
func (c *Client) ArchiveSamples(ctx context.Context, view archive.View, q rawdata.Query) (rawdata.Result, error) {
	return c.samples(ctx, encodeView(view), q)
}

// ArchiveLatest implements outbound.ArchiveQuerier on the remote node.
func (c *Client) ArchiveLatest(
	ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
) (metric.Sample, bool, error) {
	return c.latest(ctx, encodeView(view), name, matchers)
}

// ArchiveSeries implements outbound.ArchiveQuerier on the remote node.
func (c *Client) ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) ([]string, error) {
	return c.listSeries(ctx, encodeView(view), l)
}

// source is what shards and archive have in common; see outbound.ShardQuerier.
type source interface {
	Partials(ctx context.Context, read consistency.Read, q aggregate.Query) (aggregate.Table, error)
	Samples(ctx context.Context, read consistency.Read, q rawdata.Query) (rawdata.Result, error)
	Latest(
		ctx context.Context, read consistency.Read, name metric.Metric, matchers metric.Matchers,
	) (metric.Sample, bool, error)
	ListSeries(ctx context.Context, read consistency.Read, l metric.Listing) ([]string, error)
}

// source returns what a request reads on this node.
func (s *Server) source(m *workerpb.Read) (source, consistency.Read, error) {
	if m.GetArchive() == nil {
		read, err := decodeRead(m)
		return s.local, read, err
	}
	view, err := decodeView(m.GetArchive())
	return viewSource{s.local, view}, consistency.Read{}, err
}

// viewSource is the source for a view of the archive.
type viewSource struct {
	querier outbound.ArchiveQuerier
	view    archive.View
}

func (v viewSource) Partials(ctx context.Context, _ consistency.Read, q aggregate.Query) (aggregate.Table, error) {
	return v.querier.ArchivePartials(ctx, v.view, q)
}

func (v viewSource) Samples(ctx context.Context, _ consistency.Read, q rawdata.Query) (rawdata.Result, error) {
	return v.querier.ArchiveSamples(ctx, v.view, q)
}

func (v viewSource) Latest(
	ctx context.Context, _ consistency.Read, name metric.Metric, matchers metric.Matchers,
) (metric.Sample, bool, error) {
	return v.querier.ArchiveLatest(ctx, v.view, name, matchers)
}

func (v viewSource) ListSeries(ctx context.Context, _ consistency.Read, l metric.Listing) ([]string, error) {
	return v.querier.ArchiveSeries(ctx, v.view, l)
}

func encodeView(view archive.View) *workerpb.Read {
	m := &workerpb.ArchiveView{Url: view.URL}
	for _, v := range view.Versions {
		m.Versions = append(m.Versions,
			&workerpb.ViewVersion{Day: int32(v.Day), Attempt: v.Attempt, Checksum: v.Checksum})
	}
	for _, t := range view.Hidden.Tombstones {
		m.Tombstones = append(m.Tombstones, &workerpb.Selector{
			Metric: t.Metric.String(), Matchers: encodeMatchers(t.Matchers),
			From: int64(t.Range.From()), To: int64(t.Range.To()),
		})
	}
	for _, c := range view.Hidden.Cutoffs {
		cutoffs := &workerpb.ViewCutoffs{Default: int64(c.Default)}
		for _, rule := range c.Rules {
			cutoffs.Patterns = append(cutoffs.Patterns, rule.Pattern)
			cutoffs.Times = append(cutoffs.Times, int64(rule.Before))
		}
		m.Cutoffs = append(m.Cutoffs, cutoffs)
	}
	return &workerpb.Read{Archive: m}
}

func decodeView(m *workerpb.ArchiveView) (archive.View, error) {
	view := archive.View{URL: m.GetUrl()}
	for _, v := range m.GetVersions() {
		view.Versions = append(view.Versions,
			archive.Version{Day: archive.Day(v.GetDay()), Attempt: v.GetAttempt(), Checksum: v.GetChecksum()})
	}
	for _, t := range m.GetTombstones() {
		q, err := decodeSelectors([]*workerpb.Selector{t})
		if err != nil {
			return archive.View{}, err
		}
		s := q.Selectors()[0]
		view.Hidden.Tombstones = append(view.Hidden.Tombstones,
			archive.Tombstone{Metric: s.Metric, Matchers: s.Matchers, Range: s.Range})
	}
	for _, c := range m.GetCutoffs() {
		if len(c.GetPatterns()) != len(c.GetTimes()) {
			return archive.View{}, fmt.Errorf("decode cut-offs: %w", errMessage)
		}
		cutoffs := metric.Cutoffs{Default: metric.Timestamp(c.GetDefault())}
		for i, pattern := range c.GetPatterns() {
			cutoffs.Rules = append(cutoffs.Rules,
				metric.CutoffRule{Pattern: pattern, Before: metric.Timestamp(c.GetTimes()[i])})
		}
		view.Hidden.Cutoffs = append(view.Hidden.Cutoffs, cutoffs)
	}
	return view, nil
}

func encodeEdges(edges []aggregate.Edge) (list []*workerpb.Edge) {
	for _, e := range edges {
		list = append(list, &workerpb.Edge{
			SeriesKey: e.Series.Key(), FirstTime: int64(e.First.At), FirstValue: e.First.Value,
			LastTime: int64(e.Last.At), LastValue: e.Last.Value,
			Increase: e.Increase.High, Compensation: e.Increase.Low,
		})
	}
	return list
}

func decodeEdges(list []*workerpb.Edge, q aggregate.Query) (edges []aggregate.Edge, err error) {
	if len(list) == 0 {
		return nil, nil
	}
	edges = make([]aggregate.Edge, len(list))
	for i, m := range list {
		series, err := metric.ParseSeriesKey(m.GetSeriesKey())
		if err != nil || m.GetFirstTime() > m.GetLastTime() {
			return nil, fmt.Errorf("decode table: edge %d: %w", i, errMessage)
		}
		edges[i] = aggregate.Edge{
			Series:   series,
			First:    aggregate.Point{At: metric.Timestamp(m.GetFirstTime()), Value: m.GetFirstValue()},
			Last:     aggregate.Point{At: metric.Timestamp(m.GetLastTime()), Value: m.GetLastValue()},
			Increase: aggregate.Compensated{High: m.GetIncrease(), Low: m.GetCompensation()},
		}
	}
	return edges, q.ReserveEdges(edges)
}
