package otlp

import (
	"math"

	"github.com/cespare/xxhash/v2"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// trackedMax bounds the data points of a request that later ones are compared with, and so the memory to about
	// 30 MiB.
	trackedMax = 200_000
	// spareMax bounds the data points of a request whose memory the next one reuses, to about 2 MiB.
	spareMax = 16_000
	// rankMax is the last microsecond of a millisecond.
	rankMax = 999
)

var errReplaced = fault.New(fault.Invalid, "resource_collision",
	"a data point was replaced by another one with the same labels and time")

// slots finds the data points of a request that fall into the same millisecond of a series. A resource may appear
// several times, since collectors batch consecutive exports, retries and restarts.
type slots struct {
	withinResource bool // replacing invalid text may have made the labels of two data points equal
	resource       origin
	points         map[slot]occupant // nil if the request cannot have such points
	ranks          map[instant]int   // of the gauges that follow the first one of their slot
	expected       int               // data points of the request
	spare          map[slot]occupant // the points of an earlier request, whose memory is reused
}

// origin identifies a resource by its position in the request and by the hash of its attributes.
type origin struct {
	index      int
	attributes digest
}

// slot is a millisecond in a series.
type slot struct {
	series uint64
	at     int64
}

// instant is a nanosecond in a series.
type instant struct{ series, nanos uint64 }

// occupant is the data point that a slot stores at its beginning.
type occupant struct {
	origin
	start, nanos uint64
	amount       uint64 // bits
	unit         int32
	followers    int32 // gauges at other nanoseconds
}

// arrival is a data point that is no delta.
type arrival struct {
	at           int64
	start, nanos uint64 // start is 0 if unknown
	amount       float64
	unit         int32 // in the batch
	isGauge      bool  // with a value
}

// begin starts a request of about so many data points.
func (s *slots) begin(points int, withinResource bool) {
	*s = slots{withinResource: withinResource, expected: points, spare: s.spare}
}

// release ends a request.
func (s *slots) release() {
	if s.points != nil && len(s.points) <= spareMax && s.expected <= spareMax {
		s.spare = s.points
	}
	*s = slots{spare: s.spare}
}

// enable makes add compare the following data points.
func (s *slots) enable() {
	if s.points != nil {
		return
	}
	s.ranks = map[instant]int{}
	if s.spare != nil && len(s.spare) <= 4*s.expected { // Clearing a much larger one would cost more.
		s.points = s.spare
		clear(s.points)
	} else {
		s.points = make(map[slot]occupant, min(s.expected, spareMax))
	}
	s.spare = nil
}

func (s *slots) isEnabled() bool { return s.points != nil }

// add notes a data point of the series with a hash. It returns the rank of a gauge that is stored beside others of its
// millisecond, or else the unit of the data point that it replaces, or neither.
func (s *slots) add(series uint64, p arrival) (rank int, replaced int32) {
	key := slot{series, p.at}
	now := occupant{
		origin: s.resource,
		start:  p.start,
		nanos:  p.nanos,
		amount: math.Float64bits(p.amount),
		unit:   p.unit,
	}
	before, taken := s.points[key]
	distinct := before.attributes != now.attributes || before.amount != now.amount
	if before.index == now.index {
		distinct = s.withinResource
	}
	if taken && p.isGauge && before.attributes == now.attributes && before.nanos != now.nanos {
		if rank = s.rankOf(key, p.nanos); rank > 0 {
			return rank, 0
		}
		distinct = true
	}
	if taken && distinct {
		replaced = before.unit
	}
	if taken || len(s.points) < trackedMax {
		now.followers = before.followers
		s.points[key] = now
	}
	return 0, replaced
}

// rankOf returns the rank of a nanosecond in an occupied slot, or 0 if the slot is full.
func (s *slots) rankOf(key slot, nanos uint64) int {
	if rank, known := s.ranks[instant{key.series, nanos}]; known {
		return rank
	}
	first := s.points[key]
	if first.followers == rankMax {
		return 0
	}
	first.followers++
	s.points[key] = first
	if len(s.ranks) < trackedMax {
		s.ranks[instant{key.series, nanos}] = int(first.followers)
	}
	return int(first.followers)
}

// hasCloseGauges reports whether a gauge of a resource has different times within a millisecond, in any of its series.
// That is much cheaper to rule out than to compare the series.
func hasCloseGauges(r *metrics.ResourceMetrics) bool {
	type millisecond struct {
		name string
		at   uint64
	}
	seen := map[millisecond]uint64{}
	for _, scope := range r.GetScopeMetrics() {
		for _, m := range scope.GetMetrics() {
			var previous uint64
			for _, p := range m.GetGauge().GetDataPoints() {
				nanos := p.GetTimeUnixNano()
				if nanos == previous {
					continue
				}
				key := millisecond{m.GetName(), nanos / nanosPerMilli}
				if other, found := seen[key]; (found && other != nanos) || len(seen) == trackedMax {
					return true
				}
				seen[key] = nanos
				previous = nanos
			}
		}
	}
	return false
}

// seriesHash returns a hash of a name and the current labels that is equal on all nodes.
func (d *Decoder) seriesHash(name string) uint64 {
	if d.lookup.isKnown {
		return d.lookup.found.hash
	}
	series := xxhash.Sum64String(name)
	for _, l := range d.labels {
		if l.value != "" {
			series += l.hash() // a sum does not depend on the order
		}
	}
	return series
}

func (l label) hash() uint64 {
	return (xxhash.Sum64String(l.name) | 1) * xxhash.Sum64String(l.value)
}
