package otlp

import (
	"fmt"
	"hash/maphash"
	"math"
	"math/bits"

	"github.com/prometheus/common/model"
	common "go.opentelemetry.io/proto/otlp/common/v1"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// trackedMax bounds the data points of a request that later ones are compared with, and so the memory to about 25 MiB.
const trackedMax = 200_000

var errReplaced = fault.New(fault.Invalid, "resource_collision",
	"a data point was replaced by another one with the same labels and time")

var hashSeed = maphash.MakeSeed()

// collisions finds the data points of a request that fall into a series of another sender. A resource may appear
// several times, since collectors batch consecutive exports, retries and restarts: that is a collision only if a value
// is lost, or if Senders finds that they take turns.
type collisions struct {
	enabled        bool
	withinResource bool // replacing invalid text may have made the labels of two data points equal
	resource       origin
	identity       []label // of that resource
	points         map[slot]occupant

	senders *Senders
	caller  uint64
	probes  [probesPerResource]probe // of the current resource

	found Collision
}

// probesPerResource is how many series of a resource are compared with earlier ones. All would cost too much, and one
// may be missing from the other sender.
const probesPerResource = 4

// probe is the data point with the lowest rank in a class of series. The rank is a hash of the series, so senders with
// the same series have the same probes, whatever the order of their points.
type probe struct {
	arrival
	name   string // "" without a data point
	rank   uint64
	series uint64
}

// origin identifies a resource by its position in the request and by the hash of its attributes.
type origin struct {
	index      int
	attributes uint64
}

// arrival is a data point with its unit in the batch.
type arrival struct {
	at      int64
	start   uint64 // nanoseconds; 0 for a gauge, whose start time means nothing
	amount  float64
	unit    int32
	isDelta bool // it replaces nothing
}

// slot is a time in a series. It holds one data point.
type slot struct {
	series uint64
	at     int64
}

type occupant struct {
	origin
	amount uint64 // bits
	unit   int32
}

// nextResource starts the data points of a resource.
func (c *collisions) nextResource(attributes []*common.KeyValue, identity []label) {
	c.identity = identity
	clear(c.probes[:])
	if c.enabled && c.points == nil {
		c.points = map[slot]occupant{}
	}
	c.resource = origin{index: c.resource.index + 1}
	for _, a := range attributes {
		c.resource.attributes += maphash.Comparable(hashSeed, label{a.GetKey(), stringOf(a.GetValue())})
	}
}

// add notes a data point. It returns the unit of the data point of another resource that it replaces, or 0.
func (c *collisions) add(name string, labels []label, p arrival) (replaced int32) {
	if p.isDelta { // Deltas add up, whoever sends them.
		return 0
	}
	if c.senders != nil {
		c.offerProbe(name, labels, p)
	}
	if !c.enabled {
		return 0
	}
	series := seriesHash(name, labels)
	now := occupant{c.resource, math.Float64bits(p.amount), p.unit}
	before, taken := c.points[slot{series, p.at}]
	distinct := before.attributes != now.attributes || before.amount != now.amount
	if before.index == now.index {
		distinct = c.withinResource
	}
	if taken && distinct {
		replaced = before.unit
		c.note(name)
	}
	if taken || len(c.points) < trackedMax {
		c.points[slot{series, p.at}] = now
	}
	return replaced
}

func seriesHash(name string, labels []label) uint64 {
	series := maphash.String(hashSeed, name)
	for _, l := range labels {
		if l.value != "" {
			series += maphash.Comparable(hashSeed, l) // a sum does not depend on the order
		}
	}
	return series
}

// offerProbe makes a data point a probe if it has the lowest rank so far. Those with a start time go first, since it
// tells apart senders with equal attributes.
func (c *collisions) offerProbe(name string, labels []label, p arrival) {
	rank := maphash.String(hashSeed, name)
	for _, l := range labels {
		rank = bits.RotateLeft64(rank, 1) ^ maphash.String(hashSeed, l.value) // cheaper than seriesHash
	}
	rank >>= 1
	if p.start == 0 {
		rank |= 1 << 63
	}
	if lowest := &c.probes[rank%probesPerResource]; lowest.name == "" || rank < lowest.rank {
		*lowest = probe{arrival: p, name: name, rank: rank, series: seriesHash(name, labels)}
	}
}

// endResource compares the probes of the current resource with those of earlier ones.
func (c *collisions) endResource() {
	for _, p := range c.probes {
		if p.name != "" && c.senders.isShared(p.series+c.caller, c.resource.attributes+p.start, p.at) {
			c.note(p.name)
		}
	}
}

// note counts a collision of the current resource.
func (c *collisions) note(name string) {
	c.found.Points++
	if c.found.Points > 1 {
		return
	}
	values := map[string]string{}
	for _, l := range c.identity {
		values[l.name] = l.value
	}
	c.found.Sender = fmt.Sprintf("{job=%.100q, instance=%.100q}", values[model.JobLabel], values[model.InstanceLabel])
	c.found.Metric = name
}

// release frees the memory and keeps the findings.
func (c *collisions) release() { c.points = nil }

// Collision describes the data points of a request that were found in a series of another sender.
type Collision struct {
	Points int    // those that were replaced are also rejected in the batch
	Sender string // the job and instance of the first
	Metric string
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
func (d *Decoder) Collision() Collision { return d.collisions.found }
