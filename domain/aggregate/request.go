package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Request is a client's complete query: a Query for partials, and how to compute the result from them.
type Request struct {
	Query        Query
	Aggregations []Aggregation // not empty, each once
	Fill         Fill
	Ranking      *Ranking // nil: groups are ordered by their tags
	Limit        int      // maximum number of groups in the result; 0: all
	// Now is the time of the request. Neither a rate nor a series' last value reaches beyond it.
	Now metric.Timestamp
	// EndsNow lets a range with an open end reach Now, in filled windows unless that exceeds a limit. Held values
	// end there, unless the range begins there. Otherwise it ends with the last sample.
	EndsNow bool
	// HoldLimit is Hold.Limit for time-weighted aggregations.
	HoldLimit int64
	// WithoutLead omits the step that leads into the range, for nodes of release 03c388b, which do not support
	// DetailLead.
	WithoutLead bool
	// Unknown has the details that a node of an older release has rejected. Without DetailNeighbours, Rate extends
	// series to both ends of the range instead. Without DetailRates as well, it is computed from Steps alone.
	Unknown Detail
}

// IsTimeWeighted reports whether one of the aggregations is.
func (req *Request) IsTimeWeighted() bool {
	return slices.ContainsFunc(req.Aggregations, Aggregation.IsTimeWeighted)
}

// needsSamples reports whether one of the aggregations is computed from the partials of samples.
func (req *Request) needsSamples() bool {
	return slices.ContainsFunc(req.Aggregations, func(f Aggregation) bool { return !f.IsTimeWeighted() })
}

// fillsPastRates reports whether empty windows have a rate, in a range that a step can cross.
func (req *Request) fillsPastRates() bool {
	return req.Fill != FillNone && !req.Query.window.IsZero() && slices.Contains(req.Aggregations, Rate) &&
		!req.beginsWithSamples() && req.Query.span.To() < req.Now
}

// samplesQuery returns the query for the partials of samples.
func (req *Request) samplesQuery() Query {
	detail := DetailOf(req.Aggregations) &^ req.Unknown
	if req.WithoutLead {
		detail &^= DetailLead
	}
	q := req.Query.withDetail(detail)
	if q.HasTimeline() {
		q.hold = Hold{Now: req.Now, Lookback: lookbackFloor.Microseconds()}
	}
	return q
}

// holdsQuery returns the query for the time-weighted aggregations.
func (req *Request) holdsQuery() Query {
	q := req.Query.withDetail(DetailHolds | DetailLead)
	q.hold = Hold{Limit: req.HoldLimit, Now: req.Now, EndsWithSamples: req.endsWithSamples()}
	q.span = calendar.Between(q.span.From(), req.heldUntil())
	return q
}

// heldUntil returns the last instant of the range for time-weighted aggregations. One from a whole minute to a time
// such as 23:59:59 or 23:59:59.999 is meant to include all of that second.
func (req *Request) heldUntil() metric.Timestamp {
	const second = metric.Timestamp(microsPerSecond)
	const millisecond, minute = second / 1000, 60 * second
	from, to := req.Query.span.From(), req.Query.span.To()
	if to == metric.TimestampMax && req.EndsNow && from < req.Now {
		return req.Now
	}
	for _, missing := range [...]metric.Timestamp{second, millisecond} {
		if from%minute == 0 && (to+missing)%minute == 0 && req.Query.window.IsAligned(int64(minute), to, to) {
			return to + missing - 1
		}
	}
	return to
}

func (req *Request) beginsWithSamples() bool { return req.Query.span.From() == metric.TimestampMin }

func (req *Request) endsWithSamples() bool {
	return req.Query.span.To() == metric.TimestampMax && !req.EndsNow
}

// whole returns the request that ranks the groups of req by the whole range. It also finds the extent that rates
// and time-weighted aggregations need, which depends on all groups.
func (req *Request) whole() Request {
	whole := *req
	whole.Query, whole.Fill = req.Query.WithoutWindows(0), FillNone
	whole.Aggregations = []Aggregation{req.Aggregations[0]}
	for _, f := range req.Aggregations[1:] {
		if f == Rate || f.IsTimeWeighted() {
			whole.Aggregations = append(whole.Aggregations, f)
		}
	}
	return whole
}
