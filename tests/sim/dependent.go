package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A dependent operation is one for which the state machine reads stored samples: a merge write, a scrape, a write of
// deltas, or a deletion of whole records. They draw from few times, values and IDs, so that most meet earlier ones.
const (
	// momentEvery is how often the newest time of dependent operations advances by one slot.
	momentEvery = 150 * time.Millisecond
	// momentsLateMax bounds how many slots they lag behind it.
	momentsLateMax = 6
	// slotMilliseconds is the length of a scrape's slot.
	slotMilliseconds = 4
)

var (
	// mergeModes are equally likely, so Append, which has events and keys, is listed twice.
	mergeModes = []merge.Mode{
		merge.Append, merge.Append, merge.Union, merge.Restore, merge.Replace, merge.Remove, merge.History,
	}
	eventIDs = []string{"a", "an ID that takes several marks", "0192f3a4-5b6c-7d8e-9fa0-b1c2d3e4f506"}
)

// row is a sample of a dependent operation, or of the model.
type row struct {
	series metric.Series
	at     metric.Timestamp
	value  float64
	event  metric.EventID
	delta  metric.DeltaID
}

// dependent is the content of a dependent operation. Unless it is a merge write or a scrape, its rows are deltas.
type dependent struct {
	rows []row
	mode merge.Mode  // of a merge write
	slot target.Slot // of a scrape

	effects effects
}

// dependents draws the dependent operations of a run.
type dependents struct {
	share                   float64    // of all operations
	rng                     *rand.Rand // its own, so that runs without them draw what they drew before
	merged, scraped, deltas []metric.Series
	eventIDs                []metric.EventID
}

func newDependents(seed uint64) (*dependents, error) {
	d := &dependents{rng: rand.New(rand.NewPCG(seed, 0xde9e2d))}
	if d.rng.IntN(3) > 0 {
		d.share = 0.2 + 0.6*d.rng.Float64()
	}
	for _, text := range eventIDs {
		id, err := metric.NewEventID([]byte(text))
		if err != nil {
			return nil, err
		}
		d.eventIDs = append(d.eventIDs, id)
	}
	for _, family := range []struct {
		name string
		list *[]metric.Series
	}{{"merged", &d.merged}, {"scraped", &d.scraped}, {target.HealthMetric, &d.scraped}, {"deltas", &d.deltas}} {
		for host := range 2 {
			series, err := seriesOf(family.name, host)
			if err != nil {
				return nil, fmt.Errorf("series of %s: %w", family.name, err)
			}
			*family.list = append(*family.list, series)
		}
	}
	return d, nil
}

func (d *dependents) series() []metric.Series { return slices.Concat(d.merged, d.scraped, d.deltas) }

// has reports whether a series is one of those that dependent operations change.
func (d *dependents) has(key string) bool {
	return slices.ContainsFunc(d.series(), func(s metric.Series) bool { return s.Key() == key })
}

func pick[T any](rng *rand.Rand, among []T) T { return among[rng.IntN(len(among))] }

// depend makes a dependent operation, or returns nil for another one.
func (h *history) depend(w *world) *operation {
	d := w.dependents
	if d.rng.Float64() >= d.share {
		return nil
	}
	op := &operation{world: w, id: len(h.ops), dependent: &dependent{}}
	switch kind := d.rng.IntN(20); {
	case kind < 9:
		op.dependent = d.mergeWrite(w.now)
		if op.dependent.mode == merge.Append { // The other modes are idempotent, and adapters give them no key.
			op.key = h.maybeKey(w)
		}
	case kind < 14:
		op.dependent = d.scrape(w.now)
	case kind < 19:
		op.dependent = d.deltaWrite(w.now)
	default:
		var err error
		if op.deletion, err = d.deletion(w.now); err != nil {
			w.failf("select: %w", err)
			return nil
		}
	}
	h.ops = append(h.ops, op)
	return op
}

// moment returns the start of a slot: mostly of the newest, for which the newest sample of a series decides, and
// otherwise of an earlier one, which must be read and may be flushed.
func (d *dependents) moment(now time.Duration) metric.Timestamp {
	slot := int(now/momentEvery) - d.rng.IntN(2)*d.rng.IntN(momentsLateMax+1)
	return startOfTime + metric.Timestamp(slot*slotMilliseconds)*metric.Millisecond
}

// mergeWrite draws the rows of an import or a correction, with or without event IDs, or the removal of events.
func (d *dependents) mergeWrite(now time.Duration) *dependent {
	write := &dependent{mode: pick(d.rng, mergeModes)}
	for range 1 + d.rng.IntN(5) {
		r := row{series: pick(d.rng, d.merged), at: d.moment(now), value: float64(1 + d.rng.IntN(3))}
		if write.mode == merge.History { // Prometheus has one sample in a millisecond, and no IDs.
			if !slices.ContainsFunc(write.rows, r.isTied) {
				write.rows = append(write.rows, r)
			}
			continue
		}
		if d.rng.IntN(4) == 0 {
			r.at++
		}
		if write.mode == merge.Remove || d.rng.IntN(2) == 0 {
			r.event = pick(d.rng, d.eventIDs)
		}
		write.rows = append(write.rows, r)
	}
	return write
}

// scrape draws one of several scrapes of a slot. Some series have a stale marker, a millisecond before the scrape.
func (d *dependents) scrape(now time.Duration) *dependent {
	from := d.moment(now)
	write := &dependent{slot: target.Slot{
		From: from, At: from + metric.Timestamp(d.rng.IntN(slotMilliseconds))*metric.Millisecond,
		Until: from + slotMilliseconds*metric.Millisecond, Succeeded: d.rng.IntN(4) > 0,
	}}
	for _, i := range d.rng.Perm(len(d.scraped))[:1+d.rng.IntN(len(d.scraped))] {
		r := row{series: d.scraped[i], at: write.slot.At, value: float64(d.rng.IntN(1000))}
		if d.rng.IntN(4) == 0 {
			r.at -= metric.Millisecond
			r.value = metric.StaleMarker
		}
		write.rows = append(write.rows, r)
	}
	return write
}

// deltaWrite draws deltas. Those with the series, time and value of an earlier one are its retries.
func (d *dependents) deltaWrite(now time.Duration) *dependent {
	write := &dependent{}
	for range 1 + d.rng.IntN(4) {
		number := 1 + d.rng.Uint64N(4)
		write.rows = append(write.rows, row{
			series: pick(d.rng, d.deltas), at: d.moment(now), value: float64(number), delta: metric.NewDeltaID(number),
		})
	}
	return write
}

// deletion draws a range of one metric, whose ends may lie within the values of a record.
func (d *dependents) deletion(now time.Duration) (*outbound.Deletion, error) {
	offsets := []metric.Timestamp{0, 1, 500, metric.Millisecond - 1}
	ends := []metric.Timestamp{d.moment(now) + pick(d.rng, offsets), d.moment(now) + pick(d.rng, offsets)}
	slices.Sort(ends)
	span, err := calendar.NewTimeRange(&ends[0], &ends[1])
	return &outbound.Deletion{Metric: pick(d.rng, d.series()).Name(), Range: span, WholeRecords: true}, err
}
