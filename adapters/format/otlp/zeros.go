package otlp

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// An SDK exports a series only from its first event on, so the events of that export are no increase. A histogram
// therefore gets a zero at its start time. A sum does not, since an observed one may begin at any value.
const (
	// youngMax is the age up to which a histogram gets that zero.
	youngMax = 5 * time.Minute
	// predecessorMax is how long before the start a series must have no sample. A predecessor may export after its
	// successor has started, and its total would count again after the zero.
	predecessorMax = time.Hour
)

// youngPoint is a data point of a histogram that gets a zero unless its series has samples.
type youngPoint struct {
	hash       uint64 // of its labels, as in slots
	startNanos uint64 // 0 for the first point of a relay, which does not know what was counted before
	at         int64
	series     []metric.Series      // the last one stands for all
	native     *histogram.Histogram // the zero, or nil for a classic histogram
}

func (p *youngPoint) start() int64 { return int64(p.startNanos) / nanosPerMilli }

// noteYoung makes the current data point of a histogram a youngPoint if it qualifies. Events of a process that is older
// than its separation may be stored in the series that it had before.
func (d *Decoder) noteYoung(name string, p point, arrived arrival) {
	start := metric.Timestamp(d.start) * metric.Millisecond
	isYoung := max(arrived.at, d.now.UnixMilli())-d.start < youngMax.Milliseconds()
	if isYoung && d.sender.probe.IsProcess && start > d.sender.point.since && valueOrStale(p, totalOf(p)) > 0 &&
		len(d.young) < trackedMax {
		d.young = append(
			d.young,
			youngPoint{hash: d.seriesHash(name), startNanos: arrived.start, at: arrived.at},
		)
		d.isYoung = true
	}
}

// noteYoungSeries adds a series of the current data point to its youngPoint, if it has one. h is its value, or nil for
// a number.
func (d *Decoder) noteYoungSeries(series metric.Series, h *histogram.Histogram) {
	if !d.isYoung {
		return
	}
	p := &d.young[len(d.young)-1]
	p.series = append(p.series, series)
	if h != nil {
		p.native = &histogram.Histogram{Schema: h.Schema, ZeroThreshold: h.ZeroThreshold, CustomValues: h.CustomValues}
	}
}

// addZeros adds the zeros of the young points whose series have no earlier sample. If that cannot be found out, they
// get none: a missed export costs less than a failed write.
func (d *Decoder) addZeros(ctx context.Context) error {
	points := d.withoutRivals(d.young)
	if len(points) == 0 {
		return nil
	}
	series := make([]metric.Series, len(points))
	within := metric.NoTime
	for i, p := range points {
		series[i] = p.series[len(p.series)-1]
		from := metric.Timestamp(p.start()-predecessorMax.Milliseconds()) * metric.Millisecond
		within = within.Hull(metric.Between(from, metric.Timestamp(p.at)*metric.Millisecond-1))
	}
	haveSamples, err := d.options.Senders.HaveSamples(ctx, series, within)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	d.batch.SetUnit(0) // no data point
	for i, p := range points {
		if !haveSamples[series[i].Key()] {
			if err := d.addZero(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// withoutRivals returns one of the points of each series, unless the request has another process in it.
func (d *Decoder) withoutRivals(points []youngPoint) (kept []*youngPoint) {
	if len(points) == 0 {
		return nil
	}
	bySeries := make(map[uint64]*youngPoint, len(points))
	for i := range points {
		if p := &points[i]; len(p.series) > 0 && p.startNanos != 0 && bySeries[p.hash] == nil {
			bySeries[p.hash] = p
		}
	}
	dropRivalOf := func(series, startNanos uint64) {
		if p := bySeries[series]; p != nil && p.startNanos != startNanos {
			delete(bySeries, series)
		}
	}
	for _, other := range points {
		dropRivalOf(other.hash, other.startNanos)
	}
	for key, other := range d.slots.points {
		dropRivalOf(key.series, other.start)
	}
	for i := range points {
		if p := &points[i]; bySeries[p.hash] == p {
			kept = append(kept, p)
		}
	}
	return kept
}

func (d *Decoder) addZero(p *youngPoint) error {
	if p.native != nil {
		return d.batch.Histogram(p.series[0], new(writev2.FromIntHistogram(0, p.start(), p.native)))
	}
	for _, series := range p.series {
		if err := d.batch.Number(series, p.start(), 0, 0); err != nil {
			return err
		}
	}
	return nil
}
