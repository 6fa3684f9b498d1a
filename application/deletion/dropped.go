package deletion

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// droppedCount is what the days that only the archive has contribute to a part.
type droppedCount struct {
	outbound.Deleted

	mayHaveMetric bool // one of the part's metrics exists, or the store could not say
}

// countDropped counts the selected samples that only the archive has. A store that is unreachable costs the count, not
// the deletion. active is what admit has returned.
func (s *Service) countDropped(ctx context.Context, p part, active *archive.State) (result droppedCount) {
	result.Counted = true
	if active == nil || active.Dropped == archive.DayMin {
		return result
	}
	from, to := p.Range.From(), min(p.Range.To(), active.Dropped.Start()-1)
	counts := from <= to
	if !counts { // only whether the metric exists
		to = from
	}
	span, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return droppedCount{mayHaveMetric: true}
	}
	if deadline, has := ctx.Deadline(); has { // The deletion itself gets the other half.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	for _, name := range p.Metrics() {
		n, err := s.countSamples(ctx, metric.Selector{Metric: name, Matchers: p.Matchers}, span)
		switch {
		case isNotFound(err) && n.omittedDays == nil:
			continue
		case err != nil || n.omittedDays != nil || !counts:
			return droppedCount{Deleted: outbound.Deleted{Counted: !counts}, mayHaveMetric: true}
		}
		result.Samples += n.samples
		result.mayHaveMetric = true
	}
	return result
}
