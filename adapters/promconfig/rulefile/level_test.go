package rulefile_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

type level cluster.FormatLevel

func (l level) FormatLevel() cluster.FormatLevel { return cluster.FormatLevel(l) }

func TestPeriodsNeedTheirLevel(t *testing.T) {
	f := func(expression string, at cluster.FormatLevel, isRejected bool) {
		t.Helper()
		p := rulefile.Parser{Cluster: level(at)}
		group := "{name: g, rules: [{alert: A, expr: '" + expression + "'}]}"
		_, _, errGroup := p.WithGroup("a", nil, []byte(group))
		for _, err := range []error{p.Check("a", []byte("groups: ["+group+"]")), errGroup} {
			if (err != nil) != isRejected || (isRejected && fault.From(err).Code() != "upgrade_needed") {
				t.Errorf("%s at level %d: %v, want a rejection: %v", expression, at, err, isRejected)
			}
		}
	}
	f(`aggregate(calls{a="period=1mo"}[32d], "sum", "where=period=1mo") > 1`, cluster.LevelMin, false)
	f(`aggregate(calls[32d], "sum", "period=1mo") > 1`, cluster.LevelMin, true)
	f(`aggregate(calls[32d], "sum", "period=1mo") > 1`, cluster.PeriodsLevel, false)
}
