package model

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// restrictedHosts each have a token that may read only their series.
var restrictedHosts = hosts[:2]

func tokenOf(host string) string { return "token-that-reads-only-host-" + host }

// panel is a PromQL query that a run repeats, while its end moves.
type panel struct {
	kind     oracle.Kind
	function string
	byHost   bool
	window   time.Duration
	step     time.Duration // 0 for an instant query
	end      time.Duration // after the last midnight
}

// drawPanels returns a chart and an instant query of a long range for some metrics.
func drawPanels(random *rand.Rand) (panels []panel) {
	for _, kind := range []oracle.Kind{oracle.Gauge, oracle.Counter, oracle.Events} {
		functions := []string{"sum_over_time", "avg_over_time", "count_over_time", "min_over_time", "max_over_time"}
		if kind == oracle.Counter {
			functions = []string{"increase", "rate"}
		}
		for _, step := range []time.Duration{2 * time.Hour << random.IntN(2), 0} {
			p := panel{kind: kind, function: functions[random.IntN(len(functions))], step: step}
			p.byHost = random.IntN(2) == 0
			p.window = time.Duration(5+random.IntN(historyDays)) * day
			if step > 0 {
				p.window = 6*time.Hour<<random.IntN(3) + 15*time.Second*time.Duration(random.IntN(2))
			}
			panels = append(panels, p)
		}
	}
	return panels
}

// move mostly advances the panel a little, as a refresh does. Sometimes it jumps back.
func (p *panel) move(random *rand.Rand) {
	unit := max(p.step, 5*time.Minute)
	p.end += unit * time.Duration(random.IntN(2))
	if p.end > day || random.IntN(30) == 0 {
		p.end = -time.Duration(random.Int64N(int64(2 * day))).Truncate(unit)
	}
}

func (p *panel) String() string {
	by := ""
	if p.byHost {
		by = "host"
	}
	return fmt.Sprintf("sum by (%s) (%s(%s[%.0fs]))", by, p.function, p.kind, p.window.Seconds())
}

// request compares the panel with the model, as the token of a host sees it, or for "" the admin's.
func (p *panel) request(w *world, host string) request {
	end := w.daysAgo(0).Add(p.end)
	path, parameters := "/api/v1/query?", url.Values{"time": {stamp(end)}}
	want := p.expected(w.samples, host, end)
	if p.step > 0 {
		start := end.Add(-historyDays * day)
		path = "/api/v1/query_range?"
		parameters = url.Values{"start": {stamp(start)}, "end": {stamp(end)}, "step": {fmt.Sprint(p.step.Seconds())}}
		for at := start; at.Before(end); at = at.Add(p.step) {
			maps.Copy(want, p.expected(w.samples, host, at))
		}
	}
	parameters.Set("query", p.String())
	token := node.Token
	if host != "" {
		token = tokenOf(host)
	}
	return func(ctx context.Context, c *node.Client) error {
		body, err := send(ctx, c, http.MethodGet, path+parameters.Encode(), "", "Authorization", "Bearer "+token)
		if err == nil {
			err = comparePanel(body, want)
		}
		if err != nil {
			return fmt.Errorf("the panel %v with %s: %w", parameters, token, err)
		}
		return nil
	}
}

// expected returns the values of the panel at one time.
func (p *panel) expected(m oracle.Model, host string, at time.Time) oracle.Result {
	until := at.Add(time.Millisecond) // A range has the whole millisecond of its end, and none of its start.
	q := oracle.Query{Host: host, From: until.Add(-p.window), Until: until}
	series := map[string][]oracle.Sample{}
	for _, s := range m[p.kind] {
		if selects(q, s) {
			series[s.Host] = append(series[s.Host], s)
		}
	}
	result := oracle.Result{}
	for host, samples := range series {
		if !p.byHost {
			host = ""
		}
		if len(samples) > 1 || p.kind != oracle.Counter {
			result[oracle.Cell{Host: host, Start: at.Unix()}] += p.value(samples, at)
		}
	}
	return result
}

func (p *panel) value(samples []oracle.Sample, at time.Time) float64 {
	sum, least, most := 0.0, math.Inf(1), math.Inf(-1)
	for _, s := range samples {
		sum, least, most = sum+s.Value, min(least, s.Value), max(most, s.Value)
	}
	count, increase := float64(len(samples)), extrapolatedIncrease(samples, at.Add(-p.window), at)
	return map[string]float64{
		"sum_over_time": sum, "avg_over_time": sum / count, "count_over_time": count,
		"min_over_time": least, "max_over_time": most, "increase": increase, "rate": increase / p.window.Seconds(),
	}[p.function]
}

// extrapolatedIncrease is Prometheus' increase, which needs two samples.
func extrapolatedIncrease(samples []oracle.Sample, from, to time.Time) float64 {
	first, last := samples[0], samples[len(samples)-1]
	increase := last.Value - first.Value
	for i, s := range samples[1:] {
		if s.Value < samples[i].Value {
			increase += samples[i].Value
		}
	}
	sampled := last.At.Sub(first.At).Seconds()
	interval := sampled / float64(len(samples)-1)
	extension := func(gap time.Duration) float64 {
		if gap.Seconds() >= 1.1*interval {
			return interval / 2
		}
		return gap.Seconds()
	}
	before := extension(first.At.Sub(from))
	if increase > 0 {
		before = min(before, sampled*first.Value/increase) // A counter was never negative.
	}
	return increase * (before + sampled + extension(to.Sub(last.At))) / sampled
}

func comparePanel(body string, want oracle.Result) error {
	var response struct {
		Data struct{ Result []node.PromSeries }
	}
	if err := json.Unmarshal([]byte(body), &response); err != nil {
		return err
	}
	missing := maps.Clone(want)
	for _, series := range response.Data.Result {
		if series.Values == nil {
			series.Values = [][2]any{series.Value}
		}
		for _, point := range series.Values {
			seconds, _ := point[0].(float64)
			cell := oracle.Cell{Host: series.Metric["host"], Start: int64(seconds)}
			got, err := strconv.ParseFloat(fmt.Sprint(point[1]), 64)
			value, isWanted := missing[cell]
			if !isWanted {
				return fmt.Errorf("%v is %v, but has no samples", cell, point[1])
			}
			if isNear := math.Abs(got-value) <= 1e-12*math.Abs(value); err != nil || !isNear {
				return fmt.Errorf("%v is %v, want %v", cell, point[1], value)
			}
			delete(missing, cell)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%v are missing", slices.Collect(maps.Keys(missing)))
	}
	return nil
}
