package promql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/promqltest"
)

func TestWithSlowSeriesLeavesOtherExpressions(t *testing.T) {
	for _, text := range []string{
		`rate(a[2m]) + increase(a[1m]) + rate(a[1m:]) + rate(a[1m] anchored)`,
		`rate({__name__=~"old|new"}[1m])`,
		`scalar(rate(a[1m]))`,
		`a{b="rate(a[1m])"} # rate(a[1m])`,
	} {
		if got := withSlowSeries(mustParse(t, text)); got != "" {
			t.Errorf("%s: got %s", text, got)
		}
	}
}

func TestWithSlowSeries(t *testing.T) {
	var script strings.Builder
	script.WriteString(`
load 15s
  mixed{job="fast"} 0+15x80
  replaced{pod="old"} 0+15x40
  replaced{pod="idle"} 7x40
  replaced{pod="brief"} _x39 0 15
  replaced{pod="interrupted"} 0+15x28 _x11 600
  replaced{pod="new"} _x40 0+15x40
  slowed 0+15x16

load 1m
  mixed{job="ä)"} 0+120x20
  slowed _x5 300+60x15
  native {{count:0 sum:0 buckets:[0]}}+{{count:60 sum:60 buckets:[60]}}x20

load 2m
  slowest 0+120x10
`)
	// The values are those from minute 11 to minute 16, every 20 seconds.
	f := func(text, want string) {
		t.Helper()
		fmt.Fprintf(&script, "\neval range from 11m to 16m step 20s %s\n  %s\n",
			withSlowSeries(mustParse(t, text)), want)
	}
	f(`sum by (job) (rate(mixed[1m])) # c`, `{job="fast"} 1x15`+"\n"+`{job="ä)"} 2x15`)
	f(`sum(irate ({"mixed", job='ä)'}[20s] )) * 8`, `{} 16x15`)
	f(`rate(missing[1m]) or rate(slowest[1m] offset 1m)`, `{} 1x15`)
	f(`rate(slowed[1m])`, `{} 1x15`)
	f(`histogram_count(rate(native[1m]))`, `{} 1x15`)

	// Series that end without a stale marker leave when they leave the chart.
	f(`rate(replaced[1m])`, `{pod="new"} 1x15`)
	f(`sum(rate(replaced[1m]))`, `{} 1x15`)
	promqltest.RunTest(t, script.String(), promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery))
}
