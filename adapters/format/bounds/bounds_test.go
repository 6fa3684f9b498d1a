package bounds_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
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
