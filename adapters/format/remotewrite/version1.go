package remotewrite

import (
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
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

func (d *Decoder) series1(data []byte) error {
	labels, values := splitLabels(data)
	if series, ok := d.batch.CachedSeries(labels); ok {
		return d.values1(series, values)
	}
	d.labels = d.labels[:0]
	m := message{rest: data}
	for m.next() {
		if m.number == 1 {
			if err := d.label1(m.bytes); err != nil {
				return err
			}
		}
	}
	if m.failed {
		return errMalformed
	}
	find := d.batch.NewSeries
	if len(labels) == 0 { // CacheSeries cannot cache it.
		find = d.batch.Series
	}
	series, err := find(d.labels)
	if err != nil {
		return d.rejectSeries(data, [3]int{2, 4, 3}, err)
	}
	d.batch.CacheSeries(labels, series)
	return d.values1(series, data)
}

// splitLabels splits a TimeSeries message after its labels, which all known senders write first. If labels may also
// appear among the values, it returns no labels.
func splitLabels(data []byte) (labels, values []byte) {
	const labelTag, sampleTag = 1<<3 | 2, 2<<3 | 2 // fields 1 and 2, length-delimited
	n := 0
	for n+1 < len(data) && data[n] == labelTag {
		length := int(data[n+1])
		if n += 2; length >= 1<<7 { // common with container IDs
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
	if values = data[n:]; len(values) > 1 && values[1] < 1<<7 && values[0] == sampleTag && int(values[1]) == len(values)-2 {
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

func (d *Decoder) label1(data []byte) error {
	var name, value []byte
	m := message{rest: data}
	for m.next() {
		switch m.number {
		case 1:
			name = m.bytes
		case 2:
			value = m.bytes
		}
	}
	d.labels = appender.AppendLabel(d.labels, name, value)
	return m.err()
}
