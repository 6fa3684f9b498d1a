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

// request builds the body of a request.
type request struct {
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

var requests = sync.Pool{New: func() any {
	return &request{families: map[*family][]byte{}, symbols: map[string]uint32{}}
}}

// newRequest returns an empty request from requests.
func newRequest(message remoteapi.WriteMessageType) *request {
	r, _ := requests.Get().(*request)
	clear(r.families)
	clear(r.symbols)
	*r = request{
		isVersion2: message == remoteapi.WriteV2MessageType, families: r.families, symbols: r.symbols,
		table: r.table[:0], body: r.body[:0], series: r.series, inner: r.inner,
	}
	if r.isVersion2 {
		r.symbol(nil) // The first symbol must be empty.
	}
	return r
}

func (r *request) drop(reason string) {
	r.dropped++
	r.dropReason = reason
}

func (r *request) add(p *point) {
	r.samples++
	if r.isVersion2 {
		r.series = r.appendSeries2(r.series[:0], p)
		r.body = appendField(r.body, requestSeries2, r.series)
		return
	}
	r.series = r.appendSeries1(r.series[:0], p)
	r.body = appendField(r.body, requestSeries1, r.series)
}

func (r *request) appendSeries1(b []byte, p *point) []byte {
	for _, l := range p.labels {
		r.inner = appendField(appendField(r.inner[:0], labelName, l.name), labelValue, l.value)
		b = appendField(b, seriesLabels, r.inner)
	}
	switch {
	case p.histogram == nil:
		b = r.appendFloat(b, p)
	case p.histogram.IsFloatHistogram():
		b = r.appendMessage(b, seriesHistograms1, new(prompb.FromFloatHistogram(p.At, p.histogram.ToFloatHistogram())))
	default:
		b = r.appendMessage(b, seriesHistograms1, new(prompb.FromIntHistogram(p.At, p.histogram.ToIntHistogram())))
	}
	for i := range p.exemplars {
		b = r.appendMessage(b, seriesExemplars1, &p.exemplars[i])
	}
	if p.family != nil {
		r.families[p.family] = nil
	}
	return b
}

func (r *request) appendSeries2(b []byte, p *point) []byte {
	r.inner = r.inner[:0]
	for _, l := range p.labels {
		r.inner = protowire.AppendVarint(r.inner, uint64(r.symbol(l.name)))
		r.inner = protowire.AppendVarint(r.inner, uint64(r.symbol(l.value)))
	}
	b = appendField(b, seriesLabels, r.inner)
	if p.histogram == nil {
		b = r.appendFloat(b, p)
	} else {
		b = r.appendMessage(b, seriesHistograms2, p.histogram)
	}
	for _, e := range p.exemplars {
		exemplar := writev2.Exemplar{Value: e.Value, Timestamp: e.Timestamp}
		for _, l := range e.Labels {
			exemplar.LabelsRefs = append(exemplar.LabelsRefs, r.symbol([]byte(l.Name)), r.symbol([]byte(l.Value)))
		}
		b = r.appendMessage(b, seriesExemplars2, &exemplar)
	}
	if p.family == nil {
		return b
	}
	metadata, found := r.families[p.family]
	if !found {
		metadata = r.appendMessage(nil, seriesMetadata2, &writev2.Metadata{
			Type:    writev2.Metadata_MetricType(p.family.Type), // Both versions number the types alike.
			HelpRef: r.symbol([]byte(p.family.Help)), UnitRef: r.symbol([]byte(p.family.Unit)),
		})
		r.families[p.family] = metadata
	}
	return append(b, metadata...)
}

func (r *request) appendFloat(b []byte, p *point) []byte {
	s := protowire.AppendTag(r.inner[:0], sampleValue, protowire.Fixed64Type)
	s = protowire.AppendFixed64(s, math.Float64bits(p.Value))
	s = protowire.AppendVarint(protowire.AppendTag(s, sampleTime, protowire.VarintType), uint64(p.At))
	if start, found := payload.DecodeStart(p.Payload, p.Value); found && r.isVersion2 {
		s = protowire.AppendVarint(protowire.AppendTag(s, sampleStart2, protowire.VarintType), uint64(start))
	}
	r.inner = s
	return appendField(b, seriesSamples, s)
}

func (r *request) symbol(text []byte) uint32 {
	ref, found := r.symbols[string(text)]
	if !found {
		ref = uint32(len(r.symbols))
		r.symbols[string(text)] = ref
		r.table = appendField(r.table, requestSymbols2, text)
	}
	return ref
}

func (r *request) appendMessage(b []byte, field byte, m interface{ Marshal() ([]byte, error) }) []byte {
	data, err := m.Marshal()
	r.err = cmp.Or(r.err, err)
	return appendField(b, field, data)
}

// appendField appends a length-delimited field whose number is below 16.
func appendField(b []byte, field byte, data []byte) []byte {
	return protowire.AppendBytes(append(b, field<<3|byte(protowire.BytesType)), data)
}

// finish returns the compressed body in memory of its own, since an HTTP transport may read it after the response.
func (r *request) finish() []byte {
	plain := r.body
	if r.isVersion2 {
		r.table = append(r.table, r.body...)
		plain = r.table
	}
	r.series = s2.EncodeSnappy(r.series[:cap(r.series)], plain)
	return bytes.Clone(r.series)
}
