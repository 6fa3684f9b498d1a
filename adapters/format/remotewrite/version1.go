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
			var about prompb.MetricMetadata
			if about.Unmarshal(m.bytes) != nil {
				return errMalformed
			}
			err = d.metadata(about)
		}
		if err != nil {
			return err
		}
	}
	return m.err()
}

func (d *Decoder) series1(text []byte) error {
	labels, values := splitLabels(text)
	if series, ok := d.batch.Spelled(labels); ok {
		return d.values1(series, values)
	}
	d.labels = d.labels[:0]
	m := message{rest: text}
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
	if len(labels) == 0 { // Spell cannot remember it.
		find = d.batch.Series
	}
	series, err := find(d.labels)
	if err != nil {
		return d.rejectSeries(text, [3]int{2, 4, 3}, err)
	}
	d.batch.Spell(labels, series)
	return d.values1(series, text)
}

// splitLabels splits the message TimeSeries behind its labels, with which all known senders begin. Where labels may stand
// among the values, too, it returns none.
func splitLabels(text []byte) (labels, values []byte) {
	const labelTag, sampleTag = 1<<3 | 2, 2<<3 | 2 // fields 1 and 2, with a length
	n := 0
	for n+1 < len(text) && text[n] == labelTag {
		length := int(text[n+1])
		if n += 2; length >= 1<<7 { // as the ids of containers have
			if n == len(text) || text[n] >= 1<<7 {
				return nil, text
			}
			length += int(text[n])<<7 - 1<<7
			n++
		}
		n += length
	}
	if n > len(text) {
		return nil, text
	}
	if values = text[n:]; len(values) > 1 && values[1] < 1<<7 && values[0] == sampleTag && int(values[1]) == len(values)-2 {
		return text[:n], values // one sample, as mostly
	}
	for m := (message{rest: text[n:]}); m.next(); {
		if m.number == 1 {
			return nil, text
		}
	}
	return text[:n], text[n:]
}

// values1 adds the samples, exemplars and histograms of a series.
func (d *Decoder) values1(series metric.Series, text []byte) error {
	m := message{rest: text}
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

func (d *Decoder) label1(text []byte) error {
	var name, value []byte
	m := message{rest: text}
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
