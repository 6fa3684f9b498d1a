// Package weight estimates the bytes of memory that a read takes while it is parsed and its patterns are compiled. It
// does neither, and so is cheap for any input.
package weight

import (
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// PatternsMax bounds the weight of the patterns that one metric.PatternBudget and the limits on states let through.
// Heavier ones are rejected before they are compiled.
const PatternsMax = 160 << 20

// The memory of the parts of a request, in bytes.
const (
	perTextByte     = 32 // five bytes of PromQL can be a matcher, and two bytes of JSON an element of an array
	perPattern      = 2 << 10
	perState        = 64
	perOperator     = 256
	perUnicodeClass = 20 << 10
	perCopiedRange  = 14
)

// onePassStatesMax bounds the programs of which package regexp also builds a one-pass form. Each state of that has a
// copy of the ranges of all characters that may follow.
const onePassStatesMax = 1000

// OfText returns the weight of so many bytes of a URL, a body or a message, without the patterns in them.
func OfText(bytes int) int64 { return int64(bytes) * perTextByte }

// OfPattern returns the weight of an RE2 pattern, which may be invalid.
func OfPattern(pattern string) int64 {
	s := shapeOf(pattern)
	copiedRanges := min(s.states, onePassStatesMax) * s.widestClass
	if s.forks <= onePassStatesMax/2 {
		copiedRanges += s.forks * s.forks
	}
	return min(PatternsMax, perPattern+s.states*perState+s.operators*perOperator+
		s.unicodeClasses*perUnicodeClass+copiedRanges*perCopiedRange)
}

// OfMatcher returns the weight of a pattern in metric.NewSelection, which does not compile a list of values.
func OfMatcher(pattern string) int64 {
	if isList(pattern) {
		return 0
	}
	return OfPattern(pattern)
}

// isList reports whether a pattern is certainly a list of values, such as (web-1|web-2\.lan).
func isList(pattern string) bool {
	if strings.HasPrefix(pattern, "(") && strings.HasSuffix(pattern, ")") {
		pattern = strings.TrimPrefix(pattern[1:len(pattern)-1], "?:")
	}
	valueBytes, isEscaped := 0, false
	for _, r := range pattern {
		switch {
		case r < ' ', '\x7f' <= r && r < '\u00a0', r == utf8.RuneError:
			return false
		case isEscaped && !strings.ContainsRune(operators+`\|-/`, r):
			return false
		case isEscaped:
			isEscaped = false
		case r == '\\':
			isEscaped = true
			continue
		case r == '|' && valueBytes > 0:
			valueBytes = 0
			continue
		case r == '|', r < utf8.RuneSelf && isOperator[r]:
			return false
		}
		if valueBytes += utf8.RuneLen(r); valueBytes > metric.SeriesKeyBytesMax {
			return false
		}
	}
	return valueBytes > 0 && !isEscaped
}
