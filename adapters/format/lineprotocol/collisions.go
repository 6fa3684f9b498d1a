package lineprotocol

import (
	"cmp"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// fractions has the nanoseconds that were cut off the timestamps of a batch.
type fractions struct {
	nanos []uint16 // by observation, up to the last one that has any
	table []int32  // scratch: a hash table of observations by timestamp, numbered from 1
}

// hashFactor is random, so that no client can choose timestamps with equal hashes.
var hashFactor = rand.Uint64() | 1 //nolint:gosec // The runtime seeds it unpredictably.

// set records the nanoseconds of the newest observations.
func (f *fractions) set(from, end int, nanos uint16) {
	for len(f.nanos) < from {
		f.nanos = append(f.nanos, 0)
	}
	for len(f.nanos) < end {
		f.nanos = append(f.nanos, nanos)
	}
}

// sharedMicroseconds returns the timestamps that occur with different nanoseconds, in any series.
func (f *fractions) sharedMicroseconds(batch []metric.Observation) map[metric.Timestamp]bool {
	shared := map[metric.Timestamp]bool{}
	size := bits.Len(uint(2 * len(batch)))
	f.table = append(f.table[:0], make([]int32, 1<<size)...)
	for i := range batch {
		at := timeOf(&batch[i])
		if i > 0 && f.nanos[i] == f.nanos[i-1] && at == timeOf(&batch[i-1]) {
			continue
		}
		high, low := bits.Mul64(uint64(at), hashFactor)
		slot := int((high ^ low) * hashFactor >> (64 - size))
		for f.table[slot] != 0 && timeOf(&batch[f.table[slot]-1]) != at {
			slot = (slot + 1) % len(f.table)
		}
		if first := f.table[slot]; first == 0 {
			f.table[slot] = int32(i + 1)
		} else if f.nanos[first-1] != f.nanos[i] {
			shared[at] = true
		}
	}
	return shared
}

// timeOf gives an observation without a timestamp one that nanoseconds cannot express.
func timeOf(o *metric.Observation) metric.Timestamp { return o.At(metric.TimestampMin).Timestamp() }

// countCollisions counts the samples of the batch that differ from an earlier one only in their nanoseconds.
func (d *Decoder) countCollisions() {
	if len(d.fractions.nanos) == 0 || d.lineCount < 2 {
		return
	}
	d.fractions.set(0, len(d.observations), 0)
	shared := d.fractions.sharedMicroseconds(d.observations)
	if len(shared) == 0 {
		return
	}
	type slot struct {
		series uint64
		at     metric.Timestamp
	}
	type instant struct {
		slot
		nanos uint16
	}
	slots, instants := map[slot]bool{}, map[instant]bool{}
	for i, o := range d.observations {
		at := timeOf(&o)
		if !shared[at] {
			continue
		}
		own := instant{slot{o.Series().KeyHash(), at}, d.fractions.nanos[i]}
		if slots[own.slot] && !instants[own] {
			d.skipped.Collisions++
		}
		slots[own.slot] = true
		instants[own] = true
	}
}

// KeepCollisions returns the batch of the last Decode for write.KeepTies, which keeps the points of a series that
// differ only in their nanoseconds. Of those with equal nanoseconds it has the last. Observations without a timestamp
// get now. Call it only if Skipped has collisions.
func (d *Decoder) KeepCollisions(now metric.Timestamp) ([]metric.Observation, error) {
	type exact struct {
		metric.Sample
		nanos uint16
	}
	points := make([]exact, len(d.observations))
	for i, o := range d.observations {
		points[i] = exact{o.At(now), d.fractions.nanos[i]}
	}
	compare := func(a, b exact) int {
		return cmp.Or(
			cmp.Compare(a.Timestamp(), b.Timestamp()),
			cmp.Compare(a.Series().Key(), b.Series().Key()),
			cmp.Compare(a.nanos, b.nanos),
		)
	}
	slices.SortStableFunc(points, compare)
	kept := make([]metric.Observation, 0, len(points))
	for i, p := range points {
		if i+1 < len(points) && compare(p, points[i+1]) == 0 {
			continue
		}
		o, err := metric.NewObservationAt(p.Series(), p.Timestamp(), p.Value())
		if err != nil {
			return nil, err
		}
		kept = append(kept, o)
	}
	return kept, nil
}
