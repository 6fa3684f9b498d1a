package weight

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// operators have a meaning in a pattern, besides the bar and the backslash.
	operators = `.+*?()[]{}^$`
	// unicodeRanges is about the number of ranges in \pL, and unicodeRangesMax that in a union of such classes.
	unicodeRanges, unicodeRangesMax = 700, 1500
	// repeatsMax is the largest count that package regexp accepts.
	repeatsMax = 1000
	// statesMax ends the count long before it could overflow.
	statesMax = 1 << 30
)

var isOperator = func() (is [utf8.RuneSelf]bool) {
	for _, c := range operators {
		is[c] = true
	}
	return is
}()

// shape has upper bounds for what makes a pattern costly.
type shape struct {
	states         int64 // with repeats expanded
	operators      int64
	forks          int64 // states with two successors
	unicodeClasses int64
	widestClass    int64 // in ranges of characters
}

// scanner finds the shape of a pattern. regexp/syntax could, but takes kilobytes for the three bytes of \pL.
type scanner struct {
	shape
	rest        string
	last        int64   // the states to which a repeat would apply
	groups      []int64 // the states before each open group
	ignoresCase bool
}

func shapeOf(pattern string) shape {
	s := scanner{rest: pattern}
	for s.rest != "" && s.states < statesMax {
		c := s.rest[0]
		s.rest = s.rest[1:]
		if c != '\\' && c != '|' && (c >= utf8.RuneSelf || !isOperator[c]) {
			s.atom()
			continue
		}
		switch c {
		case '\\':
			s.escape()
			continue
		case '[':
			s.class()
		case '(':
			s.openGroup()
		case ')':
			s.closeGroup()
		case '{':
			s.repeat()
		case '|', '?', '*', '+':
			s.forks++
			s.states++
			s.last++
		default:
			s.atom()
		}
		s.operators++
	}
	return s.shape
}

func (s *scanner) atom() {
	s.states++
	s.last = 1
}

// escape scans what follows a backslash outside a class.
func (s *scanner) escape() {
	if quoted, is := strings.CutPrefix(s.rest, "Q"); is {
		quoted, s.rest, _ = strings.Cut(quoted, `\E`)
		if quoted != "" {
			s.states += int64(len(quoted))
			s.last = 1
		}
		return
	}
	switch c := s.skipEscaped(); {
	case c == 'p', c == 'P':
		s.unicodeClasses++
		s.widestClass = max(s.widestClass, unicodeRanges)
	case 'a' <= c|0x20 && c|0x20 <= 'z':
		s.operators++
	}
	s.atom()
}

// skipEscaped skips an escape after its backslash, and returns its first byte.
func (s *scanner) skipEscaped() (c byte) {
	if s.rest == "" {
		return 0
	}
	c = s.rest[0]
	s.rest = s.rest[1:]
	length := 0
	switch {
	case (c == 'p' || c == 'P' || c == 'x') && strings.HasPrefix(s.rest, "{"):
		_, s.rest, _ = strings.Cut(s.rest, "}")
	case c == 'p', c == 'P':
		length = 1
	case c == 'x':
		length = 2
	case '0' <= c && c <= '7':
		digits := s.rest[:min(len(s.rest), 2)]
		length = len(digits) - len(strings.TrimLeft(digits, "01234567"))
	}
	s.rest = s.rest[min(length, len(s.rest)):]
	return c
}

// class scans what follows an opening square bracket. It must find the same end as package regexp.
func (s *scanner) class() {
	s.rest = strings.TrimPrefix(s.rest, "^")
	var ranges, unicodeClasses int64
	for s.rest != "" && (ranges == 0 || s.rest[0] != ']') {
		ranges++
		if s.skipNamedClass() {
			continue
		}
		switch escaped := s.skipCharacter(); {
		case escaped == 'p', escaped == 'P':
			unicodeClasses++
		case strings.IndexByte("dDsSwW", escaped) >= 0:
		case len(s.rest) > 1 && s.rest[0] == '-' && s.rest[1] != ']':
			s.rest = s.rest[1:]
			if s.ignoresCase && (s.rest[0] >= utf8.RuneSelf || s.rest[0] == '\\') {
				unicodeClasses++ // each character of the range is folded by itself
			}
			s.skipCharacter()
		}
	}
	s.rest = strings.TrimPrefix(s.rest, "]")
	s.unicodeClasses += unicodeClasses
	s.widestClass = max(s.widestClass, ranges+min(unicodeClasses*unicodeRanges, unicodeRangesMax))
	s.atom()
}

// skipCharacter skips a character or an escape in a class. It returns the first byte of an escape, or else 0.
func (s *scanner) skipCharacter() (escaped byte) {
	r, size := utf8.DecodeRuneInString(s.rest)
	s.rest = s.rest[size:]
	if r == '\\' {
		return s.skipEscaped()
	}
	return 0
}

// skipNamedClass skips a class such as [:alpha:], and reports whether there is one.
func (s *scanner) skipNamedClass() bool {
	const longest = len("^xdigit:]")
	name, is := strings.CutPrefix(s.rest, "[:")
	if !is {
		return false
	}
	end := strings.Index(name[:min(len(name), longest)], ":]")
	if end >= 0 {
		s.rest = name[end+len(":]"):]
	}
	return end >= 0
}

// openGroup scans what follows an opening parenthesis. Flags such as (?i) are no group.
func (s *scanner) openGroup() {
	if flags, is := strings.CutPrefix(s.rest, "?"); is {
		after := strings.TrimLeft(flags, "imsU-")
		s.ignoresCase = s.ignoresCase || strings.Contains(flags[:len(flags)-len(after)], "i")
		if s.rest, is = strings.CutPrefix(after, ")"); is {
			return
		}
	}
	s.groups = append(s.groups, s.states)
}

func (s *scanner) closeGroup() {
	const ownStates = 3 // two for a capture, and one if it is empty
	s.states += ownStates
	if n := len(s.groups); n > 0 {
		s.last = s.states - s.groups[n-1]
		s.groups = s.groups[:n-1]
	}
}

// repeat scans what follows an opening brace, which is a literal unless counts follow.
func (s *scanner) repeat() {
	after := strings.TrimLeft(s.rest, "0123456789,")
	counts := s.rest[:len(s.rest)-len(after)]
	if counts == "" || !strings.HasPrefix(after, "}") {
		s.atom()
		return
	}
	s.rest = after[1:]
	times := int64(1)
	for text := range strings.SplitSeq(counts, ",") {
		count, _ := strconv.ParseInt(text, 10, 64) // 0 if it is missing
		times = max(times, min(count, repeatsMax))
	}
	repeated := (s.last+1)*times + int64(len(counts)+len("{}")) // malformed counts are literals
	s.states += repeated - s.last
	s.last = repeated
}
