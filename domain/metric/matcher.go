package metric

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// MatcherOp is how a Matcher compares a tag's value.
type MatcherOp uint8

// The comparisons. The numbers are part of the wire format.
const (
	// MatchAnyOf matches if the tag is set to one of Values.
	MatchAnyOf MatcherOp = 1
	// MatchNoneOf matches if the tag is unset or set to none of Values.
	MatchNoneOf MatcherOp = 2
	// MatchPattern matches if the whole value matches the RE2 pattern Values[0]. An unset tag counts as the empty
	// string.
	MatchPattern MatcherOp = 3
	// MatchNotPattern is the negation of MatchPattern.
	MatchNotPattern MatcherOp = 4
)

// Negated returns the comparison that matches exactly the series that op does not.
func (op MatcherOp) Negated() MatcherOp {
	return [...]MatcherOp{
		MatchAnyOf: MatchNoneOf, MatchNoneOf: MatchAnyOf, MatchPattern: MatchNotPattern, MatchNotPattern: MatchPattern,
	}[op]
}

const (
	// MatchersMax bounds the matchers of one selection.
	MatchersMax = 64
	// MatcherValuesMax bounds the values of one matcher.
	MatcherValuesMax = 100_000
	// ShortValuesMax bounds the values of a matcher that a query derives by itself.
	ShortValuesMax = 10_000
	// PatternBytesMax bounds a pattern, in bytes. Patterns that only list values have MatcherValuesMax instead.
	PatternBytesMax = 1 << 20
	// AllPatternsBytesMax bounds such patterns of one selection together. Compiled, they are many times as large.
	AllPatternsBytesMax = PatternBytesMax + PatternBytesMax/4
	// PatternStatesMax bounds the states of a compiled pattern, with repeats expanded, that a byte of a value may be
	// compared with. A list of values adds few: see PreparePattern.
	PatternStatesMax = 10_000
)

// Matcher is one condition on the tag Key.
type Matcher struct {
	Key    string
	Op     MatcherOp
	Values []string // MatchPattern: exactly one, the pattern
	Field  string   // its name in errors, "tags.<Key>" if empty; not kept by Matchers
}

// Matchers selects series of a metric by their tags: every matcher must hold. The zero Matchers
// selects all.
type Matchers struct{ list []compiled }

type compiled struct {
	Matcher
	pattern *regexp.Regexp // of MatchPattern
}

// NewMatchers builds a selection of the series whose tag Key equals Value, for each of equal.
func NewMatchers(equal []Tag) (Matchers, error) {
	list := make([]Matcher, 0, len(equal))
	for _, t := range equal {
		list = append(list, Matcher{Key: t.Key, Op: MatchAnyOf, Values: []string{t.Value}})
	}
	return NewSelection(list)
}

// NewSelection builds a selection by list, which it copies.
func NewSelection(list []Matcher) (Matchers, error) {
	if len(list) > MatchersMax {
		return Matchers{}, fault.Field("tags", "are matched by "+strconv.Itoa(len(list))+" conditions",
			"at most "+strconv.Itoa(MatchersMax))
	}
	if err := checkPatternCosts(list); err != nil {
		return Matchers{}, err
	}
	m := Matchers{}
	for _, one := range list {
		c, err := compile(one)
		if err != nil {
			return Matchers{}, err
		}
		m.list = append(m.list, c)
	}
	m.sort()
	for i := range m.list {
		m.list[i].Field = ""
	}
	return m, nil
}

func (m Matchers) sort() {
	slices.SortFunc(m.list, func(a, b compiled) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Op, b.Op))
	})
}

func compile(m Matcher) (compiled, error) {
	if m.Field == "" {
		m.Field = "tags." + m.Key
	}
	if m.Op < MatchAnyOf || m.Op > MatchNotPattern {
		return compiled{}, fault.Field("tags", "are matched by the unknown comparison "+strconv.Itoa(int(m.Op)),
			"a comparison that this release knows")
	}
	if err := checkName(m.Field, m.Key); err != nil {
		return compiled{}, err
	}
	if m.Op == MatchPattern || m.Op == MatchNotPattern {
		values, plain := plainValues(m.Values)
		if !plain {
			return compilePattern(m)
		}
		m.Values = values
		if m.Op == MatchPattern {
			m.Op = MatchAnyOf
		} else {
			m.Op = MatchNoneOf
		}
	}
	if len(m.Values) == 0 || len(m.Values) > MatcherValuesMax {
		return compiled{}, fault.Field(m.Field, "has "+strconv.Itoa(len(m.Values))+" values",
			"1 to "+strconv.Itoa(MatcherValuesMax))
	}
	for _, v := range m.Values {
		if err := checkValue(m.Field, "", v); err != nil {
			return compiled{}, err
		}
	}
	m.Values = slices.Clone(m.Values)
	slices.Sort(m.Values)
	m.Values = slices.Compact(m.Values)
	return compiled{Matcher: m}, nil
}

// plainValues returns the values of a pattern that is only a list of literals. An empty literal also matches unset
// tags, which only a pattern can express.
func plainValues(patterns []string) (values []string, ok bool) {
	if len(patterns) != 1 {
		return nil, false
	}
	values, ok = alternatives(patterns[0])
	needsPattern := func(v string) bool { return checkValue("", "", v) != nil }
	return values, ok && !slices.ContainsFunc(values, needsPattern)
}

func compilePattern(m Matcher) (compiled, error) {
	if len(m.Values) != 1 {
		return compiled{}, fault.Field(m.Field, "is not one pattern", "one RE2 pattern")
	}
	prepared, err := PreparePattern(m.Field, m.Values[0])
	if err != nil {
		return compiled{}, err
	}
	pattern, err := regexp.Compile(`\A(?s:` + prepared + `)\z`)
	if err != nil {
		return compiled{}, fault.Field(m.Field, "is not an RE2 pattern", "a pattern such as web-.*").WithCause(err)
	}
	m.Values = slices.Clone(m.Values)
	return compiled{Matcher: m, pattern: pattern}, nil
}

// CheckPattern returns an error that names field if pattern has more than PatternStatesMax states, or exceeds a
// PatternBudget.
func CheckPattern(field, pattern string) error {
	if err := new(PatternBudget).Add(field, pattern); err != nil {
		return err
	}
	if n := PatternStates(pattern); n > PatternStatesMax {
		return fault.Field(field, "repeats so much that it has about "+strconv.Itoa(n)+" states",
			"a pattern of at most "+strconv.Itoa(PatternStatesMax))
	}
	return nil
}

// PatternStates estimates the number of states of a compiled RE2 pattern, without compiling it. It returns 0 for an
// invalid pattern.
func PatternStates(pattern string) int {
	parsed, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil {
		return 0
	}
	return statesOf(parsed)
}

// statesOf is PatternStates of a parsed pattern.
func statesOf(r *syntax.Regexp) int {
	n := 0
	for _, sub := range r.Sub {
		n += statesOf(sub)
	}
	switch r.Op {
	case syntax.OpLiteral:
		return len(r.Rune)
	case syntax.OpConcat:
		return n
	case syntax.OpAlternate:
		return n + len(r.Sub) - 1
	case syntax.OpRepeat: // each optional repetition adds a branching state
		return n*max(r.Min, r.Max, 1) + max(r.Max-r.Min, 1)
	default:
		return n + 1
	}
}

// AppendTags appends the tags that series must have to tags. all is false if there are other conditions, too.
func (m Matchers) AppendTags(tags []Tag) (_ []Tag, all bool) {
	all = true
	for i := range m.list {
		if c := &m.list[i]; c.Op == MatchAnyOf && len(c.Values) == 1 {
			tags = append(tags, Tag{Key: c.Key, Value: c.Values[0]})
		} else {
			all = false
		}
	}
	return tags, all
}

// Match reports whether tags satisfy every matcher.
func (m Matchers) Match(tags Tags) bool { return m.MatchFunc(tags.Get) }

// MatchFunc is Match for callers that find a tag's value without making Tags. valueOf returns it, and whether the tag
// is set.
func (m Matchers) MatchFunc(valueOf func(key string) (string, bool)) bool {
	for i := range m.list {
		value, set := valueOf(m.list[i].Key)
		if !m.list[i].match(value, set) {
			return false
		}
	}
	return true
}

// MatchValue reports whether the i-th matcher of List holds for a tag with this value; value is empty
// where the tag is not set.
func (m Matchers) MatchValue(i int, value string, set bool) bool { return m.list[i].match(value, set) }

func (c *compiled) match(value string, set bool) bool {
	switch c.Op {
	case MatchAnyOf:
		return set && c.contains(value)
	case MatchNoneOf:
		return !set || !c.contains(value)
	case MatchPattern:
		return c.pattern.MatchString(value)
	case MatchNotPattern:
		return !c.pattern.MatchString(value)
	}
	return false
}

func (c *compiled) contains(value string) bool {
	if len(c.Values) == 1 {
		return c.Values[0] == value
	}
	_, found := slices.BinarySearch(c.Values, value)
	return found
}

// HasPattern reports whether a matcher needs a regular expression.
func (m Matchers) HasPattern() bool {
	return slices.ContainsFunc(m.list, func(c compiled) bool { return c.pattern != nil })
}

// IsZero reports whether m selects every series.
func (m Matchers) IsZero() bool { return len(m.list) == 0 }

// List returns a copy of the matchers, sorted by key, then comparison; their values are sorted and
// must not be changed.
func (m Matchers) List() []Matcher {
	list := make([]Matcher, len(m.list))
	for i := range m.list {
		list[i] = m.list[i].Matcher
	}
	return list
}
