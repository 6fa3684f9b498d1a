package destinations

import (
	"bytes"
	"cmp"
	"math"
	"sync"

	"github.com/klauspost/compress/s2"
	remoteapi "github.com/prometheus/client_golang/exp/api/remote"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
)

// The numbers of the fields that are encoded here. Labels and floats go from the outbox into a request without becoming
// prompb's structs; these encode the rarer messages.
const (
	requestSeries1   = 1
	requestMetadata1 = 3
	requestSymbols2  = 4
	requestSeries2   = 5

	seriesLabels      = 1
	seriesSamples     = 2
	seriesExemplars1  = 3
	seriesHistograms1 = 4
	seriesHistograms2 = 3
	seriesExemplars2  = 4
	seriesMetadata2   = 5

	labelName  = 1
	labelValue = 2

	sampleValue  = 1
	sampleTime   = 2
	sampleStart2 = 3
)

// point is a sample with all that is sent with it.
type point struct {
	*outbox.Sample
	labels    []label
	histogram *writev2.Histogram // nil for a float
	exemplars []prompb.Exemplar
	family    *family // nil without metadata
}

// encoder builds the body of a request.
type encoder struct {
	isVersion2 bool
	samples    int
	dropped    int
	dropReason string
	err        error
	families   map[*family][]byte // those of the samples; in version 2 with their encoded field
	symbols    map[string]uint32
	table      []byte // the encoded symbols
	body       []byte
	series     []byte // scratch
	inner      []byte // scratch
}

var encoders = sync.Pool{New: func() any {
	return &encoder{families: map[*family][]byte{}, symbols: map[string]uint32{}}
}}

// newEncoder returns an empty encoder from encoders.
func newEncoder(message remoteapi.WriteMessageType) *encoder {
	e, _ := encoders.Get().(*encoder)
	clear(e.families)
	clear(e.symbols)
	*e = encoder{
		isVersion2: message == remoteapi.WriteV2MessageType, families: e.families, symbols: e.symbols,
		table: e.table[:0], body: e.body[:0], series: e.series, inner: e.inner,
	}
	if e.isVersion2 {
		e.symbol(nil) // The first symbol must be empty.
	}
	return e
}

func (e *encoder) drop(reason string) {
	e.dropped++
	e.dropReason = reason
}

func (e *encoder) add(p *point) {
	e.samples++
	if e.isVersion2 {
		e.series = e.appendSeries2(e.series[:0], p)
		e.body = appendField(e.body, requestSeries2, e.series)
		return
	}
	e.series = e.appendSeries1(e.series[:0], p)
	e.body = appendField(e.body, requestSeries1, e.series)
}

func (e *encoder) appendSeries1(b []byte, p *point) []byte {
	for _, l := range p.labels {
		e.inner = appendField(appendField(e.inner[:0], labelName, l.name), labelValue, l.value)
		b = appendField(b, seriesLabels, e.inner)
	}
	switch {
	case p.histogram == nil:
		b = e.appendFloat(b, p)
	case p.histogram.IsFloatHistogram():
		b = e.appendMessage(b, seriesHistograms1, new(prompb.FromFloatHistogram(p.At, p.histogram.ToFloatHistogram())))
	default:
		b = e.appendMessage(b, seriesHistograms1, new(prompb.FromIntHistogram(p.At, p.histogram.ToIntHistogram())))
	}
	for i := range p.exemplars {
		b = e.appendMessage(b, seriesExemplars1, &p.exemplars[i])
	}
	if p.family != nil {
		e.families[p.family] = nil
	}
	return b
}

func (e *encoder) appendSeries2(b []byte, p *point) []byte {
	e.inner = e.inner[:0]
	for _, l := range p.labels {
		e.inner = protowire.AppendVarint(e.inner, uint64(e.symbol(l.name)))
		e.inner = protowire.AppendVarint(e.inner, uint64(e.symbol(l.value)))
	}
	b = appendField(b, seriesLabels, e.inner)
	if p.histogram == nil {
		b = e.appendFloat(b, p)
	} else {
		b = e.appendMessage(b, seriesHistograms2, p.histogram)
	}
	for _, x := range p.exemplars {
		exemplar := writev2.Exemplar{Value: x.Value, Timestamp: x.Timestamp}
		for _, l := range x.Labels {
			exemplar.LabelsRefs = append(exemplar.LabelsRefs, e.symbol([]byte(l.Name)), e.symbol([]byte(l.Value)))
		}
		b = e.appendMessage(b, seriesExemplars2, &exemplar)
	}
	if p.family == nil {
		return b
	}
	metadata, found := e.families[p.family]
	if !found {
		metadata = e.appendMessage(nil, seriesMetadata2, &writev2.Metadata{
			Type:    writev2.Metadata_MetricType(p.family.Type), // Both versions number the types alike.
			HelpRef: e.symbol([]byte(p.family.Help)), UnitRef: e.symbol([]byte(p.family.Unit)),
		})
		e.families[p.family] = metadata
	}
	return append(b, metadata...)
}

func (e *encoder) appendFloat(b []byte, p *point) []byte {
	s := protowire.AppendTag(e.inner[:0], sampleValue, protowire.Fixed64Type)
	s = protowire.AppendFixed64(s, math.Float64bits(p.Value))
	s = protowire.AppendVarint(protowire.AppendTag(s, sampleTime, protowire.VarintType), uint64(p.At))
	if start, found := payload.DecodeStart(p.Payload, p.Value); found && e.isVersion2 {
		s = protowire.AppendVarint(protowire.AppendTag(s, sampleStart2, protowire.VarintType), uint64(start))
	}
	e.inner = s
	return appendField(b, seriesSamples, s)
}

func (e *encoder) symbol(text []byte) uint32 {
	ref, found := e.symbols[string(text)]
	if !found {
		ref = uint32(len(e.symbols))
		e.symbols[string(text)] = ref
		e.table = appendField(e.table, requestSymbols2, text)
	}
	return ref
}

func (e *encoder) appendMessage(b []byte, field byte, m interface{ Marshal() ([]byte, error) }) []byte {
	data, err := m.Marshal()
	e.err = cmp.Or(e.err, err)
	return appendField(b, field, data)
}

// appendField appends a length-delimited field whose number is below 16.
func appendField(b []byte, field byte, data []byte) []byte {
	return protowire.AppendBytes(append(b, field<<3|byte(protowire.BytesType)), data)
}

// finish returns the compressed body in memory of its own, since an HTTP transport may read it after the response.
func (e *encoder) finish() []byte {
	plain := e.body
	if e.isVersion2 {
		e.table = append(e.table, e.body...)
		plain = e.table
	}
	e.series = s2.EncodeSnappy(e.series[:cap(e.series)], plain)
	return bytes.Clone(e.series)
}
