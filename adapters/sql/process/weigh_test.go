package process_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestComputedPatternsAreAdmitted(t *testing.T) {
	tier.Slow(t)
	const limit = 1 << 20
	engine := process.New(process.Options{
		MemoryBytesMax: 128 << 20, Threads: 2, Gate: admit.NewGate(admit.Limits{Lane: limit, Read: limit}),
		Failed: func(err error) { t.Log(err) }, SandboxIncomplete: func([]string) {},
	})
	hosts := make([]string, 200)
	for i := range hosts {
		hosts[i] = fmt.Sprintf("repeat('x', 8000) || '%d'", i)
	}
	where := " WHERE host IN (" + strings.Join(hosts, ",") + ")"
	for text, want := range map[string]*fault.Error{
		`FROM aggregate('cpu', "match.host" := '\pL{' || '990}')`: admit.ErrTooHeavy,
		"FROM promql('cpu{host=~`\\pL{' || '990}`}')":             admit.ErrTooHeavy,
		`FROM promql('cpu' || repeat(' ', 500000))`:               admit.ErrTooHeavy,
		"FROM cpu" + where:                   admit.ErrTooHeavy,
		"SELECT max(value) FROM cpu" + where: admit.ErrTooHeavy,

		// Each call gives its weight back.
		`FROM aggregate('cpu', "match.host" := '\pL{1,40}') UNION ALL
			FROM aggregate('cpu', "match.host" := '\pL{1,41}')`: nil,
	} {
		_, err := runOn(t.Context(), t, engine, source{}, text, statement.CSV)
		if (want == nil) != (err == nil) || (want != nil && fault.From(err).Code() != want.Code()) {
			t.Errorf("%.100s: %v, want %v", text, err, want)
		}
	}
}
