package aggregate

import (
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The samples in a range suffice for the rate of series that report regularly, and several times within it. Others also
// need their context, which is the samples around the range. A second round reads it.
const (
	// lapseMax is how many reaches a series may have been silent for, and still be taken for irregular and not ended.
	lapseMax = 16
	// contextPerSilence is how far after the range its next sample is searched, in multiples of that silence.
	contextPerSilence = 3
	// contextSamplesMax bounds the samples on each side, at the density of the range, unless the range has more.
	contextSamplesMax = 1_000_000
)

// warningNoContext explains a rate whose context has exceeded a limit.
const warningNoContext = "rate omits series without a sample in the range, because the samples around it exceed a " +
	"limit; select fewer series or windows, or use a longer range"

// contextOf returns how far around the range the rates of a table need samples, or 0 if they need none. They do if the
// range is shorter than a series' steps, so that others like it may have no sample inside, or if a series seems to have
// fallen silent shortly before a range ended. samples is the hull of the Samples of all selected groups.
func (q Query) contextOf(groups []Group, samples metric.Interval) (context metric.Timestamp) {
	if samples.IsEmpty() {
		return 0
	}
	p, count := q.ratePeriod(samples), uint64(0)
	for i := range groups {
		for j := range groups[i].Cells {
			count += groups[i].Cells[j].Partial.Count()
		}
		for _, m := range groups[i].Timeline.Margins {
			reach, silence := m.Reach-m.At, p.end-m.At
			if reach > p.end-p.start && q.span.From() != metric.TimestampMin {
				context = max(context, reach)
			}
			if q.hasEnded() && reach > 0 && silence > reach && silence <= lapseMax*reach {
				context = max(context, contextPerSilence*silence)
			}
		}
	}
	ranges := max(1, contextSamplesMax/max(1, count))
	if limit := float64(ranges) * float64(p.end-p.start+metric.Timestamp(microsPerSecond)); float64(context) > limit {
		return metric.Timestamp(limit)
	}
	return context
}

// hasEnded reports whether the range lies in the past, so that series may have samples after it.
func (q *Query) hasEnded() bool { return q.span.To() < q.hold.Now }

// withContext returns the query for the rates of q, with the samples around its range. These get a window on each side.
func (q Query) withContext(context metric.Timestamp) Query {
	inside, wider := q.span.Interval(), q.span.Interval()
	wider.From -= int64(context)
	if q.hasEnded() {
		wider.To += int64(context)
	} else {
		inside.To = int64(metric.TimestampMax)
	}
	q.window = q.window.Framed(inside)
	wider = wider.Intersect(metric.AllTime)
	q.span = calendar.Between(wider.First(), wider.Last())
	q.detail &= DetailSteps | DetailLead | DetailRates
	return q
}

// unframe turns a timeline of withContext into one of the builder's query. plain is the timeline without the context,
// which has the right rates of delta series.
func (t timelineBuilder) unframe(plain *Timeline) {
	inside := t.Cells[:0]
	for _, c := range t.Cells {
		if t.b.query.span.Contains(c.Start) {
			c.Start, c.end = t.b.query.window.Bounds(c.Start)
			c.Deltas = Compensated{}
			inside = append(inside, c)
		}
	}
	t.Cells = inside
	for i := range plain.Cells {
		if c := &plain.Cells[i]; c.Deltas != (Compensated{}) {
			t.cell(c.Start).Deltas = c.Deltas
		}
	}
}
