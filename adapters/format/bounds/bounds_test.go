package bounds_test

import (
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
)

func TestFindOutdated(t *testing.T) {
	f := func(expression, want string) {
		t.Helper()
		var got strings.Builder
		for _, o := range bounds.FindOutdated(expression) {
			got.WriteString(o.Replacement)
			expression = strings.ReplaceAll(expression, o.Matcher, o.Replacement)
		}
		if left := bounds.FindOutdated(expression); got.String() != want || len(left) > 0 {
			t.Errorf("%s: got %s, want %s; still outdated: %v", expression, got.String(), want, left)
		}
	}
	f(`rate(a{le="1"}[1m]) / a{le="1"}`, `le=~"1|1[.]0"`)
	f(`a{quantile!="0"}`, `quantile!~"0|0[.]0"`)
	f(`a{le=~"0.5|2|5"}`, `le=~"0.5|2|5|2[.]0|5[.]0"`)
	f(`a{le="1000000"}`, `le=~"1000000|1e[+]06"`)
	f(`a{quantile="0.50"}`, `quantile=~"0[.]50|0[.]5"`)
	f(`a{le=~"\\d+"}`, `le=~"(\\d+)([.]0)?"`)
	for _, fine := range []string{
		`a{le="1.0"}`, `a{le="+Inf"}`, `a{le!=""}`, `a{le=~".+"}`, `a{le=~"1(\\.0)?"}`, `a{le=~"1.0"}`, `a{code="1"}`,
		`a{le="1"} or a{le="1.0"}`, `a{le!="1",le!="1.0"}`, `a{le="`,
	} {
		f(fine, "")
	}
}

func TestSpellings(t *testing.T) {
	parse := func(text string) labels.Labels {
		words := strings.Fields(text)
		return labels.FromStrings("job", words[0], "instance", words[1], "__name__", words[2], "le", words[3])
	}
	s := bounds.Spellings{}
	for _, text := range []string{
		"go a m 1", "java a m 1.0", "java a m 1.0E7", "mixed a m 1", "mixed b m 1.0", "mixed a n 1",
		"upgraded a m 1.0", "upgraded a m 1",
	} {
		s.Add(parse(text))
	}
	f := func(text, want string, wantKnown bool) {
		t.Helper()
		set := parse(text).Map()
		if known := s.Restore(set); set["le"] != want || known != wantKnown {
			t.Errorf("%s: got %s, %v, want %s, %v", text, set["le"], known, want, wantKnown)
		}
	}
	f("go a m 1.0", "1", true)
	f("go new new 5.0", "5", true)
	f("java a m 1.0", "1.0", true)
	f("java a m 1", "1", true) // not normalized, so it has its own spelling
	f("java new m 1e+07", "1.0E7", true)
	f("java new new 5.0", "5.0", true)
	f("mixed a m 1.0", "1", true)
	f("mixed b m 1.0", "1.0", true)
	f("mixed new n 1.0", "1", true)
	f("mixed new m 1.0", "1.0", false)
	f("upgraded a m 1.0", "1", true)
	f("new a m 1.0", "1.0", false)
	f("new a m +Inf", "+Inf", true)
}

func TestPortable(t *testing.T) {
	f := func(m silence.Matcher, want string) {
		t.Helper()
		got := bounds.Portable(m)
		if got.Value != want || got.IsRegex != (m.IsRegex || want != m.Value) || bounds.Portable(got) != got {
			t.Errorf("%+v: got %+v, want %s, also the second time", m, got, want)
		}
	}
	f(silence.Matcher{Name: "le", Value: "1.0"}, `1\.0|1`)
	f(silence.Matcher{Name: "quantile", Value: "1"}, `1|1[.]0`)
	f(silence.Matcher{Name: "le", Value: "(1|5)[.]0|0.5", IsRegex: true}, `(1|5)[.]0|0.5|1|5`)
	f(silence.Matcher{Name: "le", Value: "+Inf"}, "+Inf")
	f(silence.Matcher{Name: "version", Value: "1.0"}, "1.0")
}
