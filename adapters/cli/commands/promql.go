package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// promResponse is a query response of the Prometheus HTTP API.
type promResponse struct {
	Data struct {
		Type   string          `json:"resultType"`
		Result json.RawMessage `json:"result"`
	} `json:"data"`
	Warnings []string `json:"warnings"`
	Infos    []string `json:"infos"`

	series []promSeries // of Result, whatever its type
}

// promSeries is one series of a result.
type promSeries struct {
	Labels     map[string]string `json:"metric"`
	Value      *promPoint        `json:"value"`
	Values     []promPoint       `json:"values"`
	Histogram  *promPoint        `json:"histogram"`
	Histograms []promPoint       `json:"histograms"`
}

// promPoint is a timestamp with a number, a string or a native histogram.
type promPoint struct {
	at    time.Time
	value any
}

// UnmarshalJSON implements json.Unmarshaler. A point is [seconds, "value"] or [seconds, {histogram}].
func (p *promPoint) UnmarshalJSON(text []byte) error {
	var seconds float64
	var value json.RawMessage
	if err := json.Unmarshal(text, &[]any{&seconds, &value}); err != nil {
		return err
	}
	p.at = time.UnixMilli(int64(math.Round(seconds * 1000))).UTC()
	var whole string
	if json.Unmarshal(value, &whole) != nil {
		var h struct{ Count, Sum string }
		if err := json.Unmarshal(value, &h); err != nil {
			return err
		}
		p.value = fmt.Sprintf("histogram: count %s, sum %s", h.Count, h.Sum)
		return nil
	}
	p.value = whole
	if number, err := strconv.ParseFloat(whole, 64); err == nil {
		p.value = number
	}
	return nil
}

// points returns the series' values in order of time.
func (s promSeries) points() []promPoint {
	all := append(slices.Clone(s.Values), s.Histograms...)
	for _, one := range []*promPoint{s.Value, s.Histogram} {
		if one != nil {
			all = append(all, *one)
		}
	}
	slices.SortStableFunc(all, func(a, b promPoint) int { return a.at.Compare(b.at) })
	return all
}

// decodeResult fills series from Data.Result.
func (a *promResponse) decodeResult() error {
	switch a.Data.Type {
	case "scalar", "string":
		var one promPoint
		a.series = []promSeries{{Value: &one}}
		return json.Unmarshal(a.Data.Result, &one)
	}
	return json.Unmarshal(a.Data.Result, &a.series)
}

// table has a column for each label, and a row for each value.
func (a *promResponse) table(timed bool) *show.Table {
	names := map[string]bool{}
	for _, s := range a.series {
		for name := range s.Labels {
			names[name] = true
		}
	}
	labels := sortedKeys(names) // __name__ sorts before lower-case letters
	t := &show.Table{Columns: slices.Clone(labels)}
	for i, name := range labels {
		if name == model.MetricNameLabel {
			t.Columns[i] = "metric"
		}
	}
	if timed {
		t.Columns = append(t.Columns, "time")
	}
	t.Columns = append(t.Columns, "value")
	for _, s := range a.series {
		for _, p := range s.points() {
			row := make([]any, 0, len(t.Columns))
			for _, name := range labels {
				row = append(row, s.Labels[name])
			}
			if timed {
				row = append(row, p.at)
			}
			t.Add(append(row, p.value)...)
		}
	}
	return t
}

type promQLOptions struct{ time, step string }

func (c *factory) promql() *cobra.Command {
	var o promQLOptions
	cmd := &cobra.Command{
		Use: "promql EXPRESSION", Short: "run a PromQL query",
		Long: "It runs an instant query, now or at --time. With a time range it runs a range query, and draws a " +
			"chart in a terminal.\nIf there are only a few values, it prints them as rows.",
	}
	cmd.Flags().StringVar(&o.time, "time", "", "evaluation `time` of an instant query; default: now")
	cmd.Flags().StringVar(&o.step, "step", "",
		"`duration` between the points of a range query, such as 5m; default: chosen to fit the range")
	c.addSinceFlags(cmd)
	c.addZoneFlag(cmd, "printed times and of times without an offset")
	return c.tableCommand(cmd, o.run)
}

func (o *promQLOptions) run(ctx context.Context, s *session) error {
	form, err := s.outputFormat()
	if err != nil {
		return err
	}
	query, span, err := o.promRange(ctx, s)
	if err != nil {
		return err
	}
	query.Set("query", s.args[0])
	path := "/api/v1/query"
	if span > 0 {
		path = "/api/v1/query_range"
	}
	text, err := s.Fetch(ctx, client.Request{
		Method: http.MethodPost, Path: path, Body: []byte(query.Encode()),
		ContentType: "application/x-www-form-urlencoded",
	})
	if err != nil {
		return err
	}
	if form == formatJSON {
		return s.print(text, nil)
	}
	var response promResponse
	if err := json.Unmarshal(text, &response); err != nil {
		return fmt.Errorf("read the server's response: %w", err)
	}
	if err := response.decodeResult(); err != nil {
		return fmt.Errorf("read the server's response: %w", err)
	}
	for _, remark := range append(response.Warnings, response.Infos...) {
		s.notef("%s", remark)
	}
	if len(response.series) == 0 {
		reason := s.unknownMetric(ctx, s.args[0])
		if reason == "" && span == 0 && !s.isSet("time") {
			reason = s.staleMetric(ctx, s.args[0])
		}
		s.notef("no series match%s", reason)
	}
	if span > 0 && s.flags.output == "" {
		if drawn, err := s.drawPromQL(response, query); drawn || err != nil {
			return err
		}
	}
	return s.print(text, func() *show.Table {
		t := response.table(span > 0)
		t.Zone = s.zone
		return t
	})
}

// promRange returns the time parameters of the query and the length of its range, which is 0 for an instant query.
func (o *promQLOptions) promRange(ctx context.Context, s *session) (query url.Values, span time.Duration, err error) {
	query = url.Values{}
	if _, err := s.filter(); err != nil { // resolves --since
		return nil, 0, err
	}
	begins, instant := s.isSet("from"), s.isSet("time")
	switch {
	case begins && instant:
		return nil, 0, fault.Field("--time", "is given with a range", "one of them")
	case instant:
		at, err := s.parseTime(ctx, "time", o.time)
		query.Set("time", seconds(at.Time()))
		return query, 0, err
	case !begins:
		for _, name := range []string{"to", "step"} {
			if s.isSet(name) {
				return nil, 0, fault.Field("--"+name, "is given without a start time", "also --from or --since")
			}
		}
		return query, 0, nil
	}
	from, err := s.parseTime(ctx, "from", s.flags.from)
	if err != nil {
		return nil, 0, err
	}
	var to time.Time
	if s.isSet("to") {
		last, err := s.parseTime(ctx, "to", s.flags.to)
		if err != nil {
			return nil, 0, err
		}
		to = last.Time()
	} else if to, err = s.Now(ctx); err != nil {
		return nil, 0, err
	}
	span = to.Sub(from.Time())
	if span <= 0 {
		return nil, 0, fault.Field("--to", "is not after the start time", "a later time")
	}
	step := windowFor(span)
	if s.isSet("step") {
		step = o.step
	}
	width, err := calendar.ParseWindow(step)
	if err != nil || width.Width() <= 0 {
		return nil, 0, fault.Field("--step", "is "+step, "a span such as 30s, 5m or 1d")
	}
	query.Set("start", seconds(from.Time()))
	query.Set("end", seconds(to))
	query.Set("step", strconv.FormatFloat(float64(width.Width())/1e6, 'f', -1, 64))
	return query, span, nil
}

func seconds(at time.Time) string {
	return strconv.FormatFloat(float64(at.UnixMilli())/1000, 'f', 3, 64)
}

// drawPromQL prints a chart for a few numeric series, or a table with a sparkline per series for many.
func (s *session) drawPromQL(a promResponse, query url.Values) (drawn bool, err error) {
	start, _ := strconv.ParseFloat(query.Get("start"), 64) // written by promRange
	end, _ := strconv.ParseFloat(query.Get("end"), 64)
	step, _ := strconv.ParseFloat(query.Get("step"), 64)
	lines := make([]show.Line, len(a.series))
	newest := promResponse{series: make([]promSeries, len(a.series))}
	for i, one := range a.series {
		values := slices.Repeat([]float64{math.NaN()}, int((end-start)/step)+1)
		points := one.points()
		for _, p := range points {
			number, is := p.value.(float64)
			if !is {
				return false, nil
			}
			if place := int(math.Round((float64(p.at.UnixMilli())/1000 - start) / step)); place < len(values) &&
				!math.IsInf(number, 0) {
				values[place] = number
			}
		}
		lines[i] = show.Line{Name: formatLabels(one.Labels), Values: values}
		newest.series[i] = promSeries{Labels: one.Labels, Value: &points[len(points)-1]}
	}
	if hasFewValues(lines) {
		return false, nil
	}
	if len(lines) > show.LinesMax {
		t := newest.table(false)
		t.Columns = append(t.Columns, "over_time")
		for i := range t.Rows {
			t.Rows[i] = append(t.Rows[i], show.Spark(lines[i].Values, sparkColumns))
		}
		return true, t.Text(s.stdout)
	}
	chart := ""
	if len(lines) > 0 {
		chart = show.Chart(lines, time.Unix(int64(start), 0), time.Unix(int64(end), 0), s.zone, cli.Columns(s.stdout))
	}
	if chart == "" {
		return false, nil
	}
	return true, s.outf("%s", chart)
}

// formatLabels returns labels in PromQL notation.
func formatLabels(labels map[string]string) string {
	written := model.Metric{}
	for name, value := range labels {
		written[model.LabelName(name)] = model.LabelValue(value)
	}
	return written.String()
}
