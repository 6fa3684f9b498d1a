package model

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// readShares compares a share or a distinct count of a range, in /aggregate or in PromQL's aggregate().
func (w *world) readShares() error {
	q := w.query(numericKinds)
	q.Host = ""
	samples := selected(w.samples, q)
	if len(samples) == 0 {
		return errSkip
	}
	some := pick(w, samples...)
	function, inPromQL := pick(w, "share", "share_of_count", "count_distinct"), pick(w, false, true)
	parameter := map[string][2]string{
		"share": {"where", fmt.Sprint("value>=", some.Value)}, "share_of_count": {"group_by", "host"},
		"count_distinct": {"of", "host"},
	}[function]
	w.notef("as %s with %v, in PromQL: %v", function, parameter, inPromQL)
	passing, byHost := 0.0, map[string]float64{}
	for _, s := range samples {
		byHost[s.Host]++
		if s.Value >= some.Value {
			passing++
		}
	}
	want := map[string]float64{"": float64(len(byHost))}
	switch function {
	case "share":
		want[""] = passing / float64(len(samples))
	case "share_of_count":
		clear(want)
		for host, count := range byHost {
			want[host] = count / float64(len(samples))
		}
	}
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) (err error) {
		got := map[string]float64{}
		if inPromQL {
			var all []node.PromSeries
			all, err = c.PromQL(ctx, fmt.Sprintf(
				`aggregate(%s[%dms], %q, "%s=%s")`,
				q.Kind,
				q.Until.Sub(q.From).
					Milliseconds(),
				function,
				parameter[0],
				parameter[1],
			), q.Until.Add(-time.Millisecond))
			for _, series := range all {
				got[series.Metric["host"]], _ = series.Number()
			}
		} else {
			var response sharesResponse
			err = c.Get(ctx, "/aggregate", &response, "metric", string(q.Kind), "agg", function, parameter[0],
				parameter[1], "from", stamp(q.From), "to", stamp(q.Until.Add(-time.Microsecond)))
			for _, g := range append(response.Groups, response) {
				if value, has := g.Aggregations[function]; has {
					got[g.Tags.Host] = value
				}
			}
		}
		if err == nil && !maps.Equal(got, want) {
			return fmt.Errorf("%s of %s is %v, want %v", function, q.Kind, got, want)
		}
		return err
	})
}

type sharesResponse struct {
	Tags         struct{ Host string }
	Aggregations map[string]float64
	Groups       []sharesResponse
}
