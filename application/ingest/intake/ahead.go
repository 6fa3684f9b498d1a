package intake

import (
	"time"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// unsetRetry is the pause that clients are advised until the clocks are set.
const unsetRetry = 10 * time.Second

// AheadDefault is the default limit of Ahead, five years. It admits plans and forecasts, but not the year 2036 of a
// device whose NTP query has failed.
const AheadDefault = 43830 * time.Hour

// Ahead rejects samples that are further ahead of the cluster's time than most, with Unprocessable
// (timestamp_in_future); 0 means that there is no limit. Such a sample would stay the newest of its series, and no
// retention would ever reach it. Only the gateway of a write checks it: what is in a log is applied whenever it is
// replayed. While witness reports that the clocks may not be set yet, as on a machine that starts without a battery for
// its clock, the error is Unavailable (clock_unset), so that agents try again. AheadDefault does not apply while the
// cluster's clock was never set, since all samples would exceed it. Until the node knows the cluster's time, see
// aheadOfOwnClock.
func Ahead(most time.Duration, witness outbound.ClockWitness, own outbound.Clock) Check {
	return func(times outbound.Times) Rule {
		now, known := times.Latest()
		switch {
		case most == 0:
			return Rule{}
		case !known:
			return aheadOfOwnClock(most, metric.Timestamp(own.Now().UnixMicro()))
		case most == AheadDefault && retention.NeverSet(now):
			return Rule{}
		}
		last := now + metric.Timestamp(most.Microseconds())
		return Rule{
			PassFrom: metric.TimestampMin, PassUntil: last + 1,
			Rejects: func(at metric.Timestamp, _ metric.Series) bool { return at > last },
			Why: func(r Rejected) error {
				samples := r.show()
				first := samples[0]
				err := fault.Newf(fault.Unprocessable, "timestamp_in_future",
					"%d of %d samples are more than %s ahead of the cluster's clock, which shows %s (sample %d of %s "+
						"at %s); check the sender's clock and the unit of its timestamps, "+
						"or allow them with the option FUTURE_MAX",
					len(r.Indexes), len(r.Observations), describeLimit(most), now,
					first.Index, first.Metric, first.Timestamp).
					WithDetail("samples", samples)
				if !witness.IsClockUnset() {
					return err
				}
				return fault.Wrap(err, fault.Unavailable, "clock_unset",
					"the samples are far ahead of the cluster's clock, which shows "+now.String()+
						" and may not be set yet; try again, and check both clocks").WithRetryAfter(unsetRetry)
			},
		}
	}
}

// aheadOfOwnClock is the rule of a node that has not received the cluster's time. Its own clock may be wrong, so the
// error is Unavailable (time_unknown), and the cluster's time decides on the retry. If its clock was never set, the
// node rejects nothing.
func aheadOfOwnClock(most time.Duration, now metric.Timestamp) Rule {
	if retention.NeverSet(now) {
		return Rule{}
	}
	last := now + metric.Timestamp(most.Microseconds())
	return Rule{
		PassFrom: metric.TimestampMin, PassUntil: last + 1,
		Rejects: func(at metric.Timestamp, _ metric.Series) bool { return at > last && at != unknownArrival },
		Why: func(r Rejected) error {
			return fault.Newf(fault.Unavailable, "time_unknown",
				"%d of %d samples are more than %s ahead of this node's clock, which shows %s, and the node has not "+
					"received the cluster time since its start; try again, and check both clocks",
				len(r.Indexes), len(r.Observations), describeLimit(most), now).
				WithDetail("samples", r.show()).WithRetryAfter(time.Second)
		},
	}
}

// describeLimit words the limit of Ahead for an error. Few readers would take 43830h0m0s for five years.
func describeLimit(most time.Duration) string {
	if most == AheadDefault {
		return "five years"
	}
	return most.String()
}
