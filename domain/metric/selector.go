package metric

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Selector selects series: those of Metric that match or, without a Metric, those of every metric whose name is not
// reserved and satisfies Names.
type Selector struct {
	Metric   Metric
	Names    Matchers // on NameKey; zero if Metric is set
	Matchers Matchers
}

// OfExemplars returns the selector for the series that hold the exemplars of the series of s.
func (s Selector) OfExemplars() (Selector, error) {
	about := s.Names.List()
	if !s.Metric.IsZero() {
		about = append(about, Matcher{Op: MatchAnyOf, Values: []string{s.Metric.text}})
	}
	for i := range about {
		about[i].Key = AboutTag
	}
	name, err := New(ExemplarsName)
	if err != nil {
		return Selector{}, err
	}
	matchers, err := NewSelection(append(about, s.Matchers.List()...))
	return Selector{Metric: name, Matchers: matchers}, err
}

// plainName matches the names of metrics and labels that PromQL takes without quotes.
var plainName = regexp.MustCompile(`\A[a-zA-Z_][a-zA-Z0-9_]*\z`)

// String returns the selector in PromQL, such as {__name__="cpu", host=~"a|b"}.
func (s Selector) String() string {
	var parts []string
	if !s.Metric.IsZero() {
		parts = append(parts, NameKey+"="+strconv.Quote(s.Metric.text))
	}
	for _, m := range append(s.Names.List(), s.Matchers.List()...) {
		parts = append(parts, m.promQL())
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// keywords are the plain names that PromQL does not take for a metric, in any case.
var keywords = []string{"on", "ignoring", "bool", "group_left", "group_right", "atan2", "inf", "nan"}

// ShortString is String with the name of the metric in front where PromQL allows that, as in cpu{host="a"}.
func (s Selector) ShortString() string {
	name := s.Metric.text
	if !plainName.MatchString(strings.ReplaceAll(name, ":", "_")) || slices.Contains(keywords, strings.ToLower(name)) {
		return s.String()
	}
	if s.Matchers.IsZero() {
		return name
	}
	return name + Selector{Matchers: s.Matchers}.String()
}

func (m Matcher) promQL() string {
	key, value := m.Key, m.Values[0]
	if !plainName.MatchString(key) {
		key = strconv.Quote(key)
	}
	if len(m.Values) > 1 {
		literals := make([]string, len(m.Values))
		for i, v := range m.Values {
			literals[i] = regexp.QuoteMeta(v)
		}
		value = strings.Join(literals, "|")
	}
	op := "=~"
	switch {
	case m.Op == MatchAnyOf && len(m.Values) == 1:
		op = "="
	case m.Op == MatchNoneOf && len(m.Values) == 1:
		op = "!="
	case m.Op == MatchNoneOf, m.Op == MatchNotPattern:
		op = "!~"
	}
	return key + op + strconv.Quote(value)
}
