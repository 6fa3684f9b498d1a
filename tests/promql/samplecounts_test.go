package promql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestSamplesOfChangeRangesAreCounted(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	for _, name := range []string{"n", "h"} {
		storeDeltas(t, s, delta{name, "deltas", 0, minute, 1})
		storeTotals(t, s, delta{name, "a", 0, minute / 2, 1}, delta{name, "a", 0, minute, 1},
			delta{name, "a", 0, 3 * minute, 1})
	}
	engine, start := adapter.New(s, adapter.Options{}), time.UnixMilli(deltaEpoch)
	f := func(expression, want string) {
		t.Helper()
		var got []string
		for _, r := range engine.ChangeRanges(expression) {
			err := engine.CountSamples(t.Context(), r, start, start.Add(time.Hour), func(series rule.SeriesWindows) {
				got = append(got, series.Labels.String())
				for _, w := range series.Windows {
					got = append(got, fmt.Sprintf("%gm:%d", w.End.Sub(start).Minutes(), w.Samples))
				}
			})
			if err != nil {
				t.Errorf("%s: %v", expression, err)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
	f(`max_over_time(sum(rate(n[1m]))[2m:15s]) > 1`, `{of="a"} 1m:2 3m:1`)
	f(`histogram_count(increase(h[1m]))`, `{of="a"} 1m:2 3m:1`)
	f(`irate(n[1m]) / deriv((n[60s])) / delta({"n"}[5m] offset 5m)`, `{of="a"} 1m:2 3m:1 {of="a"} 10m:3`)
	f(`rate(n{__temporality__="delta"}[1m]) + rate(n{of="b"}[1m])`, ``)
	f(`n + sum_over_time(n[1m]) + rate(n[1m:]) + rate(n[1m] @ 1728000180)`, ``)
	f(`rate(`, ``)
}
