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
// replayed. A node that knows no time yet rejects nothing. While witness reports that the clocks may not be set yet, as
// on a machine that starts without a battery for its clock, the error is Unavailable (clock_unset), so that agents try
// again. AheadDefault does not apply while the cluster's clock was never set, since all samples would exceed it.
func Ahead(most time.Duration, witness outbound.ClockWitness) Check {
	return func(times outbound.Times) Rule {
		now, known := times.Latest()
		if !known || most == 0 || (most == AheadDefault && retention.NeverSet(now)) {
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
					"%d of %d samples are more than %v ahead of the cluster's clock, which shows %s (sample %d of %s "+
						"at %s); check the sender's clock and the unit of its timestamps, "+
						"or allow them with the option FUTURE_MAX",
					len(r.Indexes), len(r.Observations), most, now, first.Index, first.Metric, first.Timestamp).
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
