package otlp

import (
	"fmt"
	"hash/maphash"
	"math"

	common "go.opentelemetry.io/proto/otlp/common/v1"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// trackedMax bounds the data points of a request that later ones are compared with, and so the memory to about 25 MiB.
const trackedMax = 200_000

var errReplaced = fault.New(fault.Invalid, "resource_collision",
	"a data point was replaced by another one with the same labels and time")

var hashSeed = maphash.MakeSeed()

// collisions finds the data points of a request that fall into a series of another resource. A resource may appear
// several times, since collectors batch consecutive exports and retries: that is a collision only if a value is lost.
type collisions struct {
	enabled        bool
	withinResource bool // replacing invalid text may have made the labels of two data points equal
	resource       origin
	series         map[uint64]uint64 // by the hash of a series: the attributes of its first resource
	points         map[slot]occupant

	// The first data point of each resource is also compared with earlier requests. All would cost too much.
	senders *Senders
	caller  uint64
	sampled bool // the current resource

	count   int
	example string // the metric of the first
}

// origin identifies a resource by its position in the request and by the hash of its attributes.
type origin struct {
	index      int
	attributes uint64
}

// arrival is a data point with its unit in the batch.
type arrival struct {
	at      int64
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
func (c *collisions) nextResource(attributes []*common.KeyValue) {
	c.sampled = false
	if c.enabled && c.series == nil {
		c.series, c.points = map[uint64]uint64{}, map[slot]occupant{}
	}
	c.resource = origin{index: c.resource.index + 1}
	for _, a := range attributes {
		c.resource.attributes += maphash.Comparable(hashSeed, label{a.GetKey(), stringOf(a.GetValue())})
	}
}

// add notes a data point. It returns the unit of the data point of another resource that it replaces, or 0.
func (c *collisions) add(name string, labels []label, p arrival) (replaced int32) {
	sample := c.senders != nil && !c.sampled && !p.isDelta
	if !c.enabled && !sample {
		return 0
	}
	series := maphash.String(hashSeed, name)
	for _, l := range labels {
		if l.value != "" {
			series += maphash.Comparable(hashSeed, l) // a sum does not depend on the order
		}
	}
	now := occupant{c.resource, math.Float64bits(p.amount), p.unit}
	before, taken := c.points[slot{series, p.at}]
	distinct := before.attributes != now.attributes || before.amount != now.amount
	if before.index == now.index {
		distinct = c.withinResource
	}
	if taken && distinct && !p.isDelta {
		replaced = before.unit
	}
	first, known := c.series[series]
	alternates := false
	if sample {
		c.sampled = true
		alternates = c.senders.alternates(series+c.caller, now.attributes, p.at)
	}
	if replaced != 0 || alternates || (known && first != now.attributes) {
		if c.count == 0 {
			c.example = name
		}
		c.count++
	}
	if c.enabled && (taken || len(c.points) < trackedMax) {
		c.points[slot{series, p.at}] = now
		if !known {
			c.series[series] = now.attributes
		}
	}
	return replaced
}

// release frees the memory and keeps the findings.
func (c *collisions) release() { c.series, c.points = nil, nil }

// Collisions returns how many data points of the last request were found in a series of another resource, and a
// message for the sender if any did. Those that were replaced are also rejected in the batch.
func (d *Decoder) Collisions() (count int, message string) {
	c := &d.collisions
	if c.count == 0 {
		return 0, ""
	}
	return c.count, fmt.Sprintf("%d data points fall into a series of another resource, the first in %.200q; "+
		"give each resource its own service.instance.id, or list the attributes that distinguish them "+
		"under otlp.promote_resource_attributes in prometheus.yml", c.count, c.example)
}
