package metric

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// PatternOperatorsMax bounds the dots, brackets and other operators in all patterns of a query. It fits the longest
// list of IP addresses whose dots are not escaped.
const PatternOperatorsMax = 3 * MatcherValuesMax

// What costs package regexp more than an operator counts as several.
const (
	patternWeight      = 50
	unicodeClassWeight = 80  // \pL has hundreds of ranges
	foldedPerOperator  = 100 // characters of a range whose case is ignored; each is folded by itself
	copiedPerOperator  = 20  // ranges of classes; each state of a small program may get a copy
)

// PatternBudget adds up the cost of patterns before they are compiled, which takes hundreds of bytes for each operator
// and cannot be canceled. The zero value is ready to use.
type PatternBudget struct{ operators int }

// Add returns an error that names field if the pattern is too costly, alone or with the earlier ones.
func (b *PatternBudget) Add(field, pattern string) error {
	const inValueMax = 4 * PatternStatesMax // some operators add no state
	c := countOperators(pattern)
	wideRanges, folded := countWideClasses(pattern)
	b.operators += patternWeight + c.operators + unicodeClassWeight*c.unicodeClasses + folded/foldedPerOperator
	fits := func() bool {
		return c.bars <= MatcherValuesMax && c.mostInValue <= inValueMax && b.operators <= PatternOperatorsMax
	}
	if fits() && c.unicodeClasses+wideRanges > 0 {
		b.operators += copiedRanges(pattern) / copiedPerOperator
	}
	if !fits() {
		return fault.Field(field, "brings the patterns to too many alternatives, operators or Unicode classes",
			"fewer or simpler patterns, each with at most "+strconv.Itoa(MatcherValuesMax)+" values separated by |")
	}
	return nil
}

type operatorCounts struct {
	bars, operators, unicodeClasses int
	mostInValue                     int // operators between two bars
}

func countOperators(pattern string) (c operatorCounts) {
	beforeValue := 0
	for i := 0; i < len(pattern); i++ {
		switch next := pattern[i]; {
		case next == '|':
			c.bars++
			beforeValue = c.operators
		case next == '\\' && i+1 < len(pattern):
			i++
			if pattern[i] == 'p' || pattern[i] == 'P' {
				c.unicodeClasses++
			} else if !isLiteral(pattern[i]) {
				c.operators++
			}
		case strings.IndexByte(operatorBytes, next) >= 0:
			c.operators++
		}
		c.mostInValue = max(c.mostInValue, c.operators-beforeValue)
	}
	return c
}

var ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)

// countWideClasses returns upper bounds for the ranges beyond ASCII in square brackets, and for the characters in them
// whose case is folded.
func countWideClasses(pattern string) (ranges, folded int) {
	const foldedMax = 0x20000 // later characters have no case
	classes, mayBeInClass := pattern[:strings.LastIndexByte(pattern, ']')+1], false
	for i, r := range classes {
		switch {
		case r == '[':
			mayBeInClass = true
		case r == ']' && mayBeInClass: // After these characters, it may belong to the class.
			mayBeInClass = strings.IndexByte(`\[^:`, classes[i-1]) >= 0
		case strings.HasPrefix(classes[i:], `\x{`):
			r = foldedMax
		}
		if r < utf8.RuneSelf || !mayBeInClass {
			continue
		}
		ranges++
		if strings.HasSuffix(classes[:i], "-") {
			folded += min(int(r), foldedMax)
		}
	}
	if folded > 0 && !ignoresCase.MatchString(pattern) {
		folded = 0
	}
	return ranges, folded
}

// copiedRanges estimates the ranges in the one-pass form of a pattern, which package regexp builds for small programs.
func copiedRanges(pattern string) int {
	const smallStatesMax = 1000
	parsed, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil {
		return 0
	}
	return min(statesOf(parsed), smallStatesMax) * rangesOfLargestClass(parsed)
}

func rangesOfLargestClass(r *syntax.Regexp) (ranges int) {
	if r.Op == syntax.OpCharClass {
		return len(r.Rune) / 2
	}
	for _, sub := range r.Sub {
		ranges = max(ranges, rangesOfLargestClass(sub))
	}
	return ranges
}

// checkPatternCosts rejects a selection whose patterns are too much to compile.
func checkPatternCosts(list []Matcher) error {
	var budget PatternBudget
	bytes := 0
	for _, m := range list {
		if (m.Op != MatchPattern && m.Op != MatchNotPattern) || len(m.Values) != 1 {
			continue
		}
		if err := budget.Add(cmp.Or(m.Field, "tags"), m.Values[0]); err != nil {
			return err
		}
		if len(list) == 1 || !IsLongPattern(m.Values[0]) {
			continue
		}
		if _, plain := plainValues(m.Values); !plain {
			bytes += min(len(m.Values[0]), PatternBytesMax) // a longer one has an error of its own
		}
	}
	if bytes > AllPatternsBytesMax {
		return fault.Field("tags", "are matched by too many long patterns",
			"at most "+strconv.Itoa(AllPatternsBytesMax)+" bytes in total")
	}
	return nil
}
