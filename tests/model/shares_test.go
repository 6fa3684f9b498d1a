package model

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// shareRead is a share or a distinct count, with its one parameter.
type shareRead struct {
	function, name, value string
	// passes is nil unless the function is share.
	passes func(oracle.Sample) bool
}

// readShares compares a share or a distinct count of a range, in /aggregate or in PromQL's aggregate(). For deltas, a
// share of hosts must be rejected with a query that gives the share of their sum. Only the untimed events rise, and
// may be taken for a counter; the advice of that error must then give their share.
func (w *world) readShares() error {
	q := w.query(numericKinds)
	q.Host = ""
	samples := selected(w.samples, q)
	if len(samples) == 0 {
		return errSkip
	}
	some := pick(w, samples...)
	r := pick(w,
		shareRead{"share", "where", fmt.Sprint("value>=", some.Value), func(s oracle.Sample) bool {
			return s.Value >= some.Value
		}},
		shareRead{"share", "where", "host=" + some.Host, func(s oracle.Sample) bool { return s.Host == some.Host }},
		shareRead{function: "share_of_count", name: "group_by", value: "host"},
		shareRead{function: "count_distinct", name: "of", value: "host"})
	inPromQL := pick(w, false, true)
	w.notef("as %s with %s=%s, in PromQL: %v", r.function, r.name, r.value, inPromQL)
	isRejected := q.Kind == oracle.Deltas && r.function != "count_distinct" && strings.HasPrefix(r.value, "host")
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		got, err := r.ask(ctx, c, q, inPromQL)
		want := r.expected(samples, false)
		if quotient := quotientIn(err); isRejected && quotient != "" {
			got, err = askPromQL(ctx, c, quotient, q)
			want = r.expected(samples, true)
		} else if q.Kind == untimed && quotient != "" {
			got, err = askPromQL(ctx, c, strings.ReplaceAll(quotient, `"increase"`, `"count"`), q)
		} else if isRejected && err == nil && !strings.Contains(fmt.Sprint(got.warnings), "could not check") {
			return fmt.Errorf("%s of deltas is %v, want an error", r.function, got.byHost)
		}
		if err == nil && !maps.Equal(got.byHost, want) {
			return fmt.Errorf("%s of %s is %v, want %v", r.function, q.Kind, got.byHost, want)
		}
		return err
	})
}

// expected returns the values by host, or under "" for all. A sample counts once, unless it counts as its value.
func (r shareRead) expected(samples []oracle.Sample, countsValues bool) map[string]float64 {
	passing, all, byHost := 0.0, 0.0, map[string]float64{}
	for _, s := range samples {
		weight := 1.0
		if countsValues {
			weight = s.Value
		}
		all += weight
		byHost[s.Host] += weight
		if r.passes != nil && r.passes(s) {
			passing += weight
		}
	}
	switch r.function {
	case "share":
		return map[string]float64{"": passing / all}
	case "count_distinct":
		return map[string]float64{"": float64(len(byHost))}
	}
	for host := range byHost {
		byHost[host] /= all
	}
	return byHost
}

type shareResult struct {
	byHost   map[string]float64
	warnings []string
}

func (r shareRead) ask(ctx context.Context, c *node.Client, q oracle.Query, inPromQL bool) (shareResult, error) {
	if inPromQL {
		return askPromQL(ctx, c, fmt.Sprintf(`aggregate(%s[%dms], %q, "%s=%s")`,
			q.Kind, q.Until.Sub(q.From).Milliseconds(), r.function, r.name, r.value), q)
	}
	var response sharesResponse
	err := c.Get(ctx, "/aggregate", &response, "metric", string(q.Kind), "agg", r.function, r.name, r.value,
		"from", stamp(q.From), "to", stamp(q.Until.Add(-time.Microsecond)))
	got := shareResult{byHost: map[string]float64{}, warnings: response.Warnings}
	for _, g := range append(response.Groups, response) {
		if value, has := g.Aggregations[r.function]; has {
			got.byHost[g.Tags.Host] = value
		}
	}
	return got, err
}

type sharesResponse struct {
	Tags         struct{ Host string }
	Aggregations map[string]float64
	Groups       []sharesResponse
	Warnings     []string
}

// askPromQL evaluates an expression in the last millisecond of a query's range.
func askPromQL(ctx context.Context, c *node.Client, expression string, q oracle.Query) (shareResult, error) {
	var response struct {
		Data     struct{ Result []node.PromSeries }
		Warnings []string
	}
	err := c.Get(ctx, "/api/v1/query", &response, "query", expression, "time", stamp(q.Until.Add(-time.Millisecond)))
	got := shareResult{byHost: map[string]float64{}, warnings: response.Warnings}
	for _, series := range response.Data.Result {
		got.byHost[series.Metric["host"]], _ = series.Number()
	}
	return got, err
}

// quotientIn returns the query in an error share_of_counter of either API, and otherwise "".
func quotientIn(err error) string {
	failure, ok := errors.AsType[*node.StatusError](err)
	if !ok || !mentions(err, "share_of_counter") {
		return ""
	}
	var native struct{ Error struct{ Query string } }
	var prometheus struct{ Query string }
	_ = json.Unmarshal([]byte(failure.Body), &native) // Each fits one of the APIs.
	_ = json.Unmarshal([]byte(failure.Body), &prometheus)
	return native.Error.Query + prometheus.Query
}
