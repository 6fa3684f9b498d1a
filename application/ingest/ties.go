package ingest

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var errKeepTies = fault.New(fault.Conflict, "upgrade_needed",
	"a replacement with several samples at one timestamp needs format level 5, and nothing was replaced; "+
		"once all nodes run this version, send POST /cluster/upgrade")

// groupTies returns a request with KeepTies as the log needs it: samples with the same series and timestamp are
// adjacent, in their original order. Without such samples it is a plain replacement, which every format level has.
func (r *Recorder) groupTies(req inbound.RecordRequest) (inbound.RecordRequest, error) {
	if slices.ContainsFunc(req.Observations, func(o metric.Observation) bool { return !o.Timed() }) {
		return req, fault.Field("timestamp", "is missing", "the timestamp of the samples to replace")
	}
	order := func(a, b metric.Observation) int {
		return cmp.Or(
			cmp.Compare(a.At(0).Timestamp(), b.At(0).Timestamp()),
			cmp.Compare(a.Series().Key(), b.Series().Key()),
		)
	}
	if !req.Special && req.Rejections == nil {
		req.Observations = slices.SortedStableFunc(slices.Values(req.Observations), order)
	}
	req.KeepTies = false
	for i := 1; i < len(req.Observations) && !req.KeepTies; i++ {
		req.KeepTies = order(req.Observations[i-1], req.Observations[i]) == 0
	}
	if req.KeepTies && (r.options.Features == nil || !r.options.Features.Enabled(cluster.KeepTies)) {
		return req, errKeepTies
	}
	return req, nil
}
