package metric_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestSelectorStrings(t *testing.T) {
	t.Parallel()
	selection := func(list ...metric.Matcher) metric.Matchers {
		m, err := metric.NewSelection(list)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	f := func(s metric.Selector, want, wantExemplars string) {
		t.Helper()
		exemplars, err := s.OfExemplars()
		if err != nil || s.String() != want || exemplars.String() != wantExemplars {
			t.Errorf("selector=%s with exemplars %s, %v, want %s and %s", s, exemplars, err, want, wantExemplars)
		}
	}
	name, _ := metric.New(`a"b`)
	f(metric.Selector{Metric: name}, `{__name__="a\"b"}`, `{__name__="__exemplars__", __metric__="a\"b"}`)
	const tags = `a!="x", b=~"1\\.5|x\\|y", "c.d"!~"x.*", e!~"x|y"}`
	f(metric.Selector{
		Names: selection(metric.Matcher{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"m.*"}}),
		Matchers: selection(
			metric.Matcher{Key: "a", Op: metric.MatchNoneOf, Values: []string{"x"}},
			metric.Matcher{Key: "b", Op: metric.MatchAnyOf, Values: []string{"x|y", "1.5"}},
			metric.Matcher{Key: "c.d", Op: metric.MatchNotPattern, Values: []string{"x.*"}},
			metric.Matcher{Key: "e", Op: metric.MatchNoneOf, Values: []string{"x", "y"}},
		),
	}, `{__name__=~"m.*", `+tags, `{__name__="__exemplars__", __metric__=~"m.*", `+tags)
}
