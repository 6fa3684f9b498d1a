package promql

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

func TestWeighPatterns(t *testing.T) {
	costly, list := weight.OfPattern(`\pL{990}`), weight.OfPattern("x|y")
	for text, want := range map[string]int64{
		`sum(rate(up{a="\\pL{990}",b!="x"}[5m]))`: 0,
		`up{a=~"x|y"}`:                  list,
		`up{a=~"\\pL{990}"}`:            2 * costly,
		`up{a!~"\x5cpL\x7b990}"}`:       2 * costly,
		"up{a=~ # \"\n`\\pL{990}`} + (": 2 * costly,

		`up{exported_exported___name__=~"\\pL{990}"}`:                              4 * costly,
		`label_replace(up,"x|y","x|y","x|y",("\\pL{990}"))`:                        3*list + costly,
		`max_over_time(up{a=~"x|y"}[1h:]) + max_over_time(up[1h:1m])`:              2 * list,
		`max_over_time(sum(max_over_time(up{a=~"x|y"}[1h:])) by (a)[1h:]) + a:b:c`: 3 * list,
	} {
		if got := WeighPatterns(text); got != want {
			t.Errorf("%s weighs %d, want %d", text, got, want)
		}
	}
}
