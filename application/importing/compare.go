package importing

import (
	"context"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// compare returns what a merge of rows would report now.
func (b *batch) compare(ctx context.Context, rows []int) (merge.Result, error) {
	stored := merge.Stored{Read: func(q rawdata.Query) (rawdata.Result, func(), error) {
		return b.Queries.Samples(ctx, inbound.SamplesRequest{Query: q})
	}}
	numbers := map[string]uint32{}
	want := make([]merge.Row, len(rows))
	for i, row := range rows {
		sample := b.req.Observations[row].At(0)
		number, known := numbers[sample.Series().Key()]
		if !known {
			number = uint32(len(stored.Series))
			numbers[sample.Series().Key()] = number
			stored.Series = append(stored.Series, merge.Extent{Series: sample.Series(), Newest: metric.TimestampMax})
		}
		want[i] = merge.Row{Series: number, At: sample.Timestamp(), Value: sample.Value()}
		if b.req.Identities != nil {
			want[i].Identity = b.req.Identities[row]
		}
	}
	plan, err := merge.Decide(b.mode, want, stored)
	return plan.Result, err
}

// preview is a dry run.
func (b *batch) preview(ctx context.Context) error {
	rows := b.rows(b.isCompared)
	found, err := b.compare(ctx, rows)
	b.note(rows, found)
	b.setFate(b.withFate(merge.Unknown), merge.Added)
	if b.mode == merge.History { // The other modes' clients compare closed days by dry runs.
		closed := b.Archive.Archive().Boundary().Closed
		for _, i := range b.withFate(merge.Added, merge.Replaced) {
			if b.req.Observations[i].At(0).Timestamp() < closed {
				b.reply.Fates[i] = merge.Rejected
				b.reply.Rejection = command.Archived.Fault()
			}
		}
	}
	return err
}

// findConflicts looks for those that a lost response would have named.
func (b *batch) findConflicts(ctx context.Context) error {
	if b.mode == merge.Replace {
		return nil
	}
	rows := b.rows(func(i int) bool {
		return b.reply.Fates[i] == merge.Unknown && (b.hasID(i) || b.mode == merge.Restore)
	})
	found, err := b.compare(ctx, rows)
	for i, fate := range found.Fates {
		if fate == merge.Conflict {
			b.reply.Fates[rows[i]] = fate
		}
	}
	return err
}
