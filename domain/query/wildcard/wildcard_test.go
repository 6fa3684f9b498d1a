package wildcard_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// store has the tags of each series.
type store []map[string]string

// valuesOf returns a store with a series for each value of the tag k.
func valuesOf(values ...string) (s store) {
	for _, value := range values {
		s = append(s, map[string]string{"k": value})
	}
	return s
}

func (s store) FindValue(search wildcard.Search) (string, error) {
	matchers, err := metric.NewSelection(search.Matchers)
	if err != nil {
		return "", err
	}
	for _, tags := range s {
		valueOf := func(key string) (string, bool) { return tags[key], tags[key] != "" }
		if tags[search.Key] != "" && matchers.MatchFunc(valueOf) {
			return tags[search.Key], nil
		}
	}
	return "", nil
}

var (
	conditionSyntax = regexp.MustCompile(`(?s)^(\w+)(=~|!~|!=|=)(.*)$`)
	operators       = map[string]metric.MatcherOp{
		"=": metric.MatchAnyOf, "!=": metric.MatchNoneOf, "=~": metric.MatchPattern, "!~": metric.MatchNotPattern,
	}
)

// matchersOf parses conditions. An ampersand separates several values of one.
func matchersOf(conditions ...string) (matchers []metric.Matcher) {
	for _, text := range conditions {
		parts := conditionSyntax.FindStringSubmatch(text)
		matchers = append(matchers, metric.Matcher{
			Key: parts[1], Op: operators[parts[2]], Values: strings.Split(parts[3], "&"), Field: "where",
		})
	}
	return matchers
}

// advice returns the condition that the first error advises, or "" if the conditions are accepted.
func advice(t rapid.TB, s store, isForRule bool, conditions ...string) string {
	t.Helper()
	for _, suspect := range wildcard.Find(matchersOf(conditions...), nil) {
		verdict, err := suspect.Check(s, isForRule)
		if err != nil {
			t.Fatalf("%q: %v", conditions, err)
		}
		if verdict.Mistake != nil {
			_, advised, _ := strings.Cut(fault.From(verdict.Mistake).Message(), "; write ")
			advised, _, _ = strings.Cut(advised, "; ")
			return advised
		}
	}
	return ""
}

func TestMistakesGetTheirPattern(t *testing.T) {
	f := func(s store, want string, conditions ...string) {
		t.Helper()
		for _, condition := range conditions {
			if got := advice(t, s, false, condition); got != want {
				t.Errorf("%s: advised %q, want %q", condition, got, want)
			}
		}
		if got := advice(t, s, false, want); got != "" {
			t.Errorf("the advice %s is rejected in favour of %s", want, got)
		}
	}
	codes := valuesOf("200", "404", "500")
	f(codes, "k=~5..", "k=5xx", "k=5XX", "k=5..", "k=5??", "k=~5xx")
	f(codes, "k!~5..", "k!=5xx", "k!=5..", "k!~5xx")
	f(codes, "k=~5.*", "k=5*", "k=5.*", "k=~5*", "k=~^5")
	f(codes, "k=~50.", "k=50x")
	f(codes, `k=~5\d\d`, `k=5\d\d`)
	f(codes, "k=~[45]..", "k=[45]xx", "k=[45]..", "k=~[45]xx")
	f(codes, "k=~500|502", "k=500,502", "k=500, 502", "k=500|502", "k=(500|502)", "k={500,502}", "k=~500,502")
	f(codes, "k=~4..|5..", "k=4xx,5xx", "k=4xx&5xx", "k=~4xx|5xx", "k=~(4xx|5xx)")
	f(codes, "k=~404|5..", "k=404&5xx", "k=~404|5xx")
	f(valuesOf("2xx", "5xx"), "k=~5..", "k=5XX")
	f(valuesOf("web-1.lan", "db"), "k=~web-.*", "k=web-*", "k=web-.*", "k=~web-*", "k=~^web-")
	f(valuesOf("web-1.lan", "db"), "k=~.*[.]lan", "k=*.lan")
}

func TestTextsKeepTheirMeaning(t *testing.T) {
	f := func(s store, conditions ...string) {
		t.Helper()
		for _, condition := range conditions {
			if got := advice(t, s, false, condition); got != "" {
				t.Errorf("%s among %v is rejected in favour of %s", condition, s, got)
			}
		}
	}
	f(valuesOf("200", "404"), "k=500", "k=5xx", "k!=5xx", "k=500,502", "k=~5..")
	f(valuesOf("2xx", "4xx"), "k=5xx", "k=~4xx|5xx")
	f(valuesOf("200", "500", "2xx", "5xx"), "k=5xx", "k!=5xx", "k=~5xx")
	f(valuesOf("/api/cart", "/api/*"), "k=/api/*", "k!=/api/*")
	f(valuesOf("Paris", "Paris,TX"), "k=Paris,TX", "k=~Paris,TX")
	f(valuesOf("500", "55"), "k=~5*")
	f(valuesOf("50%", "10.0.0.1", "n"), "k=5%", "k=10.0.0.", "k=[unknown]")
}

func TestOrdinaryValuesAreNoSuspects(t *testing.T) {
	ordinary := matchersOf("k=web-1.lan:9100", "k=[::1]:80", "k=/a?b=1", "k=0x1f", "k=15xx", "k=~web-.*", "k=~.+",
		"k=~", "k=~a|b", `k=~(a\.b|c,d)`, "k=~5..", "k=~[0-9]{1,3}", "k=~[a-z]*", "k=~^web-.*$", "k=~^$")
	for _, suspect := range wildcard.Find(ordinary, nil) {
		t.Errorf("%s is a suspect, which costs reads", &suspect)
	}
	if got := wildcard.Find(matchersOf("k=a"), matchersOf("status=5xx")); got != nil {
		t.Errorf("a literal condition has the suspects %v", got)
	}
	if got := wildcard.Find(matchersOf("k="+strings.Repeat("a,b&", 1000)+"c"), nil); len(got) != 8 {
		t.Errorf("a long list has %d suspects, want 8", len(got))
	}
}

func TestSendersOfOneMetricDiffer(t *testing.T) {
	f := func(s store, want string, conditions ...string) {
		t.Helper()
		if got := advice(t, s, false, conditions...); got != want {
			t.Errorf("%q: advised %q, want %q", conditions, got, want)
		}
	}
	s := store{{"job": "shop", "k": "500"}, {"job": "proxy", "k": "2xx"}}
	f(s, "", "job=proxy", "k=5xx")
	f(s, "k=~5..", "k=5xx")
	f(s, "job=~sh.*", "job=sh*", "k=5xx")
	s = append(s, map[string]string{"job": "proxy", "k": "5xx"})
	f(s, "", "job=proxy", "k=5xx")
	f(s, "k=~5..", "job=shop", "k=5xx")
	f(store{{"job": "a", "k": "/api/*"}, {"job": "b", "k": "/api/cart"}}, "", "job=b", "k=/api/*")
}

func TestRulesCannotSelectAClassAmongCodes(t *testing.T) {
	f := func(s store, condition, want string) {
		t.Helper()
		if got := advice(t, s, true, condition); got != want {
			t.Errorf("%s among %v: advised %q, want %q", condition, s, got, want)
		}
	}
	f(valuesOf("200", "404"), "k=5xx", "k=~5..")
	f(valuesOf("200", "404"), "k!~5xx", "k!~5..")
	f(valuesOf("200", "404"), "k=500", "")
	f(valuesOf("200", "2xx"), "k=5xx", "")
	f(nil, "k=5xx", "")
}

// TestAnyTextHasALiteralPattern also checks that no text makes an invalid search.
func TestAnyTextHasALiteralPattern(t *testing.T) {
	pieces := append(strings.Split(`.*+?,|()[]{}^$\- a5ü`, ""), "5xx", "50X", "[45]", `\d`)
	property.Check(t, func(r *rapid.T) {
		text := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 6).Draw(r, "text"), "")
		others := slices.DeleteFunc([]string{"500", "a", "5", text + "a"}, func(v string) bool { return v == text })
		literal := matchersOf("k=~" + wildcard.Literal(text))
		found, err := valuesOf(append(others, text)...).FindValue(wildcard.Search{Key: "k", Matchers: literal})
		if found != text || len(wildcard.Find(literal, nil)) > 0 {
			r.Fatalf("%v finds %q, %v, or is a suspect", literal, found, err)
		}
		if got := advice(r, valuesOf(append(others, text)...), true, "k="+text); got != "" {
			r.Fatalf("the stored text %q is rejected in favour of %s", text, got)
		}
		advice(r, valuesOf(others...), true, "k="+text)
		if _, err := metric.NewSelection(matchersOf("k=~" + text)); err == nil {
			advice(r, valuesOf(others...), true, "k=~"+text)
		}
	})
}
