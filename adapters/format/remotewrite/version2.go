package remotewrite

import (
	"strconv"

	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SymbolsMax bounds the symbol table of a request.
	SymbolsMax = 1 << 20
	// symbolsKeptMax bounds the memory that Reset keeps, in symbols.
	symbolsKeptMax = 20_000
	// labelsBytesMax bounds the labels of a series or an exemplar, which may refer to the same long symbol repeatedly.
	labelsBytesMax = 2 * metric.SeriesKeyBytesMax
	// referencesMax follows from that: a label has two references, and counts as at least one byte.
	referencesMax = 2 * labelsBytesMax
)

// ErrTooManySymbols is returned for a request with more than SymbolsMax symbols.
var ErrTooManySymbols = fault.Newf(fault.TooLarge, "too_many_symbols",
	"the request has more than %d symbols; send it in parts", SymbolsMax).
	WithDetail("limit", SymbolsMax)

var (
	errSymbols = fault.New(fault.Invalid, "invalid_symbols",
		"the symbols of the request are missing or do not begin with an empty string")
	errLabels = fault.Field("labels", "are longer than "+strconv.Itoa(labelsBytesMax)+" bytes",
		"shorter names and values")
	errReference = fault.New(fault.Invalid, "invalid_reference",
		"a series refers to symbols that the request does not have")
)

// decode2 reads an io.prometheus.write.v2.Request.
func (d *Decoder) decode2(body []byte) error {
	d.symbols = d.symbols[:0]
	m := message{rest: body}
	for m.next() { // symbols may follow the series that use them
		if m.number == 4 {
			if len(d.symbols) == SymbolsMax {
				return ErrTooManySymbols
			}
			d.symbols = append(d.symbols, m.bytes)
		}
	}
	switch {
	case m.failed:
		return errMalformed
	case len(body) > 0 && (len(d.symbols) == 0 || len(d.symbols[0]) > 0):
		return errSymbols
	}
	for m = (message{rest: body}); m.next(); {
		if m.number == 5 {
			if err := d.series2(m.bytes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *Decoder) series2(data []byte) error {
	d.refs = d.refs[:0]
	m := message{rest: data}
	for m.next() {
		if m.number == 1 && len(d.refs) <= referencesMax {
			if err := d.references(&m); err != nil {
				return err
			}
		}
	}
	if m.failed {
		return errMalformed
	}
	series, err := d.seriesOf(d.refs)
	if err != nil {
		return d.rejectSeries(data, [3]int{2, 3, 4}, err)
	}
	for m = (message{rest: data}); m.next(); {
		var err error
		switch m.number {
		case 2:
			err = d.sample(series, m.bytes)
		case 3:
			err = d.histogram(series, m.bytes)
		case 4:
			if len(m.bytes) > payloadBytesMax {
				d.batch.Reject(appender.Exemplar, payload.ErrTooLarge)
				continue
			}
			var e writev2.Exemplar
			if e.Unmarshal(m.bytes) != nil {
				return errMalformed
			}
			err = d.exemplar2(series, e)
		case 5:
			err = d.metadata2(d.nameOf(d.refs), m.bytes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// references adds the current field to d.refs: a packed list of numbers, or a single one.
func (d *Decoder) references(m *message) error {
	if m.bytes == nil {
		d.refs = append(d.refs, uint32(m.bits))
		return nil
	}
	for packed := m.bytes; len(packed) > 0 && len(d.refs) <= referencesMax; {
		ref, n := protowire.ConsumeVarint(packed)
		if n < 0 {
			return errMalformed
		}
		d.refs, packed = append(d.refs, uint32(ref)), packed[n:]
	}
	return nil
}

// eachLabel calls use for each label that refs refer to.
func (d *Decoder) eachLabel(refs []uint32, use func(name, value []byte)) error {
	if len(refs) > referencesMax {
		return errLabels
	}
	if len(refs)%2 != 0 {
		return errReference
	}
	size := 0
	for ; len(refs) > 0; refs = refs[2:] {
		if int(max(refs[0], refs[1])) >= len(d.symbols) {
			return errReference
		}
		name, value := d.symbols[refs[0]], d.symbols[refs[1]]
		size += len(name) + len(value) + 1
		if size > labelsBytesMax {
			return errLabels
		}
		use(name, value)
	}
	return nil
}

func (d *Decoder) seriesOf(refs []uint32) (metric.Series, error) {
	d.labels = d.labels[:0]
	err := d.eachLabel(refs, func(name, value []byte) { d.labels = appender.AppendLabel(d.labels, name, value) })
	if err != nil {
		return metric.Series{}, err
	}
	return d.batch.Series(d.labels)
}

// nameOf returns the metric name of a valid series, which saves parsing a lazy one.
func (d *Decoder) nameOf(refs []uint32) string {
	for ; len(refs) > 0; refs = refs[2:] {
		if value := d.symbols[refs[1]]; len(value) > 0 && string(d.symbols[refs[0]]) == metric.NameKey {
			if string(value) != d.name {
				d.name = string(value)
			}
			break
		}
	}
	return d.name
}

func (d *Decoder) exemplar2(series metric.Series, e writev2.Exemplar) error {
	as1 := prompb.Exemplar{Value: e.Value, Timestamp: e.Timestamp}
	err := d.eachLabel(e.LabelsRefs, func(name, value []byte) {
		as1.Labels = append(as1.Labels, prompb.Label{Name: string(name), Value: string(value)})
	})
	if err != nil {
		d.batch.Reject(appender.Exemplar, err)
		return nil
	}
	return d.batch.Exemplar(series, as1)
}

func (d *Decoder) metadata2(name string, data []byte) error {
	var meta writev2.Metadata
	if meta.Unmarshal(data) != nil {
		return errMalformed
	}
	if int(max(meta.HelpRef, meta.UnitRef)) >= len(d.symbols) {
		d.batch.Reject(appender.Metadata, errReference)
		return nil
	}
	help, unit := d.symbols[meta.HelpRef], d.symbols[meta.UnitRef]
	return d.metadata(prompb.MetricMetadata{
		MetricFamilyName: name, Type: prompb.MetricMetadata_MetricType(meta.Type), // same values in both versions
		Help: string(help[:min(len(help), appender.TextBytesMax)]),
		Unit: string(unit[:min(len(unit), appender.TextBytesMax)]),
	})
}
