// Package reserve keeps alerting working at the series limit and on a full disk.
//
// Both of its recorders wrap the one that stores the cluster's own samples. When that rejects a write, they repeat the
// part on which alerts depend with inbound.RecordRequest.UseReserve. Series does so at the series limit. Scrapes does
// so on a full disk, and also writes the scrape log, by which rules recognise gaps in scrapes.
package reserve

import (
	"context"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Series is a recorder that stores alert state, the scrape log and the nodes' own metrics beyond the series limits.
type Series struct {
	inbound.Recorder
	OwnJob string // the job that scrapes the nodes
}

// Record implements inbound.Recorder. It repeats only writes that have Rejections.
func (s Series) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	reply, err := s.Recorder.Record(ctx, req)
	if err != nil || req.UseReserve || req.Rejections == nil || !isSeriesLimit(req.Rejections.First) {
		return reply, err
	}
	var essential []int
	var rejected inbound.Rejections
	for _, i := range req.Rejections.Observations {
		if s.isEssential(req.Observations[i].Series()) {
			essential = append(essential, i)
		} else {
			rejected.Note(req.Rejections.First, i)
		}
	}
	*req.Rejections = rejected
	more, err := recordPart(ctx, s.Recorder, req, essential)
	reply.Stored += more.Stored
	return reply, err
}

func isSeriesLimit(err error) bool { return err != nil && fault.From(err).Code() == "series_limit" }

func (s Series) isEssential(series metric.Series) bool {
	name := series.Name()
	return name.IsClusterState() || rules.IsBookkeeping(name) || target.IdentityOf(series.Tags()).Job == s.OwnJob
}

// recordPart records some observations of a request with UseReserve, and adds those that are rejected to its
// Rejections.
func recordPart(
	ctx context.Context, next inbound.Recorder, req inbound.RecordRequest, indexes []int,
) (inbound.RecordReply, error) {
	if len(indexes) == 0 {
		return inbound.RecordReply{}, nil
	}
	part := req
	part.Observations, part.Rejections, part.UseReserve = make([]metric.Observation,
		len(indexes)), &inbound.Rejections{}, true
	for k, i := range indexes {
		part.Observations[k] = req.Observations[i]
	}
	reply, err := next.Record(ctx, part)
	for _, k := range part.Rejections.Observations {
		req.Rejections.Note(part.Rejections.First, indexes[k])
	}
	return reply, err
}
