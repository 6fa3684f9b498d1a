package scrape

import (
	"fmt"
	"math"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Check is a PromQL query with its expected result by pod.
type Check struct {
	Query string
	At    time.Time
	Want  map[string]float64
}

// near allows for systems that add in different orders.
func near(got, want float64) bool { return math.Abs(got-want) <= 1e-9*max(1, math.Abs(want)) }

// Checks returns queries over all samples of a few metrics.
func (l *Load) Checks() (all []Check) {
	const queried = 7 // metrics, of different kinds
	metrics := l.Shape.Apps * l.Shape.Metrics
	for i := range queried {
		metric := (i*metrics/queried + i) % metrics
		count, sum, last := l.truth(metric)
		for _, c := range []struct {
			function string
			want     map[string]float64
		}{{"count_over_time", count}, {"sum_over_time", sum}, {"last_over_time", last}} {
			all = append(all, Check{
				Query: fmt.Sprintf("sum by (pod) (%s(%s[%ds]))", c.function, l.Shape.Metric(metric),
					int(l.Shape.Span().Seconds())),
				At: l.Begin.Add(l.Shape.Span()), Want: c.want,
			})
		}
	}
	return all
}

// truth returns what is known of a metric's samples, by pod.
func (l *Load) truth(metric int) (count, sum, last map[string]float64) {
	count, sum, last = map[string]float64{}, map[string]float64{}, map[string]float64{}
	fresh := l.Shape.New(l.Seed, l.Begin.Add(l.Shape.Span()))
	for _, t := range fresh.targets {
		for i := range t.series {
			s := &t.series[i]
			if s.metric != metric {
				continue
			}
			var newest float64
			for scrape := range l.Shape.Times {
				if l.has(s, scrape) {
					newest = s.values.next()
					count[s.pod]++
					sum[s.pod] += newest
				}
			}
			last[s.pod] += newest
		}
	}
	return count, sum, last
}

// Compare returns an error unless the result is as expected.
func (c Check) Compare(response []node.PromSeries) error {
	if len(response) != len(c.Want) {
		return fmt.Errorf("%s has %d groups, want %d", c.Query, len(response), len(c.Want))
	}
	for _, group := range response {
		got, err := group.Number()
		if err != nil {
			return err
		}
		pod := group.Metric["pod"]
		if want, is := c.Want[pod]; !is || !near(got, want) {
			return fmt.Errorf("%s of pod %q is %v, want %v", c.Query, pod, got, want)
		}
	}
	return nil
}
