package samplejson

import (
	"encoding/json/jsontext"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// member identifies a member of a sample's JSON object, as a bit.
type member uint8

const (
	memberName member = 1 << iota
	memberValue
	memberTimestamp
	memberTags
	memberID
)

// fields holds the members of one sample while they are read.
type fields struct {
	seen    member
	name    []byte // as written, without quotes
	escaped bool   // the name holds escapes
	tags    []byte // as written, with braces; nil if missing
	tagsPos int    // index of tags in the text
	value   float64
	at      metric.Timestamp
	timed   bool
	id      metric.EventID
	problem error // the first error of the sample
}

func (f *fields) bad(field, problem, expected string) {
	if f.problem == nil {
		f.problem = fault.Field(field, problem, expected)
	}
}

// sample decodes the sample at the scanner's position and appends its observation. problem is an error in this sample
// alone, and the scanner is then past the sample. After err, the input cannot be read any further.
func (d *Decoder) sample() (problem, err error) {
	s := &d.scan
	var f fields
	s.pos++
	for ended := false; !ended; {
		s.skipSpace()
		if s.peek() == '}' { // no members, or a comma after the last one, as in the documentation
			s.pos++
			break
		}
		if s.peek() != '"' {
			return nil, s.syntax("expected a member's name in quotes, or '}'")
		}
		if err := d.readMember(&f); err != nil {
			return nil, err
		}
		s.skipSpace()
		switch s.peek() {
		case ',':
			s.pos++
		case '}':
			s.pos++
			ended = true
		default:
			return nil, s.syntax("expected ',' or '}' after a member")
		}
	}
	if f.problem != nil {
		return f.problem, nil
	}
	return d.finish(&f)
}

// readMember reads one member's name and value.
func (d *Decoder) readMember(f *fields) error {
	s := &d.scan
	m, name, err := d.memberName()
	if err != nil {
		return err
	}
	if err := s.colon(); err != nil {
		return err
	}
	if f.seen&m != 0 {
		f.bad(name, "is given twice", "each member once")
		return s.skipValue(0)
	}
	f.seen |= m
	switch m {
	case memberName:
		return s.readName(f)
	case memberValue:
		return s.readValue(f)
	case memberTimestamp:
		return d.readTimestamp(f)
	case memberTags:
		return s.readTags(f)
	case memberID:
		return d.readID(f)
	}
	f.bad(name, "is an unknown member", "only metric_name, value, timestamp, tags and id")
	return s.skipValue(0)
}

// memberName reads a member's name. For an unknown one it returns 0 and the name, for messages.
func (d *Decoder) memberName() (member, string, error) {
	start := d.scan.pos
	raw, escaped, err := d.scan.scanString()
	if err != nil {
		return 0, "", err
	}
	if escaped {
		if !d.unescape(d.scan.data[start:d.scan.pos]) {
			return 0, fault.Excerpt(raw), nil
		}
		raw = d.unescaped
	}
	switch string(raw) {
	case "metric_name":
		return memberName, "metric_name", nil
	case "value":
		return memberValue, "value", nil
	case "timestamp":
		return memberTimestamp, "timestamp", nil
	case "tags":
		return memberTags, "tags", nil
	case "id":
		return memberID, "id", nil
	}
	return 0, fault.Excerpt(raw), nil
}

func (s *scanner) readName(f *fields) error {
	if s.peek() != '"' {
		f.bad("metric_name", "is "+s.kind(), "a string")
		return s.skipValue(0)
	}
	var err error
	f.name, f.escaped, err = s.scanString()
	return err
}

func (s *scanner) readValue(f *fields) error {
	if c := s.peek(); c != '-' && !isDigit(c) {
		expected := "a finite number"
		if c == '"' {
			expected += " without quotes, such as 75.5"
		}
		f.bad("value", "is "+s.kind(), expected)
		return s.skipValue(0)
	}
	value, finite, err := s.number()
	if err == nil && !finite {
		f.bad("value", "is out of range", "a finite number of 64 bits")
	}
	f.value = value
	return err
}

// optionalText reads a member that is a string or null. The text is valid until the next member is read.
func (d *Decoder) optionalText(f *fields, name, expected string) (text []byte, given bool, err error) {
	s := &d.scan
	if s.takeNull() {
		return nil, false, nil
	}
	if s.peek() != '"' {
		f.bad(name, "is "+s.kind(), expected)
		return nil, false, s.skipValue(0)
	}
	start := s.pos
	raw, escaped, err := s.scanString()
	if err != nil || !escaped {
		return raw, err == nil, err
	}
	given = d.unescape(s.data[start:s.pos])
	if !given {
		f.bad(name, badString, "a valid JSON string")
	}
	return d.unescaped, given, nil
}

// badString is the problem of a string that unescape rejects.
const badString = "holds a bad escape or invalid UTF-8"

// unescape puts the content of a string in quotes into d.unescaped, and reports whether the string is valid.
func (d *Decoder) unescape(quoted []byte) bool {
	var err error
	d.unescaped, err = jsontext.AppendUnquote(d.unescaped[:0], quoted)
	return err == nil
}

const idForm = "a string, or a whole number without a point or an exponent"

// IDLiteral returns the event ID that a valid JSON value other than a string or null stands for.
func IDLiteral(literal []byte) (metric.EventID, error) {
	if !isWholeNumber(literal) {
		return metric.EventID{}, fault.Field("id", "is "+fault.Excerpt(literal), idForm)
	}
	return metric.NewEventID(literal)
}

func (d *Decoder) readID(f *fields) error {
	if s := &d.scan; s.peek() == '-' || isDigit(s.peek()) {
		start := s.pos
		err := s.skipValue(0)
		if err == nil && f.problem == nil {
			f.id, f.problem = IDLiteral(s.data[start:s.pos])
		}
		return err
	}
	text, given, err := d.optionalText(f, "id", idForm)
	if given && f.problem == nil {
		f.id, f.problem = metric.NewEventID(text)
	}
	return err
}

// finish builds the observation from the members.
func (d *Decoder) finish(f *fields) (problem, err error) {
	switch {
	case f.seen&memberName == 0:
		return fault.Field("metric_name", "is missing",
			"a string of 1 to "+strconv.Itoa(metric.NameBytesMax)+" bytes"), nil
	case f.seen&memberValue == 0:
		return fault.Field("value", "is missing", "a finite number"), nil
	case !f.id.IsZero() && !f.timed:
		return fault.Field("timestamp", "is missing", "the event's own time, since the sample has an id"), nil
	}
	// The name contains no unescaped quote, so no other name and tags produce the same key.
	d.cacheKey = append(append(append(d.cacheKey[:0], f.name...), '"'), f.tags...)
	series, ok := d.cache.Get(d.cacheKey)
	if !ok {
		series, ok = d.indexedSeries(len(f.name))
	}
	if !ok {
		if series, problem, err = d.series(f); problem != nil || err != nil {
			return problem, err
		}
		d.cache.Put(d.cacheKey, series)
		d.resolver.Add(f.name, f.tags, series)
	}
	var o metric.Observation
	if f.timed {
		o, problem = metric.NewObservationAt(series, f.at, f.value)
	} else {
		o, problem = metric.NewObservation(series, f.value)
	}
	if problem == nil {
		d.observations = append(d.observations, o)
	}
	if problem == nil && (d.identities != nil || !f.id.IsZero()) {
		d.identities = append(d.identities, make([]merge.Identity, len(d.observations)-len(d.identities))...)
		d.identities[len(d.identities)-1].ID = f.id
	}
	return problem, nil
}

// series parses and checks a name and tags that are not in the cache.
func (d *Decoder) series(f *fields) (series metric.Series, problem, err error) {
	text := string(f.name)
	if f.escaped {
		if !d.unescape([]byte(`"` + text + `"`)) {
			return series, fault.Field("metric_name", badString, "a valid JSON string"), nil
		}
		text = string(d.unescaped)
	}
	name, problem := metric.New(text)
	if problem != nil {
		return series, problem, nil
	}
	list, problem, err := d.tags(f)
	if problem != nil || err != nil {
		return series, problem, err
	}
	tags, problem := metric.NewTags(list)
	if problem != nil {
		return series, problem, nil
	}
	series, problem = metric.NewSeries(name, tags)
	if problem != nil {
		return series, problem, nil
	}
	return series.Attach(&inbound.SeriesMemo{}), nil, nil
}

// kind names the kind of the next value, for messages.
func (s *scanner) kind() string {
	switch c := s.peek(); {
	case c == '"':
		return "a string"
	case c == '{':
		return "an object"
	case c == '[':
		return "an array"
	case c == '-' || isDigit(c):
		return "a number"
	case c == 't' || c == 'f':
		return "a boolean"
	case c == 'n':
		return "null"
	}
	return "not a JSON value"
}
