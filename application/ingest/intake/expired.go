package intake

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// codeExpired is the error code for samples that are too old, also from shards.
const codeExpired = "timestamp_expired"

func isExpired(err error) bool { return err != nil && fault.From(err).Code() == codeExpired }

func (r rejection) isExpired() bool { return isExpired(r.why) }

// PolicySource has the retention policy: meta.View.
type PolicySource interface {
	// Retention returns, at once, the newest policy that this node knows.
	Retention() metric.RetentionPolicy
}

// Expired rejects samples that are older than the retention, with Unprocessable (timestamp_expired). Shards check again
// by their own cut-offs, and a node that knows no time yet leaves it to them.
func Expired(source PolicySource) Check {
	return func(times outbound.Times) Rule {
		now, known := times.Earliest()
		policy := source.Retention()
		if !known || policy.IsZero() {
			return Rule{}
		}
		cutoffs := policy.Cutoffs(now)
		return Rule{
			PassFrom: cutoffs.Newest(), PassUntil: metric.TimestampMax + 1,
			Rejects: func(at metric.Timestamp, series metric.Series) bool { return at < cutoffs.Of(series.Name()) },
			Why: func(r Rejected) error {
				samples := r.show()
				for i := range samples {
					samples[i].Retention = metric.FormatRetention(
						policy.Of(r.Observations[samples[i].Index].Series().Name()),
					)
				}
				first := samples[0]
				kept := "for " + first.Retention
				name := r.Observations[first.Index].Series().Name()
				if before := policy.Trimmed.ExpiredBefore(); before == cutoffs.Of(name) {
					kept = "from " + before.String() + " on by the size limit of " + policy.Size.String()
				}
				return fault.Newf(fault.Unprocessable, codeExpired,
					"%d of %d samples are older than what is kept (sample %d of %s at %s, kept %s); "+
						"send newer ones, or change the retention",
					len(r.Indexes), len(r.Observations), first.Index, first.Metric, first.Timestamp, kept).
					WithDetail("samples", samples)
			},
		}
	}
}
