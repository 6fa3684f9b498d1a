package health_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestConfigurationProblems(t *testing.T) {
	f := func(got, want string) {
		t.Helper()
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("%q, want it to end with %q", got, want)
		}
	}
	one := []target.SharedFailure{{Failure: target.Failure{Reason: "no CA"}, Nodes: []string{"a", "b"}}}
	f(health.ConfigurationFails(nil), "")
	f(health.ConfigurationFails(one), ": no CA (on a, b)")
	f(health.ConfigurationFails(slices.Repeat(one, 7)), "(on a, b); and 2 more")
	f(health.HeartbeatFails(nil), "")
	f(health.HeartbeatFails(errors.New("404")), ": 404")
	f(health.JobsWithoutTargets(nil), "")
	f(health.JobsWithoutTargets([]string{"a", "b"}), ": a, and 1 other")
}
