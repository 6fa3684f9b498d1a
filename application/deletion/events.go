package deletion

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Events deletes samples by their ID, and passes other deletions on. A query finds their series and timestamps; the
// shards then remove exactly those events, whatever was written beside them meanwhile.
type Events struct {
	inbound.Deletions
	Queries  inbound.Queries
	Importer inbound.Importer
	Recorder inbound.Recorder
	Cluster  Cluster
	Archive  Archive
}

// Archive records deletions for the days that it has.
type Archive interface {
	// Admit returns an error if a deletion could not be recorded now.
	Admit(ctx context.Context, req inbound.DeleteRequest) error
}

// Delete implements inbound.Deletions.
func (e Events) Delete(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	if d.Event.IsZero() {
		return e.Deletions.Delete(ctx, d)
	}
	found, err := e.find(ctx, d)
	if err != nil {
		return inbound.DeleteReply{}, err
	}
	if tombstone, needed := e.tombstoneOf(d); needed {
		if err := e.Archive.Admit(ctx, tombstone); err != nil {
			return inbound.DeleteReply{}, err
		}
	}
	reply, err := e.Importer.Import(ctx, inbound.ImportRequest{MayRead: true, RecordRequest: inbound.RecordRequest{
		Observations: found,
		Rule:         write.Merge(merge.Remove),
		Identities:   slices.Repeat([]merge.Identity{{ID: d.Event}}, len(found)),
	}})
	deleted := inbound.DeleteReply{Samples: uint64(reply.Overwritten), Counted: reply.Samples[merge.Unknown] == 0}
	if err != nil || (reply.Rejection != nil && reply.Samples[merge.Rejected] == len(found)) {
		return deleted, cmp.Or(err, reply.Rejection)
	}
	deleted, err = e.hide(ctx, d, deleted)
	return deleted, cmp.Or(err, reply.Rejection)
}

// hide extends a deletion to the archive's inactive versions, such as those of reopened days. It does not depend on
// what was found, so that a repetition completes a deletion that has failed here.
func (e Events) hide(
	ctx context.Context, d inbound.SeriesDeletion, deleted inbound.DeleteReply,
) (inbound.DeleteReply, error) {
	tombstone, needed := e.tombstoneOf(d)
	if !needed {
		return deleted, nil
	}
	if deleted.Samples == 0 && e.Cluster.State().Archive().HasUnseen(d.Range) {
		deleted.Counted = false // A count would say that nothing was deleted.
	}
	hidden, err := e.Recorder.Delete(ctx, tombstone)
	deleted.Unrecorded = hidden.Unrecorded
	return deleted, err
}

// tombstoneOf returns the request for the inactive versions, and whether there may be any.
func (e Events) tombstoneOf(d inbound.SeriesDeletion) (_ inbound.DeleteRequest, needed bool) {
	if state := e.Cluster.State(); state != nil && state.Enabled(cluster.MergeWrites) {
		needed = state.Archive().Enabled() || state.Archive().HasUnseen(d.Range)
	}
	selector := d.Selectors[0]
	return inbound.DeleteRequest{
		Metric: selector.Metric, Matchers: selector.Matchers, Range: d.Range, UnseenOnly: true, Event: d.Event,
	}, needed
}

// Preview implements inbound.Deletions.
func (e Events) Preview(ctx context.Context, d inbound.SeriesDeletion) ([]inbound.DeletionPreview, error) {
	if d.Event.IsZero() {
		return e.Deletions.Preview(ctx, d)
	}
	found, err := e.find(ctx, d)
	series := map[string]bool{}
	for _, o := range found {
		series[o.Series().Key()] = true
	}
	counts := inbound.MetricPreview{Name: d.Selectors[0].Metric, Series: len(series), Samples: uint64(len(found))}
	return []inbound.DeletionPreview{{Metrics: []inbound.MetricPreview{counts}, Exact: true}}, err
}

func (e Events) find(ctx context.Context, d inbound.SeriesDeletion) (found []metric.Observation, _ error) {
	if d.Range.From() == metric.TimestampMin || d.Range.To() == metric.TimestampMax {
		return nil, fault.Field("id", "is given without from and to", "the event's timestamp as both, or a range")
	}
	selector := rawdata.Selector{Metric: d.Selectors[0].Metric, Matchers: d.Selectors[0].Matchers, Range: d.Range}
	err := inbound.Drain(ctx, e.Queries.Scan(inbound.ScanRequest{Selector: selector}), func(s *rawdata.Series) {
		for _, row := range merge.AppendRows(nil, 0, s.Columns...) {
			if row.ID == d.Event && len(found) <= metric.BatchSamplesMax {
				o, _ := metric.NewRawObservationAt(s.Series, row.At, row.Value) // A stored sample is valid.
				found = append(found, o)
			}
		}
	})
	if len(found) > metric.BatchSamplesMax {
		return nil, metric.ErrTooManySamples
	}
	return found, err
}
