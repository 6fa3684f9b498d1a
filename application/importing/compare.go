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
				b.reject(i, command.Archived.Fault())
			}
		}
	}
	return err
}

// checkUnknown looks at the rows whose fates the shards have not reported, after a lost response or for a known key. It
// finds the conflicts, and the rows that a key keeps from being stored.
func (b *batch) checkUnknown(ctx context.Context) error {
	isKeyed := b.req.Idempotency != nil
	if b.mode == merge.Replace && !isKeyed {
		return nil
	}
	rows := b.rows(func(i int) bool {
		return b.reply.Fates[i] == merge.Unknown && (b.hasID(i) || b.mode == merge.Restore || b.mode == merge.Replace)
	})
	found, err := b.compare(ctx, rows)
	for i, fate := range found.Fates {
		switch {
		case fate == merge.Conflict, fate == merge.Replaced && isKeyed:
			b.reply.Fates[rows[i]] = merge.Conflict
		case fate == merge.Added && isKeyed:
			b.reject(rows[i], errKeyApplied)
		}
	}
	return err
}
