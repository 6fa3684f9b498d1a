package otlp

import (
	"context"
	"fmt"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// probesPerResource is how many series of a resource are compared with those of other senders. All would cost too much,
// and one may be missing from the other sender.
const probesPerResource = 4

// probes selects the data points by which senders are compared: in each class of series, the one with the lowest rank.
// The rank is a hash of the series, so senders with the same series have the same probes, whatever the order of their
// points.
type probes struct {
	lowest   [probesPerResource]candidate // of the current sender
	awaiting *candidate                   // the current data point, until its series is known
	earliest uint64                       // of the current sender's start times, or 0
	selected []inbound.SenderProbe
	// The senders of a group of resources are numbered in their order, so that the next pass finds those to reject.
	sender   int
	senders  []int // of selected
	rejected map[int]bool
}

type candidate struct {
	inbound.SenderProbe
	name   string // "" without a data point
	isKept bool   // by a remnant
	rank   uint64
}

// offerProbe makes the current data point a probe if it has the lowest rank so far. Counters go first, and then other
// points with a start time, since they tell more about their senders. Points that a remnant keeps apart go last.
func (d *Decoder) offerProbe(name string, p point, arrived arrival) {
	const kindShift = 62
	rank := d.probeHash(name) >> (64 - kindShift)
	if arrived.start != 0 && (d.probes.earliest == 0 || arrived.start < d.probes.earliest) {
		d.probes.earliest = arrived.start
	}
	switch {
	case d.sender.point.isKept:
		rank |= 3 << kindShift
	case arrived.start == 0:
		rank |= 2 << kindShift
	case !d.isCounter:
		rank |= 1 << kindShift
	}
	lowest := &d.probes.lowest[rank%probesPerResource]
	if lowest.name != "" && rank >= lowest.rank {
		return
	}
	probe := d.sender.probe
	probe.Applied = d.sender.point.by
	probe.Series = d.seriesHash(name)
	probe.StartNanos = int64(arrived.start)
	probe.At = metric.Timestamp(arrived.at) * metric.Millisecond
	probe.Value = valueOrStale(p, totalOf(p))
	probe.IsCounter = d.isCounter
	*lowest = candidate{
		SenderProbe: inbound.SenderProbe{Probe: probe, Key: d.sender.key},
		name:        name, isKept: d.sender.point.isKept, rank: rank,
	}
	d.probes.awaiting = lowest
}

// probeHash returns a hash of a name and the current labels that is cheaper than seriesHash.
func (d *Decoder) probeHash(name string) uint64 {
	if d.lookup.isKnown {
		return d.lookup.found.probeHash
	}
	hash := xxhash.Sum64String(name)
	for _, l := range d.labels {
		hash = bits.RotateLeft64(hash, 1) ^ xxhash.Sum64String(l.value)
	}
	return hash
}

// totalOf returns the value of a number, or the count of another data point.
func totalOf(p point) float64 {
	if counted, ok := p.(interface{ GetCount() uint64 }); ok {
		return float64(counted.GetCount())
	}
	return amountOf(p)
}

// noteSeries completes the probe of the current data point, if this is its series.
func (p *probes) noteSeries(name string, series metric.Series) {
	if p.awaiting != nil && p.awaiting.name == name {
		p.awaiting.Series = series
		p.awaiting = nil
	}
}

// endSender selects the probes of the current sender. For a Collector those are only its counters, if it has some: its
// gauges differ from those of another one also if both read the same target.
func (p *probes) endSender() {
	hasCounter := slices.ContainsFunc(p.lowest[:], func(c candidate) bool { return c.IsCounter && !c.isKept })
	for i := range p.lowest {
		if c := &p.lowest[i]; !c.Series.IsZero() && (c.IsCounter || c.IsProcess || !hasCounter) {
			c.ProcessStartNanos = int64(p.earliest)
			p.selected = append(p.selected, c.SenderProbe)
			p.senders = append(p.senders, p.sender)
		}
	}
	clear(p.lowest[:])
	p.awaiting = nil
	p.earliest = 0
	p.sender++
}

// isRejected reports whether an earlier pass has rejected the current sender.
func (p *probes) isRejected() bool { return p.rejected[p.sender] }

// reset begins a pass.
func (p *probes) reset() {
	p.endSender()
	clear(p.selected)
	p.selected = p.selected[:0]
	p.senders = p.senders[:0]
	p.sender = 0
}

// compareSenders passes on the selected probes, and reports whether senders have been separated or rejected. Their data
// points must then be decoded again.
func (d *Decoder) compareSenders(ctx context.Context) (hasChanged bool, _ error) {
	if len(d.probes.selected) == 0 {
		return false, nil
	}
	comparison, err := d.options.Senders.Compare(ctx, d.probes.selected)
	if err != nil {
		return false, err
	}
	if len(comparison.Separated) > 0 {
		d.separated = comparison.Separated[0].Key
		return true, nil
	}
	if len(comparison.Rejected) > 0 {
		if d.probes.rejected == nil {
			d.probes.rejected = map[int]bool{}
		}
		for _, i := range comparison.Rejected {
			d.probes.rejected[d.probes.senders[i]] = true
		}
		return true, nil
	}
	for _, i := range comparison.Shared {
		p := &d.probes.selected[i]
		d.noteCollision(p.Key, p.Series.Name().String())
	}
	return false, nil
}

// Collision describes the data points of a request that were stored in a series of another sender.
type Collision struct {
	Points int    // those that were replaced are also rejected in the batch
	Sender string // of the first
	Metric string
}

func (d *Decoder) noteCollision(key sender.Key, name string) {
	if d.collision.Points == 0 {
		d.collision = Collision{Sender: key.String(), Metric: name}
	}
	d.collision.Points++
}

// CollisionRemedy says how to separate senders.
const CollisionRemedy = "give each process its own service.instance.id, as in OTEL_RESOURCE_ATTRIBUTES, or list the " +
	"attributes that distinguish them under otlp.promote_resource_attributes in prometheus.yml"

// String returns the message for the sender.
func (c Collision) String() string {
	return fmt.Sprintf(
		"several senders share the series of %s, such as %.200q, so their values overwrite each other; %s",
		c.Sender,
		c.Metric,
		CollisionRemedy,
	)
}

// Collision returns that of the last request, or the zero value.
func (d *Decoder) Collision() Collision { return d.collision }

// Separated returns the key of senders that the last request has separated, and reports whether there are any.
func (d *Decoder) Separated() (sender.Key, bool) { return d.separated, d.separated != sender.Key{} }
