package silence_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
)

func TestMatcherRulesOfAlertmanager(t *testing.T) {
	f := func(m silence.Matcher, wantValid bool, value string, wantMatch bool) {
		t.Helper()
		m.Name = "a"
		s := silence.Silence{Matchers: []silence.Matcher{m}, EndsAt: time.Unix(1, 0)}
		if err := s.Validate(); (err == nil) != wantValid {
			t.Errorf("%+v: Validate() = %v, want valid: %v", m, err, wantValid)
		}
		matches, err := s.Compile()
		if err != nil || matches(map[string]string{"a": value}) != wantMatch {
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
}
