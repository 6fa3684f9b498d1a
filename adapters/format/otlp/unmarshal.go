package otlp

import (
	"math"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// unmarshaler decodes resources to the same messages as proto.Unmarshal, but without reflection and allocations for the
// usual fields of gauges and sums. It has the library merge each other field into its message, which is how Protocol
// Buffers define a message, and so needs to know no rule about unknown or repeated fields.
//
// The attributes of such data points stay encoded, as the message's unknown fields, until decodeAttributes.
type unmarshaler struct {
	err error

	metrics       pool[metrics.Metric]
	gauges        pool[gaugeMemory]
	sums          pool[sumMemory]
	points        pool[pointMemory]
	attributes    pool[attributeMemory]
	metricList    pool[*metrics.Metric]
	pointList     pool[*metrics.NumberDataPoint]
	attributeList pool[*common.KeyValue]
}

// These types have a message together with those that it may point to.
type (
	gaugeMemory struct {
		data  metrics.Metric_Gauge
		gauge metrics.Gauge
	}
	sumMemory struct {
		data metrics.Metric_Sum
		sum  metrics.Sum
	}
	pointMemory struct {
		message  metrics.NumberDataPoint
		asDouble metrics.NumberDataPoint_AsDouble
		asInt    metrics.NumberDataPoint_AsInt
	}
	attributeMemory struct {
		message  common.KeyValue
		value    common.AnyValue
		asString common.AnyValue_StringValue
		asInt    common.AnyValue_IntValue
	}
)

// unmarshal decodes a resource that the scanner has passed, so its text is valid. The result is valid until the next
// call, or reset.
func (u *unmarshaler) unmarshal(data []byte, asJSON bool) (*metrics.ResourceMetrics, error) {
	u.reset()
	r := &metrics.ResourceMetrics{}
	if asJSON {
		u.err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(data, r)
	} else {
		u.resourceMetrics(r, data)
	}
	return r, u.failure()
}

func (u *unmarshaler) failure() error {
	if u.err != nil {
		return errMalformed.WithCause(u.err)
	}
	return nil
}

// reset drops the references to the last resource.
func (u *unmarshaler) reset() {
	u.err = nil
	u.metrics.reset()
	u.gauges.reset()
	u.sums.reset()
	u.points.reset()
	u.attributes.reset()
	u.metricList.reset()
	u.pointList.reset()
	u.attributeList.reset()
}

// merge has the library decode fields of m.
func (u *unmarshaler) merge(m proto.Message, data []byte) {
	if u.err == nil {
		u.err = proto.UnmarshalOptions{Merge: true, DiscardUnknown: true}.Unmarshal(data, m)
	}
}

// finish has the library report the defect at which f has stopped, if any.
func (u *unmarshaler) finish(m proto.Message, f *fields) {
	if f.isMalformed() {
		u.merge(m, f.data[f.end:])
	}
}

func (u *unmarshaler) resourceMetrics(r *metrics.ResourceMetrics, data []byte) {
	f := fields{data: data}
	for f.next() {
		switch {
		case f.tag == 1<<3|asBytes && r.GetResource() == nil:
			r.Resource = u.resource(f.content())
		case f.tag == 2<<3|asBytes:
			r.ScopeMetrics = append(r.ScopeMetrics, u.scopeMetrics(f.content()))
		default:
			u.merge(r, f.encoded())
		}
	}
	u.finish(r, &f)
}

func (u *unmarshaler) resource(data []byte) *resource.Resource {
	r := &resource.Resource{}
	f := fields{data: data}
	for f.next() {
		if f.tag != 1<<3|asBytes {
			u.merge(r, f.encoded())
		}
	}
	u.finish(r, &f)
	r.Attributes = u.attributesIn(data, 1<<3|asBytes)
	return r
}

func (u *unmarshaler) scopeMetrics(data []byte) *metrics.ScopeMetrics {
	s := &metrics.ScopeMetrics{}
	first := u.metricList.len()
	f := fields{data: data}
	for f.next() {
		if f.tag == 2<<3|asBytes {
			u.metricList.add(u.metric(f.content()))
		} else {
			u.merge(s, f.encoded())
		}
	}
	u.finish(s, &f)
	s.Metrics = u.metricList.since(first)
	return s
}

func (u *unmarshaler) metric(data []byte) *metrics.Metric {
	m := u.metrics.take()
	f := fields{data: data}
	for f.next() {
		switch {
		case f.tag == 1<<3|asBytes:
			m.Name = string(f.content())
		case f.tag == 2<<3|asBytes:
			m.Description = string(f.content())
		case f.tag == 3<<3|asBytes:
			m.Unit = string(f.content())
		case f.tag == 5<<3|asBytes && m.GetData() == nil:
			m.Data = u.gauge(f.content())
		case f.tag == 7<<3|asBytes && m.GetData() == nil:
			m.Data = u.sum(f.content())
		default:
			u.merge(m, f.encoded())
		}
	}
	u.finish(m, &f)
	return m
}

func (u *unmarshaler) gauge(data []byte) *metrics.Metric_Gauge {
	memory := u.gauges.take()
	g := &memory.gauge
	first := u.pointList.len()
	f := fields{data: data}
	for f.next() {
		if f.tag == 1<<3|asBytes {
			u.pointList.add(u.point(f.content()))
		} else {
			u.merge(g, f.encoded())
		}
	}
	u.finish(g, &f)
	g.DataPoints = u.pointList.since(first)
	memory.data.Gauge = g
	return &memory.data
}

func (u *unmarshaler) sum(data []byte) *metrics.Metric_Sum {
	memory := u.sums.take()
	s := &memory.sum
	first := u.pointList.len()
	f := fields{data: data}
	for f.next() {
		switch f.tag {
		case 1<<3 | asBytes:
			u.pointList.add(u.point(f.content()))
		case 2<<3 | asVarint:
			s.AggregationTemporality = metrics.AggregationTemporality(f.number)
		case 3<<3 | asVarint:
			s.IsMonotonic = f.number != 0
		default:
			u.merge(s, f.encoded())
		}
	}
	u.finish(s, &f)
	s.DataPoints = u.pointList.since(first)
	memory.data.Sum = s
	return &memory.data
}

func (u *unmarshaler) point(data []byte) *metrics.NumberDataPoint {
	memory := u.points.take()
	p := &memory.message
	from, to := len(data), 0 // of the attributes
	f := fields{data: data}
	for f.next() {
		switch f.tag {
		case pointAttribute:
			from = min(from, f.start)
			to = f.end
		case 2<<3 | asFixed64:
			p.StartTimeUnixNano = f.number
		case 3<<3 | asFixed64:
			p.TimeUnixNano = f.number
		case 4<<3 | asFixed64:
			memory.asDouble.AsDouble = math.Float64frombits(f.number)
			p.Value = &memory.asDouble
		case 6<<3 | asFixed64:
			memory.asInt.AsInt = int64(f.number)
			p.Value = &memory.asInt
		case 8<<3 | asVarint:
			p.Flags = uint32(f.number)
		default:
			u.merge(p, f.encoded())
		}
	}
	u.finish(p, &f)
	if from < to {
		p.ProtoReflect().SetUnknown(data[from:to:to])
	}
	return p
}

// pointAttribute is the tag of the attributes of a NumberDataPoint.
const pointAttribute = 7<<3 | asBytes

// encodedAttributes returns the fields of p from its first to its last attribute, unless these are decoded.
func encodedAttributes(p *metrics.NumberDataPoint) []byte { return p.ProtoReflect().GetUnknown() }

// decodeAttributes completes a data point of the last resource.
func (u *unmarshaler) decodeAttributes(p *metrics.NumberDataPoint) error {
	if encoded := encodedAttributes(p); len(encoded) > 0 {
		p.Attributes = u.attributesIn(encoded, pointAttribute)
		p.ProtoReflect().SetUnknown(nil)
	}
	return u.failure()
}

// attributesIn decodes the fields with a tag as attributes. Their strings share one copy of data.
func (u *unmarshaler) attributesIn(data []byte, tag uint64) []*common.KeyValue {
	text := string(data)
	first := u.attributeList.len()
	f := fields{data: data}
	for f.next() {
		if f.tag == tag {
			u.attributeList.add(u.attribute(f.content(), text[f.from:f.end]))
		}
	}
	return u.attributeList.since(first)
}

// attribute decodes data, of which text is a copy.
func (u *unmarshaler) attribute(data []byte, text string) *common.KeyValue {
	memory := u.attributes.take()
	a := &memory.message
	key, value, isShort := shortAttribute(data)
	switch {
	case !isShort:
	case isString(value):
		memory.asString.StringValue = text[len(text)-len(value)+2:]
		memory.value.Value = &memory.asString
	case value[0] == byte(3<<3|asVarint):
		if number, n := protowire.ConsumeVarint(value[1:]); n == len(value)-1 {
			memory.asInt.IntValue = int64(number)
			memory.value.Value = &memory.asInt
		}
	}
	if memory.value.GetValue() == nil {
		u.merge(a, data)
		return a
	}
	a.Key = text[2:][:len(key)]
	a.Value = &memory.value
	return a
}
