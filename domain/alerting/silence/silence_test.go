package silence_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
)

func TestMatcherRulesOfAlertmanager(t *testing.T) {
	f := func(m silence.Matcher, wantValid bool, value string, wantMatch bool) {
		t.Helper()
		m.Name = cmp.Or(m.Name, "a")
		s := silence.Silence{Matchers: []silence.Matcher{m}, EndsAt: time.Unix(1, 0)}
		if err := s.Validate(); (err == nil) != wantValid {
			t.Errorf("%+v: Validate() = %v, want valid: %v", m, err, wantValid)
		}
		matches, err := s.Compile()
		if err != nil || matches(map[string]string{m.Name: value}) != wantMatch {
			t.Errorf("%+v on %q: want %v; %v", m, value, wantMatch, err)
		}
	}
	f(silence.Matcher{Value: "x"}, true, "x", true)
	f(silence.Matcher{}, false, "", true)
	f(silence.Matcher{Value: "x", Negated: true}, true, "", true)
	f(silence.Matcher{Negated: true}, true, "", false)
	f(silence.Matcher{Value: "x.+", IsRegex: true, Negated: true}, true, "xy", false)
	f(silence.Matcher{Value: ".*", IsRegex: true}, false, "x", true)
	f(silence.Matcher{Value: "x|y", IsRegex: true}, true, "xy", false)
	f(silence.Matcher{Value: "x.y", IsRegex: true}, true, "x\ny", false)

	f(silence.Matcher{Value: "1"}, true, "1.0", false)
	f(silence.Matcher{Name: "le", Value: "1"}, true, "1.0", true)
	f(silence.Matcher{Name: "le", Value: "1"}, true, "10.0", false)
	f(silence.Matcher{Name: "le", Value: "1", Negated: true}, true, "1.0", false)
	f(silence.Matcher{Name: "le", Value: "1[.]0", IsRegex: true}, true, "1", true)
	f(silence.Matcher{Name: "le", Value: ".*[.]0", IsRegex: true}, true, "0.5", false)
	f(silence.Matcher{Name: "le", Value: ".+", IsRegex: true}, true, "", false)
	f(silence.Matcher{Name: "le", Value: "1|5", IsRegex: true}, true, "5.0", true)
	f(silence.Matcher{Name: "le", Value: "1|5", IsRegex: true, Negated: true}, true, "5.0", false)
	f(silence.Matcher{Name: "quantile", Value: "0.50"}, true, "0.5", true)
}
