package samplejson

import (
	"bytes"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const tagsForm = "an object of strings, whole numbers or booleans"

func (s *scanner) readTags(f *fields) error {
	if s.peek() != '{' {
		if s.takeNull() || s.takeEmptyArray() { // PHP and Lua encode an empty map as an array.
			return nil
		}
		f.bad("tags", "is "+s.kind(), tagsForm)
		return s.skipValue(0)
	}
	f.tagsPos = s.pos
	raw, flat, err := s.flatObject()
	if err != nil {
		return err
	}
	if !flat {
		f.bad("tags", "holds an object or an array", tagsForm)
		return s.skipValue(0)
	}
	f.tags = raw
	return nil
}

// tags parses the object of tags, and returns those that are set.
func (d *Decoder) tags(f *fields) (list []metric.Tag, problem, err error) {
	if f.tags == nil {
		return nil, nil, nil
	}
	// The scanner has all text up to the tags, so that errors report the right line.
	s := scanner{data: d.scan.data[:f.tagsPos+len(f.tags)], pos: f.tagsPos + 1, line: d.scan.line}
	s.skipSpace()
	if s.peek() == '}' {
		return nil, nil, nil
	}
	for {
		if len(list) == metric.TagsMax {
			return nil, seriescache.ErrTooManyTags, nil
		}
		s.skipSpace()
		if s.peek() != '"' {
			return nil, nil, s.syntax("expected a tag's key in quotes")
		}
		key, problem, err := d.tagString(&s, "tags key")
		if problem != nil || err != nil {
			return nil, problem, err
		}
		if err := s.colon(); err != nil {
			return nil, nil, err
		}
		value, problem, err := d.tagValue(&s, "tags."+fault.Excerpt([]byte(key)))
		if problem != nil || err != nil {
			return nil, problem, err
		}
		list = append(list, metric.Tag{Key: key, Value: value})
		s.skipSpace()
		switch s.peek() {
		case ',':
			s.pos++
		case '}':
			list, problem = withoutUnset(list)
			return list, problem, nil
		default:
			return nil, nil, s.syntax("expected ',' or '}' after a tag")
		}
	}
}

// tagString reads a tag's key or value in quotes. Errors refer to it as field.
func (d *Decoder) tagString(s *scanner, field string) (text string, problem, err error) {
	start := s.pos
	raw, escaped, err := s.scanString()
	if err != nil || !escaped {
		return string(raw), nil, err
	}
	if !d.unescape(s.data[start:s.pos]) {
		return "", fault.Field(field, badString, "a valid JSON string"), nil
	}
	return string(d.unescaped), nil, nil
}

// tagValue reads a tag's value, which is "" for an unset tag. Errors refer to it as field.
func (d *Decoder) tagValue(s *scanner, field string) (text string, problem, err error) {
	if s.peek() == '"' {
		return d.tagString(s, field)
	}
	// A syntax error counts the lines before it, so this scanner must not have the preceding samples.
	literal := scanner{data: s.data[s.pos:]}
	if literal.skipValue(0) != nil { // such as NaN; the end of the tags is known, so the next sample can be read
		return "", fault.Field(field, "is not a JSON value", tagForm), nil
	}
	s.pos += literal.pos
	text, problem = TagLiteral(field, literal.data[:literal.pos])
	return text, problem, nil
}

const tagForm = "a string, a boolean, or a whole number without a point or an exponent"

// TagLiteral returns the tag value that a valid JSON value other than a string stands for, which is "" for null.
// It rejects a number such as 1.0, which other encoders write as 1.
func TagLiteral(field string, literal []byte) (string, error) {
	switch text := string(literal); {
	case text == "null":
		return "", nil
	case text == "true", text == "false", isWholeNumber(literal):
		return text, nil
	}
	return "", fault.Field(field, "is "+fault.Excerpt(literal), tagForm)
}

// isWholeNumber reports whether a valid JSON value is a number without a point or an exponent.
func isWholeNumber(literal []byte) bool { return len(bytes.TrimLeft(literal, "-0123456789")) == 0 }

// withoutUnset removes the tags with an empty value. A key that is both set and unset is an error.
func withoutUnset(list []metric.Tag) ([]metric.Tag, error) {
	unset := map[string]bool{}
	for _, tag := range list {
		if tag.Value == "" {
			unset[tag.Key] = true
		}
	}
	set := slices.DeleteFunc(list, func(tag metric.Tag) bool { return tag.Value == "" })
	for _, tag := range set {
		if unset[tag.Key] {
			return nil, fault.Field("tags."+fault.Excerpt([]byte(tag.Key)), "is given twice", "each key once")
		}
	}
	return set, nil
}
