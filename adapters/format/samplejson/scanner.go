package samplejson

import (
	"bytes"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// nestingMax bounds how deeply a skipped value may nest.
const nestingMax = 32

// scanner reads JSON. It does not fully validate the values that it skips.
type scanner struct {
	data []byte
	pos  int
	line int // number of lines before data
}

// peek returns the next byte, or 0 at the end. JSON has no NUL outside strings.
func (s *scanner) peek() byte {
	if s.pos < len(s.data) {
		return s.data[s.pos]
	}
	return 0
}

func (s *scanner) skipSpace() {
	for s.pos < len(s.data) {
		switch s.data[s.pos] {
		case ' ', '\n', '\r', '\t':
			s.pos++
		default:
			return
		}
	}
}

// atEnd skips white space and reports whether the text ends.
func (s *scanner) atEnd() bool {
	s.skipSpace()
	return s.pos == len(s.data)
}

// scanString reads the string at the scanner's position. It returns the raw content between the quotes, and whether it
// has escapes. unescape validates those.
func (s *scanner) scanString() (raw []byte, escaped bool, err error) {
	start := s.pos + 1
	for i := start; i < len(s.data); i++ {
		c := s.data[i]
		switch {
		case c == '"':
			s.pos = i + 1
			return s.data[start:i], escaped, nil
		case c == '\\':
			escaped = true
			i++
		case c < ' ':
			s.pos = i
			return nil, false, s.syntax("a string holds a control character; escape it")
		}
	}
	s.pos = len(s.data)
	return nil, false, s.syntax("a string has no end")
}

// flatObject reads an object without nested objects and arrays, and returns it as written, with braces. For any other
// object it returns false and does not move.
func (s *scanner) flatObject() (raw []byte, flat bool, err error) {
	start := s.pos
	for s.pos++; s.pos < len(s.data); {
		switch s.data[s.pos] {
		case '"':
			if _, _, err := s.scanString(); err != nil {
				return nil, false, err
			}
			continue
		case '}':
			s.pos++
			return s.data[start:s.pos], true, nil
		case '{', '[':
			s.pos = start
			return nil, false, nil
		}
		s.pos++
	}
	return nil, false, s.syntax("an object has no end")
}

// skipValue skips one value of any kind.
func (s *scanner) skipValue(depth int) error {
	s.skipSpace()
	switch c := s.peek(); {
	case c == '"':
		_, _, err := s.scanString()
		return err
	case c == '{':
		return s.skipMembers(depth, '}')
	case c == '[':
		return s.skipMembers(depth, ']')
	case c == '-' || isDigit(c):
		_, _, err := s.number()
		return err
	}
	for _, word := range [...]string{"null", "true", "false"} {
		if bytes.HasPrefix(s.data[s.pos:], []byte(word)) {
			s.pos += len(word)
			return nil
		}
	}
	return s.syntax("expected a value")
}

// skipMembers skips an object or array, which ends with end.
func (s *scanner) skipMembers(depth int, end byte) error {
	if depth >= nestingMax {
		return s.syntax("values nest too deep")
	}
	s.pos++
	s.skipSpace()
	if s.peek() == end {
		s.pos++
		return nil
	}
	for {
		if end == '}' {
			if err := s.skipKey(); err != nil {
				return err
			}
		}
		if err := s.skipValue(depth + 1); err != nil {
			return err
		}
		s.skipSpace()
		switch s.peek() {
		case ',':
			s.pos++
		case end:
			s.pos++
			return nil
		default:
			return s.syntax("expected ',' or '" + string(end) + "'")
		}
	}
}

func (s *scanner) skipKey() error {
	s.skipSpace()
	if s.peek() != '"' {
		return s.syntax("expected a member's name in quotes")
	}
	if _, _, err := s.scanString(); err != nil {
		return err
	}
	return s.colon()
}

// colon skips the colon between a member's name and its value, and the space around it.
func (s *scanner) colon() error {
	s.skipSpace()
	if s.peek() != ':' {
		return s.syntax("expected ':' after a member's name")
	}
	s.pos++
	s.skipSpace()
	return nil
}

// takeNull skips null if it is next, and reports whether it was.
func (s *scanner) takeNull() bool {
	if s.peek() == 'n' && bytes.HasPrefix(s.data[s.pos:], []byte("null")) {
		s.pos += len("null")
		return true
	}
	return false
}

// takeEmptyArray skips [] if it is next, and reports whether it was.
func (s *scanner) takeEmptyArray() bool {
	if s.peek() != '[' {
		return false
	}
	start := s.pos
	s.pos++
	s.skipSpace()
	if s.peek() != ']' {
		s.pos = start
		return false
	}
	s.pos++
	return true
}

// syntax returns a JSON syntax error at the scanner's position.
func (s *scanner) syntax(problem string) error {
	read := s.data[:min(s.pos, len(s.data))]
	line := s.line + bytes.Count(read, []byte{'\n'}) + 1
	column := len(read) - bytes.LastIndexByte(read, '\n')
	if s.pos >= len(s.data) {
		problem += ", but the text ends"
	}
	return fault.Newf(fault.Invalid, "invalid_json", "not valid JSON at line %d, byte %d: %s", line, column, problem).
		WithDetail("line", line).WithDetail("column", column)
}

func isDigit(c byte) bool { return c-'0' < 10 }
