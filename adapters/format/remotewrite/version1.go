package remotewrite

import (
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// decode1 reads a prometheus.WriteRequest.
func (d *Decoder) decode1(body []byte) error {
	m := message{rest: body}
	for m.next() {
		var err error
		switch m.number {
		case 1:
			err = d.series1(m.bytes)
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
	return m.err()
}

func (d *Decoder) series1(data []byte) (err error) {
	labels, values := splitLabels(data)
	if series, ok := d.resolver.Find(labels, nil); ok {
		return d.values1(series, values)
	}
	if d.labels, err = appendLabels1(d.labels[:0], data); err != nil {
		return err
	}
	series, err := d.batch.Cache().ParseSeries(d.labels, nil)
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

// splitLabels splits a TimeSeries message after its labels, which all known senders write first. If labels may also
// appear among the values, it returns no labels.
func splitLabels(data []byte) (labels, values []byte) {
	const labelTag, sampleTag = 1<<3 | 2, 2<<3 | 2 // fields 1 and 2, length-delimited
	n := 0
	for n+1 < len(data) && data[n] == labelTag {
		length := int(data[n+1])
		n += 2
		if length >= 1<<7 { // common with container IDs
			if n == len(data) || data[n] >= 1<<7 {
				return nil, data
			}
			length += int(data[n])<<7 - 1<<7
			n++
		}
		n += length
	}
	if n > len(data) {
		return nil, data
	}
	values = data[n:]
	if len(values) > 1 && values[1] < 1<<7 && values[0] == sampleTag && int(values[1]) == len(values)-2 {
		return data[:n], values // the usual case: one sample
	}
	for m := (message{rest: data[n:]}); m.next(); {
		if m.number == 1 {
			return nil, data
		}
	}
	return data[:n], data[n:]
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
		labels = appender.AppendLabel(labels, name, value)
	}
	return labels, m.err()
}
