// Package wildcard finds the conditions on tags whose value is meant as a pattern, such as status=5xx or host=web-*.
//
// Such a condition selects nothing, so an error rate would be 0. But proxies store the text 5xx, and routes have stars.
// The spelling therefore only makes a Suspect, and the stored values decide: a suspect is a mistake if it selects no
// series, while the pattern that it resembles selects some.
package wildcard

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Code is that of the error for a value that is meant as a pattern.
const Code = "unknown_tag_value"

// suspectsMax bounds the suspects of one request, each of which costs reads.
const suspectsMax = 8

// statusCodes is the pattern of HTTP status codes.
const statusCodes = "[0-9]{3}"

// Suspect is a value of a condition that resembles a pattern.
type Suspect struct {
	condition metric.Matcher
	value     string           // one of its values, or an alternative of its pattern
	meant     string           // the pattern that the value resembles
	scope     []metric.Matcher // the conditions on other tags that have no suspect
}

// Find returns the suspects in the conditions that a person has typed. literal has the other conditions of the request.
// All must be valid.
func Find(typed, literal []metric.Matcher) (suspects []Suspect) {
	for _, m := range typed {
		for _, value := range valuesOf(m) {
			if len(suspects) == suspectsMax {
				break
			}
			if meant := meantBy(m, value); meant != "" {
				suspects = append(suspects, Suspect{condition: m, value: value, meant: meant})
			}
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	scope := slices.DeleteFunc(slices.Concat(typed, literal), func(m metric.Matcher) bool {
		return slices.ContainsFunc(suspects, func(s Suspect) bool { return s.condition.Key == m.Key })
	})
	for i := range suspects {
		suspects[i].scope = scope
	}
	return suspects
}

func isPattern(m metric.Matcher) bool {
	return m.Op == metric.MatchPattern || m.Op == metric.MatchNotPattern
}

// valuesOf returns the values of a condition, or the alternatives of its pattern.
func valuesOf(m metric.Matcher) []string {
	if isPattern(m) {
		return alternativesOf(m.Values[0])
	}
	return m.Values
}

func meantBy(m metric.Matcher, value string) string {
	if isPattern(m) {
		return meantByPattern(value)
	}
	return meantByText(value)
}

// Search asks for a value of the tag Key among the series that match.
type Search struct {
	Key      string
	Matchers []metric.Matcher
	// IsExhaustive includes the series that have no sample in the time range of the request.
	IsExhaustive bool
}

// Store has the series of the metric that a request reads.
type Store interface {
	// FindValue returns any value that a search finds, or "".
	FindValue(search Search) (string, error)
}

// Verdict is what the stored values say about a Suspect.
type Verdict struct {
	// Mistake is the error that names the right spelling, or nil.
	Mistake error
	// IsStored says that series have the value as it is written.
	IsStored bool
}

// Check compares the suspect with the stored values. If isForRule, a class such as 5xx is a mistake even before the
// first such code is stored, because the rule could never select one.
func (s *Suspect) Check(store Store, isForRule bool) (Verdict, error) {
	isClass := statusClass.MatchString(s.value)
	example, err := store.FindValue(s.inScope(metric.MatchPattern, s.meant+"|"+s.writtenPattern()))
	switch {
	case err != nil:
		return Verdict{}, err
	case example == s.value:
		return Verdict{IsStored: true}, nil
	case example == "" && !(isClass && isForRule):
		return Verdict{}, nil
	}
	if isClass { // Senders that share a metric differ: it does not help that another one stores classes.
		code, err := s.findOnlyCodes(store)
		switch {
		case err != nil:
			return Verdict{}, err
		case code != "":
			return Verdict{Mistake: s.mistake(cmp.Or(example, code))}, nil
		case example == "":
			return Verdict{}, nil
		}
	}
	written := metric.Matcher{Key: s.condition.Key, Op: metric.MatchPattern, Values: []string{s.writtenPattern()}}
	stored, err := store.FindValue(Search{Key: written.Key, Matchers: []metric.Matcher{written}, IsExhaustive: true})
	if err != nil || stored != "" {
		return Verdict{IsStored: stored != ""}, err
	}
	return Verdict{Mistake: s.mistake(example)}, nil
}

// findOnlyCodes returns a status code if the tag has no other kind of value within the scope, or else "".
func (s *Suspect) findOnlyCodes(store Store) (string, error) {
	codes, others := s.inScope(metric.MatchPattern, statusCodes), s.inScope(metric.MatchNotPattern, statusCodes)
	codes.IsExhaustive, others.IsExhaustive = true, true
	if other, err := store.FindValue(others); err != nil || other != "" {
		return "", err
	}
	return store.FindValue(codes)
}

func (s *Suspect) inScope(op metric.MatcherOp, pattern string) Search {
	m := metric.Matcher{Key: s.condition.Key, Op: op, Values: []string{pattern}}
	return Search{Key: m.Key, Matchers: append(slices.Clip(s.scope), m)}
}

// writtenPattern returns the pattern of what the value selects as it is written.
func (s *Suspect) writtenPattern() string {
	if isPattern(s.condition) {
		return s.value
	}
	return regexp.QuoteMeta(s.value)
}

// IsRequired reports whether each series that the request selects has the value, so that any result proves it stored.
func (s *Suspect) IsRequired() bool {
	m := s.condition
	isText := m.Op == metric.MatchAnyOf || (m.Op == metric.MatchPattern && !strings.Contains(s.value, "*"))
	return isText && len(valuesOf(m)) == 1
}

// String returns the suspect as a condition.
func (s *Suspect) String() string {
	if isPattern(s.condition) {
		return s.condition.Key + "=~" + s.value
	}
	return s.condition.Key + "=" + s.value
}

// Fingerprint is equal for the suspects that get the same verdict from the same series.
func (s *Suspect) Fingerprint() string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %#v", s.String(), s.scope))
	return string(digest[:])
}

func (s *Suspect) mistake(example string) error {
	key, operator := s.condition.Key, "=~"
	if s.condition.Op == metric.MatchNoneOf || s.condition.Op == metric.MatchNotPattern {
		operator = "!~"
	}
	pattern := fault.Shorten(s.correctedPattern())
	advice := "write " + key + operator + pattern
	switch field := s.condition.Field; {
	case field == "where":
	case operator == "=~":
		advice += " (in a URL, match." + key + "=" + pattern + "), or repeat the condition for each value"
	default:
		advice += " (in a URL, as where), or repeat the condition for each value"
	}
	if !isPattern(s.condition) {
		advice += "; the pattern for the text itself is " + Literal(s.value)
	}
	return fault.Newf(fault.Invalid, Code, "%s matches no series, but %s has values such as %s; %s",
		s, key, fault.Quote(example), advice)
}

// correctedPattern returns the pattern that replaces all values of the condition.
func (s *Suspect) correctedPattern() string {
	patterns := slices.Clone(valuesOf(s.condition))
	for i, value := range patterns {
		switch meant := meantBy(s.condition, value); {
		case value == s.value, meant != "" && statusClass.MatchString(value):
			patterns[i] = meant
		case !isPattern(s.condition):
			patterns[i] = Literal(value)
		}
	}
	return strings.Join(patterns, "|")
}
