package samplefile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplejson"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// objectBytesMax bounds an object. VictoriaMetrics writes all samples of a series as one.
const objectBytesMax = 128 << 20

// objectFormat reads JSON: a sequence of samples, in an array or not, and VictoriaMetrics exports.
type objectFormat struct {
	decoder *samplejson.Decoder
	metric  string      // the name of series without one
	times   *timeParser // parses time formats that the server rejects
	in      *bufio.Reader
	line    int // the current line
	began   int // the line on which the last object began
	object  []byte
	pending []metric.Observation
	found   Notes
}

func (o *objectFormat) restart(text io.Reader) {
	o.in, o.line, o.pending, o.found = bufio.NewReaderSize(text, 64<<10), 1, nil, Notes{}
}

func (o *objectFormat) notes() Notes {
	o.found.setZone(o.times.assumedZone())
	return o.found
}

// Next implements reader.
func (o *objectFormat) Next() (Sample, error) {
	for len(o.pending) == 0 {
		err := o.next()
		if err != nil {
			return Sample{}, err
		}
		one, problem := o.decodeSample()
		if problem == nil {
			one.Line = o.began
			return one, nil
		}
		var exported struct {
			Metric     map[string]string
			Values     []exportedValue
			Timestamps []int64
		}
		if json.Unmarshal(o.object, &exported) != nil || len(exported.Values) == 0 ||
			len(exported.Values) != len(exported.Timestamps) {
			if is, err := o.addResponse(); err != nil {
				return Sample{}, atLine(o.began, err)
			} else if !is {
				return Sample{}, atLine(o.began, problem)
			}
		} else if err := o.export(exported.Metric, exported.Values, toMicros(exported.Timestamps)); err != nil {
			return Sample{}, atLine(o.began, err)
		}
	}
	one := o.pending[0]
	o.pending = o.pending[1:]
	return Sample{Observation: one, Line: o.began}, nil
}

// decodeSample decodes the object as one sample.
func (o *objectFormat) decodeSample() (Sample, error) {
	o.decoder.Reset()
	samples, _, err := o.decoder.Decode(o.object)
	if err != nil {
		if one, ok := o.decodeLenient(); ok {
			return one, nil
		}
		return Sample{}, err
	}
	if _, isNamed := samples[0].Series().Tags().Get(model.MetricNameLabel); isNamed && hasUnixTime(o.object) {
		// Such samples come from Prometheus, and earlier imports have stored them without that tag.
		if one, ok := o.decodeLenient(); ok {
			return one, nil
		}
	}
	one := Sample{Observation: samples[0]}
	if identities := o.decoder.Identities(); identities != nil {
		one.ID = identities[0].ID
	}
	return one, nil
}

// decodeLenient decodes a sample whose only defect is its time format: no offset, or a Unix timestamp in quotes.
func (o *objectFormat) decodeLenient() (one Sample, ok bool) {
	var s struct {
		Name      string           `json:"metric_name"`
		Value     *float64         `json:"value"`
		Timestamp json.RawMessage  `json:"timestamp"`
		Tags      lenientTags      `json:"tags"`
		ID        *json.RawMessage `json:"id"`
	}
	d := json.NewDecoder(bytes.NewReader(o.object))
	d.DisallowUnknownFields()
	if d.Decode(&s) != nil || s.Value == nil || len(s.Timestamp) == 0 {
		return one, false
	}
	text := strings.Trim(string(s.Timestamp), `"`)
	if leadingDigits(text) < 4 || strings.Contains(text, "/") { // the day or month comes first
		return one, false
	}
	at, err := o.times.read(text, o.began)
	if err != nil {
		return one, false
	}
	series, err := newSeries(s.Name, s.Tags)
	if err == nil {
		one.Observation, err = metric.NewObservationAt(series, at, *s.Value)
	}
	if err == nil && s.ID != nil {
		one.ID, err = lenientID(*s.ID)
	}
	return one, err == nil
}

// lenientID returns the ID of decodeLenient, in the spellings that the server accepts.
func lenientID(literal []byte) (metric.EventID, error) {
	var text string
	if json.Unmarshal(literal, &text) != nil {
		return samplejson.IDLiteral(literal)
	}
	return metric.NewEventID([]byte(text))
}

// hasUnixTime reports whether the timestamp of a sample is a number.
func hasUnixTime(object []byte) bool {
	var s struct{ Timestamp float64 }
	return json.Unmarshal(object, &s) == nil && s.Timestamp != 0
}

// lenientTags are the tags of decodeLenient, in the spellings that the server accepts.
type lenientTags map[string]string

// UnmarshalJSON implements json.Unmarshaler.
func (t *lenientTags) UnmarshalJSON(text []byte) (err error) {
	if len(bytes.Trim(text, "[] \t\r\n")) == 0 {
		return nil
	}
	var written map[string]json.RawMessage
	if err := json.Unmarshal(text, &written); err != nil {
		return err
	}
	*t = lenientTags{}
	for key, literal := range written {
		var value string
		if json.Unmarshal(literal, &value) != nil {
			if value, err = samplejson.TagLiteral(key, literal); err != nil {
				return err
			}
		}
		if value != "" {
			(*t)[key] = value
		}
	}
	return nil
}

// newSeries returns the series with the given name and tags.
func newSeries(text string, labels map[string]string) (metric.Series, error) {
	name, err := metric.New(text)
	if err != nil {
		return metric.Series{}, err
	}
	var tags []metric.Tag
	for key, value := range labels {
		if key != model.MetricNameLabel {
			tags = append(tags, metric.Tag{Key: key, Value: value})
		}
	}
	set, err := metric.NewTags(tags)
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, set)
}

// next reads the next object into o.object.
func (o *objectFormat) next() error {
	o.object = o.object[:0]
	depth, quoted, escaped := 0, false, false
	for {
		c, err := o.in.ReadByte()
		if err != nil {
			if errors.Is(err, io.EOF) && depth > 0 {
				return invalid("line %d: unterminated object", o.began)
			}
			return err
		}
		if c == '\n' {
			o.line++
		}
		if depth == 0 {
			switch c {
			case '{':
				o.began = o.line
			case ' ', '\t', '\r', '\n', ',', '[', ']':
				continue
			default:
				return invalid(
					"line %d: %s is not an object; expected a sample such as {\"metric_name\":\"cpu\",\"value\":1}",
					o.line, quote(string(c)),
				)
			}
		}
		o.object = append(o.object, c)
		if len(o.object) > objectBytesMax {
			return invalid("line %d: an object has more than %d MiB", o.began, objectBytesMax>>20)
		}
		switch {
		case escaped:
			escaped = false
		case quoted && c == '\\':
			escaped = true
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{':
			depth++
		case c == '}':
			depth--
			if depth == 0 {
				return nil
			}
		}
	}
}

// exportedValue is a value as VictoriaMetrics exports it: a number, null for NaN, or a string such as Infinity.
type exportedValue float64

// UnmarshalJSON implements json.Unmarshaler.
func (v *exportedValue) UnmarshalJSON(text []byte) error {
	value, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		value = math.NaN()
	}
	*v = exportedValue(value)
	return nil
}

// toMicros converts the Unix times of a series in place. They are milliseconds, as VictoriaMetrics writes them, unless
// another unit puts them all between 1980 and 2100.
func toMicros(times []int64) []int64 {
	const year1980, year2100 = 315_532_800, 4_102_444_800
	perSecond := int64(1e3)
	for _, unit := range []int64{1, 1e6, 1e9} {
		if slices.Min(times) >= year1980*unit && slices.Max(times) < year2100*unit {
			perSecond = unit
		}
	}
	for i, at := range times {
		times[i] = at/perSecond*1e6 + at%perSecond*1e6/perSecond
	}
	return times
}

// export adds the samples of a series to pending. The times are in microseconds.
func (o *objectFormat) export(labels map[string]string, values []exportedValue, times []int64) error {
	series, err := newSeries(labels[model.MetricNameLabel], labels)
	if err != nil {
		return err
	}
	o.pending = make([]metric.Observation, 0, len(values))
	for i, value := range values {
		if math.IsNaN(float64(value)) || math.IsInf(float64(value), 0) {
			o.found.Gaps.Add(1, "", o.line)
			continue
		}
		one, err := metric.NewObservationAt(series, metric.Timestamp(times[i]), float64(value))
		if err != nil {
			return err
		}
		o.pending = append(o.pending, one)
	}
	return nil
}
