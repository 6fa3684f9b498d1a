package metric_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func variable(format string) (values []string) {
	for i := range uint32(12_000) {
		values = append(values, fmt.Sprintf(format, i*2654435761))
	}
	return values
}

func hostsMatching(pattern string) (metric.Matchers, error) {
	return metric.NewSelection([]metric.Matcher{{Key: "host", Op: metric.MatchPattern, Values: []string{pattern}}})
}

func TestPatternsOfLargeVariables(t *testing.T) {
	f := func(format, pattern, value string) {
		t.Helper()
		values := variable(format)
		m, err := hostsMatching(strings.ReplaceAll(pattern, "$v", strings.Join(values, "|")))
		if err != nil {
			t.Fatalf("%s of %s: %v", pattern, format, err)
		}
		matches := func(v string) bool { return m.MatchValue(0, strings.ReplaceAll(value, "$v", v), true) }
		if !matches(values[0]) || !matches(values[7777]) || matches("other") {
			t.Errorf("%s of %s selects other values", pattern, format)
		}
	}
	f("pod-%x", "($v)", "$v")
	f("pod-%x", "$v|", "$v")
	f("%x.example.org", "($v):9100", "$v:9100")
	f("ip-%d.internal", "(?i)^[a-z]+://($v)(:[0-9]+)?$", "HTTP://$v")
	f("pod-%x", ".*($v)-.*", "a$v-b")
}

func TestSlowLongPatternsAreRejected(t *testing.T) {
	for _, pattern := range []string{
		strings.Repeat(".?", 20_000), strings.Repeat("(", 20_000), strings.Repeat("a.", metric.PatternBytesMax),
		strings.Join(variable(".*%x"), "|"),
		strings.ReplaceAll(strings.Join(variable("%b"), "|"), "0", "."), // a value can match all of them
	} {
		_, err := hostsMatching(pattern)
		wantInvalid(t, pattern[:40], err)
	}
}

func TestPatternBudget(t *testing.T) {
	f := func(patterns int, unit string, units int, want bool) {
		t.Helper()
		var budget metric.PatternBudget
		var err error
		for i := 0; i < patterns && err == nil; i++ {
			err = budget.Add("pattern", strings.Repeat(unit, units))
		}
		if (err == nil) != want {
			t.Errorf("%d patterns of %d times %s: %v, want accepted=%v", patterns, units, unit, err, want)
		}
	}
	f(1, "10.0.0.1|", 99_000, true)
	f(3, `a\.b\.c\.d\.e\|f|`, 100_000, true)
	f(1, "(?:a)", 10_000, true)
	f(1, "(?i)shop-東京|", 10_000, true)
	f(1, "(?i)[a-z]+-华东-门店-[0-9]+|", 1000, true)
	f(3000, "web-.*", 1, true)
	f(64, `(?i)[а-яё\x{4e00}-\x{9fff}]+-\pL+`, 1, true)
	f(10, `[\pL\pN]{1,255}`, 1, true)

	f(1, "|", 100_001, false)
	f(1, "....|", 100_000, false)
	f(1, ".", 50_000, false)
	f(63, `\pL`, 700, false)
	f(63, `\pL{900}`, 1, false)
	f(1, `(?i)[B-\x{1E942}]|`, 500, false)
	for _, before := range []string{"]", "^]", `\]`, "[:digit:]"} {
		f(1, "(?si:["+before+"B-\U0001E942])", 500, false)
	}
	f(100_000, "a.", 1, false)
}

func TestPatternsAreBoundedTogether(t *testing.T) {
	pattern := strings.Repeat(strings.Repeat("x", 1000)+"|", 600) + "y.*"
	list := slices.Repeat([]metric.Matcher{{Key: "host", Op: metric.MatchPattern, Values: []string{pattern}}}, 3)
	if _, err := metric.NewSelection(list[:2]); err != nil {
		t.Error(err)
	}
	_, err := metric.NewSelection(list)
	wantInvalid(t, "three long patterns", err)
}

func TestPreparedPatternsMatchTheSame(t *testing.T) {
	padding := strings.Repeat(strings.Repeat("x", 1000)+"|", 11)
	token := rapid.SampledFrom(strings.Fields(`| | | | a b B . ( ) [ ] - \| \\ \Q \E * (?i) [b|a-|]`))
	property.Check(t, func(t *rapid.T) {
		pattern := strings.Join(rapid.SliceOfN(token, 4, 12).Draw(t, "pattern"), "")
		want, err := regexp.Compile("^(?:" + pattern + ")$")
		if err != nil || metric.PatternStates(pattern) == 0 {
			return
		}
		prepared, err := metric.PreparePattern("pattern", padding+pattern)
		if err != nil {
			t.Fatal(err)
		}
		got := regexp.MustCompile("^(?:" + prepared + ")$")
		for _, value := range rapid.SliceOfN(rapid.StringMatching(`[abAB|\\-]{0,3}`), 50, 50).Draw(t, "values") {
			if got.MatchString(value) != want.MatchString(value) {
				t.Fatalf("matches %q: %v, want the opposite", value, got.MatchString(value))
			}
		}
	})
}

func BenchmarkLongPattern(b *testing.B) {
	values := variable("%x.example.org")
	plain := "^(" + strings.Join(values, "|") + "):9100$"
	prepared, err := metric.PreparePattern("pattern", plain)
	if err != nil {
		b.Fatal(err)
	}
	for name, pattern := range map[string]string{"plain": plain, "prepared": prepared} {
		b.Run(name, func(b *testing.B) {
			re := regexp.MustCompile(pattern)
			for b.Loop() {
				re.MatchString(values[7777] + ":9100")
			}
		})
	}
}
