package archive

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/optional"
)

// Recorder extends deletions to the archive.
type Recorder struct {
	inbound.Recorder // of the shards
	Cluster          Cluster
	Queries          inbound.Queries // of shards and archive
}

// Delete implements inbound.Recorder. The tombstone comes last, and covers the days that are closed by then: any day
// that is closed later is read from shards that have deleted.
func (r Recorder) Delete(ctx context.Context, req inbound.DeleteRequest) (reply inbound.DeleteReply, err error) {
	if req.Range == (aggregate.TimeRange{}) {
		req.Range = aggregate.AllTime()
	}
	before := r.Cluster.State().Archive()
	if req.UnseenOnly {
		reply.Counted, err = true, r.hide(ctx, req, before)
	} else {
		reply, err = r.delete(ctx, req)
		if fault.KindOf(err) == fault.NotFound && !req.Metric.IsClusterState() && before.HasUnseen(req.Range) {
			reply, err = inbound.DeleteReply{}, nil // The unseen days may have the metric.
		}
	}
	if err == nil && !req.Metric.IsClusterState() {
		reply.Unrecorded = r.Cluster.State().Archive().Unrecorded(*deletionOf(req))
	}
	return reply, err
}

// Admit returns an error if the inactive versions could not record a deletion now. It precedes the deletion in the
// shards.
func (r Recorder) Admit(ctx context.Context, req inbound.DeleteRequest) error {
	if err := r.Cluster.Fence(ctx); err != nil {
		return err
	}
	return r.Cluster.State().Archive().CheckInactive(*deletionOf(req))
}

func (r Recorder) delete(ctx context.Context, req inbound.DeleteRequest) (inbound.DeleteReply, error) {
	if req.Metric.IsZero() || req.Metric.IsClusterState() && len(req.Others) == 0 ||
		!r.Cluster.State().Archive().Enabled() {
		return r.deleteWithout(ctx, req)
	}
	if err := r.Admit(ctx, req); err != nil {
		return inbound.DeleteReply{}, err
	}
	s := r.Cluster.State().Archive()
	if !s.Enabled() {
		return r.deleteWithout(ctx, req)
	}
	if _, _, err := s.Apply(archive.Change{Delete: deletionOf(req), Rewinds: s.Rewinds}); err != nil {
		return inbound.DeleteReply{}, err // before anything is deleted
	}
	reply, known := r.countDropped(ctx, req, s.Dropped)
	local, err := r.deleteLocal(ctx, req, s.Dropped)
	missing := fault.KindOf(err) == fault.NotFound
	if err != nil && !missing {
		return local, err
	}
	if err := r.hide(ctx, req, s); err != nil {
		return inbound.DeleteReply{}, err
	}
	if missing && !known {
		return local, err
	}
	reply.Samples += local.Samples
	reply.Counted = reply.Counted && (local.Counted || missing) && r.Cluster.State().Archive().Dropped == s.Dropped
	return reply, nil
}

// deleteWithout deletes where this node knows of no archive, and needs the meta group's leader only for the days of a
// detached one. If one has been configured meanwhile and this node does not know it, the counts differ before the drop.
func (r Recorder) deleteWithout(ctx context.Context, req inbound.DeleteRequest) (inbound.DeleteReply, error) {
	reply, err := r.Recorder.Delete(ctx, req)
	if (err != nil && fault.KindOf(err) != fault.NotFound) || req.Metric.IsZero() || req.Metric.IsClusterState() {
		return reply, err
	}
	s := r.Cluster.State().Archive()
	if _, needed := r.inactiveChange(s, req); !needed && !s.Enabled() {
		return reply, err
	}
	return reply, cmp.Or(r.hide(ctx, req, s), err)
}

// inactiveChange returns the change that extends a deletion to the inactive versions, and whether they need it.
func (r Recorder) inactiveChange(s archive.State, req inbound.DeleteRequest) (archive.Change, bool) {
	c := archive.Change{
		DeleteInactive: deletionOf(req), Required: r.Cluster.State().Enabled(cluster.MergeWrites), Rewinds: s.Rewinds,
	}
	_, changed, err := s.Apply(c)
	return c, changed || err != nil
}

func deletionOf(req inbound.DeleteRequest) *archive.Deletion {
	return &archive.Deletion{
		Metrics: req.Metrics(), Matchers: req.Matchers, Range: req.Range, WholeRecords: req.WholeRecords,
		Event: req.Event,
	}
}

// hide records the tombstone of a deletion that began in the state before.
func (r Recorder) hide(ctx context.Context, req inbound.DeleteRequest, before archive.State) error {
	if err := r.Cluster.Fence(ctx); err != nil {
		return err
	}
	s := r.Cluster.State().Archive()
	if s.Rewinds != before.Rewinds && req.Range.From() < before.Dropped.Start() {
		return archive.ErrRewound // The shards may have got days in which they have not deleted.
	}
	// Inactive versions come first, so that the tombstone covers those that become active meanwhile.
	if c, needed := r.inactiveChange(s, req); needed {
		if err := r.Cluster.ChangeArchive(ctx, c); err != nil {
			return err
		}
		if s = r.Cluster.State().Archive(); s.Rewinds != c.Rewinds {
			return archive.ErrRewound
		}
	}
	d, ok := s.Covering(*deletionOf(req))
	// Unseen samples need a tombstone only if their days are becoming active.
	activates := before.Takeover.Pending() || s.Role != before.Role
	if !ok || (req.UnseenOnly && !activates) {
		return nil
	}
	return r.Cluster.ChangeArchive(ctx, archive.Change{Delete: &d, Rewinds: s.Rewinds})
}

// deleteLocal deletes from the days that are not dropped, so that a shard which is behind counts no sample again.
func (r Recorder) deleteLocal(
	ctx context.Context, req inbound.DeleteRequest, dropped archive.Day,
) (_ inbound.DeleteReply, err error) {
	from, to := max(req.Range.From(), dropped.Start()), req.Range.To()
	if from > to {
		return inbound.DeleteReply{}, fault.Newf(fault.NotFound, "metric_not_found",
			"metric %q has no series; check the name", req.Metric)
	}
	if req.Range, err = aggregate.NewTimeRange(&from, &to); err != nil {
		return inbound.DeleteReply{}, err
	}
	return r.Recorder.Delete(ctx, req)
}

// countDropped counts the selected samples that only the archive has, and reports whether a metric may exist. A store
// that is out of reach costs the count, not the deletion.
func (r Recorder) countDropped(
	ctx context.Context, req inbound.DeleteRequest, dropped archive.Day,
) (reply inbound.DeleteReply, known bool) {
	reply.Counted = true
	from, to := req.Range.From(), min(req.Range.To(), dropped.Start()-1)
	if dropped == archive.DayMin {
		return reply, false
	}
	counts := from <= to
	if !counts { // only whether the metric exists
		to = from
	}
	if deadline, has := ctx.Deadline(); has { // The deletion itself gets the other half.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	var archived optional.Archive
	for _, name := range req.Metrics() {
		n, err := r.count(archived.Allow(ctx), aggregate.QuerySpec{Metric: name, Matchers: req.Matchers}, from, to)
		switch {
		case fault.KindOf(err) == fault.NotFound && archived.Omitted() == nil:
			continue
		case err != nil || archived.Omitted() != nil:
			return inbound.DeleteReply{Counted: !counts}, true
		case !counts:
			return reply, true
		}
		reply.Samples += n
		known = true
	}
	return reply, known
}

func (r Recorder) count(ctx context.Context, spec aggregate.QuerySpec, from, to metric.Timestamp) (uint64, error) {
	var errRange error
	spec.Range, errRange = aggregate.NewTimeRange(&from, &to)
	q, err := aggregate.NewQuery(spec)
	if err = errors.Join(errRange, err); err != nil {
		return 0, err
	}
	result, err := r.Queries.Aggregate(ctx, inbound.AggregateRequest{
		Request: aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.Count}},
	})
	if err != nil {
		return 0, err
	}
	defer result.Release()
	if rows := result.Read(); rows.NextGroup() && rows.NextWindow() {
		return uint64(rows.Values[0].Number), nil
	}
	return 0, nil
}

// ShardRetainer sets the cut-offs of a shard, see retention.Proposer.
type ShardRetainer interface {
	Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error
}

// Retainer extends the cut-offs of shards to the archive.
type Retainer struct {
	Next    ShardRetainer
	Cluster Cluster
}

// Retain implements retention.Proposer. As with deletions, the archive follows the shard.
func (r Retainer) Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error {
	if err := r.Next.Retain(ctx, id, cutoffs); err != nil {
		return err
	}
	s, change := r.Cluster.State().Archive(), archive.Change{Expire: &archive.Cutoffs{Cutoffs: cutoffs}}
	if !s.Enabled() {
		return nil
	}
	if _, changed, err := s.Apply(change); !changed {
		return err
	}
	return r.Cluster.ChangeArchive(ctx, change)
}
