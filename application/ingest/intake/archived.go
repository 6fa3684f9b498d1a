package intake

import (
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func (r rejection) isArchived() bool { return errors.Is(r.why, archive.ErrClosed) }

// ArchiveSource has the state of the archive: meta.View.
type ArchiveSource interface {
	// Archive returns, at once, the newest state that this node knows.
	Archive() archive.State
}

// Archived rejects samples of closed days, with Unprocessable (timestamp_archived). Shards check again by their own
// boundary.
func Archived(source ArchiveSource) Check {
	return func(outbound.Times) Rule {
		closed := source.Archive().Boundary().Closed
		if closed == metric.TimestampMin {
			return Rule{}
		}
		return Rule{
			PassFrom: closed, PassUntil: metric.TimestampMax + 1,
			Rejects: func(at metric.Timestamp, series metric.Series) bool {
				return at < closed && !series.Name().IsClusterState()
			},
			Why: func(r Rejected) error {
				samples := r.show()
				subject := fmt.Sprintf("%d of %d samples (sample %d of %s at %s) are", len(r.Indexes),
					len(r.Observations), samples[0].Index, samples[0].Metric, samples[0].Timestamp)
				oldest := closed
				for _, i := range r.Indexes {
					oldest = min(oldest, r.Observations[i].At(closed).Timestamp())
				}
				return archive.ClosedError(subject, oldest, closed).WithDetail("samples", samples)
			},
		}
	}
}
