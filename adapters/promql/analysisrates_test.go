package promql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/promqltest"
)

func extendedToSlowSeries(t *testing.T, text string) string {
	t.Helper()
	return New(nil, Options{}).withSlowSeries(mustParse(t, text))
}

func TestWithSlowSeriesLeavesOtherExpressions(t *testing.T) {
	for _, text := range []string{
		`rate(a[2m]) + increase(a[1m]) + rate(a[1m:]) + rate(a[1m] anchored)`,
		`rate({__name__=~"old|new"}[1m])`,
		`sum by ("inf") (a)`,
		`a{b="rate(a[1m])"} # rate(a[1m])`,
	} {
		if got := extendedToSlowSeries(t, text); got != "" {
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
  replaced{pod="brief"} _x39 0 15 stale
  replaced{pod="interrupted"} 0+15x28 _x11 600
  replaced{pod="new"} _x40 0+15x40
  slowed 0+15x16
  brief _x39 0 15

load 1m
  mixed{job="ä)"} 0+120x20
  slowed _x5 300+60x15
  missed 0+60x11 _ 780+60x7
  burst 0x12 6000x7
  native {{count:0 sum:0 buckets:[0]}}+{{count:60 sum:60 buckets:[60]}}x20

load 45s
  uneven 0+45x30

load 90s
  slowest 0+90x16
`)
	// The values are those from minute 11 to minute 16, every 20 seconds.
	f := func(text, want string) {
		t.Helper()
		fmt.Fprintf(&script, "\neval range from 11m to 16m step 20s %s\n  %s\n",
			extendedToSlowSeries(t, text), want)
	}
	f(`sum by (job) (rate(mixed[1m])) # c`, `{job="fast"} 1x15`+"\n"+`{job="ä)"} 2x15`)
	f(`sum(rate(mixed[1m]))`, `{} 3x15`)
	f(`1 - sum(rate(mixed{job="fast"}[1m])) / (avg((rate(mixed[1m]))) + 0.5)`, `{} 0.5x15`)
	f(`topk(scalar(max(rate(mixed[1m]))), rate(mixed[1m]) > 1.5)`, `{job="ä)"} 2x15`)
	f(`rate(mixed{job="fast"}[20s])`, `{job="fast"} 1x15`) // only some ranges have two samples
	f(`sum(irate ({"mixed", job='ä)'}[20s] )) * 8`, `{} 16x15`)
	f(`rate(missing[1m]) or rate(slowest[1m] offset 1m)`, `{} 1x15`)
	f(`mixed{job="fast"} ^ 0 * on () group_left rate(slowed[1m])`, `{job="fast"} 1x15`)
	f(`rate(missed[1m]) / rate(missed[190s])`, `{} 1x15`)
	f(`irate(burst[1m])`, `{} 0x5 100x2 0x6`)
	f(`rate(uneven[1m])`, `{} 1x15`)
	f(`rate(slowed[1m])`, `{} 1x15`)
	f(`histogram_count(rate(native[1m]))`, `{} 1x15`)

	// Fast series that end leave when they leave the chart.
	f(`rate(replaced[1m])`, `{pod="new"} 1x15`)
	f(`sum(rate(replaced[1m]))`, `{} 1x15`)
	// With few samples and no stale marker, a series counts as slow until its samples leave the long range.
	f(`rate(brief[1m]) * 190`, `{} 22.5x5`)
	promqltest.RunTest(t, script.String(), promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery))
}
