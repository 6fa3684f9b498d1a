package metric_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestSelection(t *testing.T) {
	set, err := metric.NewTags([]metric.Tag{{Key: "host", Value: "web-1"}, {Key: "zone", Value: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	f := func(op metric.MatcherOp, key string, want bool, values ...string) {
		t.Helper()
		m, err := metric.NewSelection([]metric.Matcher{{Key: key, Op: op, Values: values}})
		if err != nil || m.Match(set) != want {
			t.Errorf("op %d %s %v: Match=%v, %v, want %v", op, key, values, m.Match(set), err, want)
		}
	}
	f(metric.MatchAnyOf, "host", true, "x", "web-1")
	f(metric.MatchAnyOf, "none", false, "x")
	f(metric.MatchNoneOf, "host", false, "x", "web-1")
	f(metric.MatchNoneOf, "none", true, "x")
	f(metric.MatchPattern, "host", true, "web-.")
	f(metric.MatchPattern, "host", false, "web")
	f(metric.MatchPattern, "host", true, "x|web-1")
	f(metric.MatchPattern, "host", true, `(x|web\-1)`)
	f(metric.MatchPattern, "host", false, "(?:x|web)")
	f(metric.MatchPattern, "none", true, "x|")
	f(metric.MatchNotPattern, "none", true, "x|web-1")
	f(metric.MatchNotPattern, "host", false, "x|web-1")
	f(metric.MatchPattern, "none", true, ".*")
	f(metric.MatchPattern, "none", false, ".+")
	f(metric.MatchNotPattern, "host", false, "web-.")
	f(metric.MatchNotPattern, "host", true, "web")
	f(metric.MatchNotPattern, "none", false, ".*")
	f(metric.MatchNotPattern, "none", true, ".+")
	for pattern, want := range map[string]bool{"w.*": true, "x.*": false} { // both conditions on the key must hold
		m, err := metric.NewSelection([]metric.Matcher{
			{Key: "host", Op: metric.MatchPattern, Values: []string{".*1"}}, {
				Key: "host", Op: metric.MatchPattern, Values: []string{pattern},
			},
		})
		if err != nil || m.Match(set) != want {
			t.Errorf("host matches .*1 and %s: %v, %v, want %v", pattern, m.Match(set), err, want)
		}
	}
	for what, bad := range map[string][]metric.Matcher{
		"bad pattern":      {{Key: "a", Op: metric.MatchPattern, Values: []string{"("}}},
		"no value":         {{Key: "a", Op: metric.MatchAnyOf}},
		"unknown op":       {{Key: "a", Op: 9, Values: []string{"x"}}},
		"empty key":        {{Key: "", Op: metric.MatchNoneOf, Values: []string{"x"}}},
		"several patterns": {{Key: "a", Op: metric.MatchPattern, Values: []string{"x", "y"}}},
	} {
		_, err := metric.NewSelection(bad)
		wantInvalid(t, what, err)
	}
}

func TestRetentionPolicy(t *testing.T) {
	p, err := metric.ParseRetentionPolicy("RETENTION", "30d,debug_*=1d,a/?=2w,forever=0")
	if err != nil {
		t.Fatal(err)
	}
	now := metric.Timestamp(time.Date(2026, 11, 23, 14, 20, 1, 0, time.UTC).UnixMicro())
	cutoffs := p.Cutoffs(now)
	for name, want := range map[string]string{
		"cpu": "2026-10-24T14:00:00Z", "debug_x/y": "2026-11-22T14:00:00Z", "a/b": "2026-11-09T14:00:00Z",
		"a/bc": "2026-10-24T14:00:00Z", "forever": metric.TimestampMin.String(),
	} {
		n, err := metric.New(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := cutoffs.Of(n).String(); got != want {
			t.Errorf("cut-off of %s=%s, want %s", name, got, want)
		}
	}
	for _, bad := range []string{"x", "a=1d", "30d,7d", "30m", "0h", "30d,=7d", "-1d", "1d,[=2d,3"} {
		_, err := metric.ParseRetentionPolicy("RETENTION", bad)
		wantInvalid(t, bad, err)
	}
	if p, err := metric.ParseRetentionPolicy("RETENTION", ""); err != nil ||
		p.Cutoffs(now).Of(metric.Metric{}) != metric.TimestampMin {
		t.Errorf("the empty policy forgets something: %v", err)
	}
}

// TestListedValues compares patterns that list values, and others of the same characters, with the package regexp.
func TestListedValues(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		pattern := rapid.StringOfN(rapid.RuneFrom([]rune(`ab.|\()?:-ž`)), 0, 9, -1).Draw(t, "pattern")
		value := rapid.StringOfN(rapid.RuneFrom([]rune(`ab.|\-ž`)), 1, 3, -1).Draw(t, "value")
		reference, bad := regexp.Compile(`^(?s:` + pattern + `)$`)
		m, err := metric.NewSelection([]metric.Matcher{
			{Key: "host", Op: metric.MatchPattern, Values: []string{pattern}},
		})
		if (err != nil) != (bad != nil) {
			t.Fatalf("%s: error %v, want %v", pattern, err, bad)
		}
		tags, _ := metric.NewTags([]metric.Tag{{Key: "host", Value: value}})
		if err == nil && m.Match(tags) != reference.MatchString(value) {
			t.Errorf("%s matches %s: %v, want the opposite", pattern, value, m.Match(tags))
		}
	})
	many := make([]string, 3000)
	for i := range many {
		many[i] = fmt.Sprintf(`web-%d\.example\.com`, i)
	}
	m, err := metric.NewSelection([]metric.Matcher{
		{Key: "host", Op: metric.MatchPattern, Values: []string{"(" + strings.Join(many, "|") + ")"}},
	})
	if err != nil || len(m.List()[0].Values) != len(many) {
		t.Errorf("a pattern that lists %d values: %v, %v", len(many), m.List(), err)
	}
}

// TestPatternsAreBounded compares what a pattern may be compiled to, its repeats written out, with the limit.
func TestPatternsAreBounded(t *testing.T) {
	f := func(pattern string, want bool) {
		t.Helper()
		_, err := metric.NewSelection([]metric.Matcher{
			{Key: "host", Op: metric.MatchPattern, Values: []string{pattern}},
		})
		if want {
			if err != nil {
				t.Errorf("%.40s: %v, want it taken", pattern, err)
			}
			return
		}
		wantInvalid(t, pattern[:min(len(pattern), 40)], err)
		if message := fault.From(err).Message(); !strings.HasPrefix(message, "tags.host: ") ||
			!strings.Contains(message, "at most 10000") {
			t.Errorf("%.40s: %s, want the tag and the limit", pattern, message)
		}
	}
	f("[a-z0-9-]{1,63}([.][a-z0-9-]{1,63}){0,7}", true)
	f("web-[0-9]{1,1000}", true)
	f("(web-[0-9]){1000}", true)
	f("(web-server-[0-9]){1000}", false)
	f("(?:"+strings.Repeat(".?", 490)+"){1000}", false)
	f("(("+strings.Repeat("a{10}", 11)+"){10}){10}", false)
	for _, part := range []string{"a", "a*", ".?", "a|", "[ab]", "(a)", "(?:a|b)+", "k", "ž", "^", "|", `\\pL`} {
		// a pattern without counted repeats is never too large
		f(strings.Repeat(part, metric.PatternStatesMax/len(part)), true)
	}
}
