package samplejson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func appendFloat(v float64) []byte { return strconv.AppendFloat(nil, v, 'g', -1, 64) }

// plainSample is what encoding/json decodes into, to compare with.
type plainSample struct {
	MetricName *string  `json:"metric_name"`
	Value      *float64 `json:"value"`
	Timestamp  any      `json:"timestamp"`
	Tags       any      `json:"tags"`
}

// observation converts a plain sample to an observation.
func (p plainSample) observation() (metric.Observation, bool) {
	if p.MetricName == nil || p.Value == nil {
		return metric.Observation{}, false
	}
	list, ok := p.tags()
	if !ok {
		return metric.Observation{}, false
	}
	tags, err := metric.NewTags(list)
	if err != nil {
		return metric.Observation{}, false
	}
	name, err := metric.New(*p.MetricName)
	if err != nil {
		return metric.Observation{}, false
	}
	series, err := metric.NewSeries(name, tags)
	if err != nil {
		return metric.Observation{}, false
	}
	o, err := metric.NewObservation(series, *p.Value)
	if err == nil && p.Timestamp != nil {
		var at metric.Timestamp
		if at, err = p.timestamp(); err == nil {
			o, err = metric.NewObservationAt(series, at, *p.Value)
		}
	}
	return o, err == nil
}

func (p plainSample) timestamp() (metric.Timestamp, error) {
	switch v := p.Timestamp.(type) {
	case string:
		return parseTimestamp([]byte(v))
	case json.Number:
		if at, ok := calendar.ParseUnixTime(withoutExponent(v.String())); ok {
			return at, nil
		}
	}
	return 0, errors.New("no time")
}

func (p plainSample) tags() (list []metric.Tag, ok bool) {
	if array, is := p.Tags.([]any); is || p.Tags == nil {
		return nil, len(array) == 0
	}
	object, ok := p.Tags.(map[string]any)
	for key, value := range object {
		switch v := value.(type) {
		case map[string]any, []any:
			return nil, false
		case json.Number:
			ok = ok && !strings.ContainsAny(v.String(), ".eE")
		}
		if value != nil && value != "" {
			list = append(list, metric.Tag{Key: key, Value: fmt.Sprint(value)})
		}
	}
	return list, ok
}

// reference decodes body with encoding/json, and reports whether that accepts it as one sample.
func reference(body []byte) (metric.Observation, bool) {
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	dec.DisallowUnknownFields()
	var p plainSample
	if dec.Decode(&p) != nil {
		return metric.Observation{}, false
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return metric.Observation{}, false
	}
	return p.observation()
}

// isLenient reports whether body contains something that encoding/json accepts and this package rejects by design:
// duplicate members, member names in another case, invalid UTF-8 or unpaired surrogates (encoding/json
// turns the last two into U+FFFD).
func isLenient(body []byte) bool {
	var loose map[string]json.RawMessage
	if json.Unmarshal(body, &loose) != nil {
		return true
	}
	if strings.Contains(string(body), "\ufffd") || !json.Valid(body) ||
		bytes.Contains(bytes.ToLower(body), []byte(`\ud`)) ||
		!bytes.Equal(bytes.ToValidUTF8(body, nil), body) {
		return true
	}
	for key := range loose {
		switch key {
		case "metric_name", "value", "timestamp", "tags":
		default:
			return true
		}
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	seen := map[string]bool{}
	depth, isKey := 0, false
	for {
		token, err := dec.Token()
		if err != nil {
			return false
		}
		switch v := token.(type) {
		case json.Delim:
			if v == '{' || v == '[' {
				depth++
			} else {
				depth--
			}
			isKey = true
			continue
		case string:
			if isKey {
				key := strconv.Itoa(depth) + v
				if seen[key] {
					return true
				}
				seen[key] = true
			}
		}
		isKey = !isKey
	}
}

func FuzzDecodeAgainstEncodingJSON(f *testing.F) {
	for _, seed := range []string{
		`{"metric_name":"cpu","value":1.5,"timestamp":"2024-08-01T12:00:00Z","tags":{"host":"a"}}`,
		`{"metric_name":"\u00e9\ud83d\ude00","value":-1e-7}`, `{"metric_name":"a","value":1,}`,
		`{"metric_name":"a","value":1,"value":2}`, `{"Value":1}`, `{"metric_name":"a","value":1,"tags":{"a":null}}`,
		`{"tags":{"a":"\"}{"},"metric_name":"a","value":123456789012345678901234567890}`,
		`{"metric_name":"a","value":1,"timestamp":1.7e9,"tags":{"a":200,"b":true,"c":""}}`,
		`{"metric_name":"a","value":1,"timestamp":1722513600123,"tags":[]}`,
		` [{"metric_name":"a","value":0}]`,
	} {
		f.Add([]byte(seed))
	}
	d := newDecoder(f)
	f.Fuzz(func(t *testing.T, body []byte) {
		d.Reset()
		got, many, err := d.Decode(body)
		want, accepted := reference(body)
		if many {
			return
		}
		switch {
		case err == nil && accepted:
			if text(got[0]) != text(want) && !isLenient(body) {
				t.Fatalf("Decode(%q) = %s, encoding/json says %s", body, text(got[0]), text(want))
			}
		case err == nil:
			// Only a trailing comma may make encoding/json reject it.
			i := bytes.LastIndexByte(body, ',')
			if i < 0 {
				t.Fatalf("Decode(%q) accepts what encoding/json rejects", body)
			}
			plain := append(bytes.Clone(body[:i]), body[i+1:]...)
			want, accepted = reference(plain)
			if !accepted || text(got[0]) != text(want) {
				t.Fatalf("Decode(%q) accepts what encoding/json rejects", body)
			}
		case accepted && !isLenient(body):
			t.Fatalf("Decode(%q): %v; encoding/json accepts it", body, err)
		}
	})
}

func FuzzNumberAgainstStrconv(f *testing.F) {
	for _, seed := range []string{
		"0", "-0", "1.5", "9007199254740993", "1e22", "1e23", "123456.789e-5", "0.1e-22", "1e-400", "1e400",
		"184467440737095516150", "1e0000000000001", "-",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		s := scanner{data: []byte(body)}
		got, finite, err := s.number()
		if err != nil {
			if json.Valid([]byte(body)) && strings.ContainsAny(body[:1], "-0123456789") {
				t.Fatalf("number(%q): %v, but it is valid", body, err)
			}
			return
		}
		want, wantErr := strconv.ParseFloat(body[:s.pos], 64)
		if !json.Valid([]byte(body[:s.pos])) || finite != (wantErr == nil) ||
			math.Float64bits(got) != math.Float64bits(want) {
			t.Fatalf("number(%q) = %v, %v; want %v, %v", body, got, finite, want, wantErr)
		}
	})
}
