package remotewrite

import (
	"errors"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// pendingMax is how many series are looked up together. Prometheus sends up to 2,000 in a request by default.
const pendingMax = 2048

// pending holds the TimeSeries messages whose series are not looked up yet.
type pending struct {
	count    int
	messages [pendingMax][]byte
	labels   [pendingMax][]byte // see labelFields
	series   [pendingMax]metric.Series
}

// clear drops the references to the request.
func (p *pending) clear() {
	clear(p.messages[:p.count])
	clear(p.labels[:p.count])
	clear(p.series[:p.count])
	p.count = 0
}

// decode1 reads a prometheus.WriteRequest.
func (d *Decoder) decode1(body []byte) error {
	p := &d.pending
	defer p.clear()
	m := message{rest: body}
	for m.next() {
		var err error
		switch m.number {
		case 1:
			p.messages[p.count], p.labels[p.count] = m.bytes, labelFields(m.bytes)
			p.count++
			if p.count == pendingMax {
				err = d.addPending()
			}
		case 3:
			var meta prompb.MetricMetadata
			if meta.Unmarshal(m.bytes) != nil {
				return errMalformed
			}
			err = d.metadata(meta)
		}
		if err != nil {
			return err
		}
	}
	if m.failed {
		return errMalformed
	}
	return d.addPending()
}

// addPending looks up the pending series and adds their values.
func (d *Decoder) addPending() error {
	p := &d.pending
	defer p.clear()
	d.resolver.FindAll(p.labels[:p.count], p.series[:p.count])
	for i, data := range p.messages[:p.count] {
		if err := d.series1(p.series[i], data, p.labels[i]); err != nil {
			return err
		}
	}
	return nil
}

// series1 adds a TimeSeries message that begins with labels. It parses the series if known is zero.
func (d *Decoder) series1(known metric.Series, data, labels []byte) (err error) {
	values := data[len(labels):]
	if !known.IsZero() {
		return d.values1(known, values)
	}
	var series metric.Series
	d.labels, err = appendLabels1(d.labels[:0], data)
	if err == nil {
		series, err = d.batch.Cache().ParseSeries(d.labels, nil)
	}
	if errors.Is(err, errMalformed) {
		return err
	}
	if err != nil {
		return d.rejectSeries(data, [3]int{2, 4, 3}, err)
	}
	d.resolver.Add(labels, nil, series)
	return d.values1(series, values)
}

// format1 encodes a series as the label fields of its TimeSeries message.
var format1 = seriescache.NewFormat()

// parser1 implements metric.SeriesParser for format1.
type parser1 struct {
	known  *appender.Cache
	labels []byte // scratch
}

// ParseSeries implements metric.SeriesParser.
func (p *parser1) ParseSeries(fields, _ []byte) (series metric.Series, err error) {
	if p.labels, err = appendLabels1(p.labels[:0], fields); err != nil {
		return series, err
	}
	return p.known.ParseSeries(p.labels, nil)
}

// labelFields returns the labels at the start of a TimeSeries message, where all known senders write them. It returns
// nil if labels may also appear among the values.
func labelFields(data []byte) []byte {
	const labelTag, sampleTag = 1<<3 | 2, 2<<3 | 2 // fields 1 and 2, length-delimited
	n := 0
	for n+1 < len(data) && data[n] == labelTag {
		length := int(data[n+1])
		n += 2
		if length >= 1<<7 { // common with container IDs
			if n == len(data) || data[n] >= 1<<7 {
				return nil
			}
			length += int(data[n])<<7 - 1<<7
			n++
		}
		n += length
	}
	if n > len(data) {
		return nil
	}
	values := data[n:]
	if len(values) > 1 && values[1] < 1<<7 && values[0] == sampleTag && int(values[1]) == len(values)-2 {
		return data[:n] // the usual case: one sample
	}
	for m := (message{rest: values}); m.next(); {
		if m.number == 1 {
			return nil
		}
	}
	return data[:n]
}

// values1 adds the samples, exemplars and histograms of a series.
func (d *Decoder) values1(series metric.Series, data []byte) error {
	m := message{rest: data}
	for m.next() {
		var err error
		switch m.number {
		case 2:
			err = d.sample(series, m.bytes)
		case 3:
			if len(m.bytes) > payloadBytesMax {
				d.batch.Reject(appender.Exemplar, payload.ErrTooLarge)
				continue
			}
			var e prompb.Exemplar
			if e.Unmarshal(m.bytes) != nil {
				return errMalformed
			}
			err = d.batch.Exemplar(series, e)
		case 4:
			err = d.histogram(series, m.bytes)
		}
		if err != nil {
			return err
		}
	}
	return m.err()
}

// appendLabels1 appends the labels of a TimeSeries message, as appender.AppendLabel writes them.
func appendLabels1(labels, data []byte) ([]byte, error) {
	m := message{rest: data}
	for m.next() {
		if m.number != 1 {
			continue
		}
		var name, value []byte
		label := message{rest: m.bytes}
		for label.next() {
			switch label.number {
			case 1:
				name = label.bytes
			case 2:
				value = label.bytes
			}
		}
		if label.failed {
			return labels, errMalformed
		}
		if len(labels)+len(name)+len(value) > labelsBytesMax {
			return labels, errLabels
		}
		labels = appender.AppendLabel(labels, name, value)
	}
	return labels, m.err()
}
