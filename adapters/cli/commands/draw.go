package commands

import (
	"context"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

const (
	// pointsMin is the minimum number of windows in a chart, if its range allows that.
	pointsMin = 40
	// sparkColumns is the width of the sparklines in a table.
	sparkColumns = 30
	// fewValuesMax is the most values of a line that are printed instead of drawn: the months that a year touches.
	fewValuesMax = 13
	// fewRowsMax is the most such values of all lines together.
	fewRowsMax = 40
)

// widths are the windows that charts use.
var widths = []struct {
	text  string
	width time.Duration
}{
	{"30d", 30 * 24 * time.Hour},
	{"1w", 7 * 24 * time.Hour},
	{"1d", 24 * time.Hour},
	{"6h", 6 * time.Hour},
	{"1h", time.Hour},
	{"15m", 15 * time.Minute},
	{"5m", 5 * time.Minute},
	{"1m", time.Minute},
	{"15s", 15 * time.Second},
	{"5s", 5 * time.Second},
	{"1s", time.Second},
}

// windowFor returns the widest window that divides a span into at least pointsMin parts.
func windowFor(span time.Duration) string {
	for _, w := range widths {
		if span/w.width >= pointsMin {
			return w.text
		}
	}
	return widths[len(widths)-1].text
}

// hasFewValues reports whether the lines have values, but so few that rows tell more than a chart.
func hasFewValues(lines []show.Line) bool {
	rows := 0
	for _, line := range lines {
		values := len(slices.DeleteFunc(slices.Clone(line.Values), math.IsNaN))
		if values > fewValuesMax {
			return false
		}
		rows += values
	}
	return rows > 0 && rows <= fewRowsMax
}

// drawQuery prints each group's aggregations over the whole range, and a chart of the first aggregation over time.
// A few windows get rows instead of the chart.
func (s *session) drawQuery(ctx context.Context, query url.Values) error {
	whole := maps.Clone(query)
	whole.Del("window")
	total, err := fetchJSON[aggregateResponse](ctx, s, client.Request{Path: "/aggregate", Query: whole})
	if err != nil {
		return s.withNearest(ctx, query.Get("metric"), err)
	}
	s.explain(ctx, query, total)
	keys, names := groupKeys(query), aggregations(query)
	t := windowTable(total, keys, names)
	if !query.Has("window") {
		span, known, err := s.span(ctx)
		if err != nil {
			return err
		}
		if !known {
			return t.Text(s.stdout)
		}
		query = maps.Clone(query)
		query.Set("window", windowFor(span))
	}
	lines, from, to, err := s.lines(ctx, query, total, names[0])
	if err != nil {
		return err
	}
	switch {
	case hasFewValues(lines):
		if err := s.printWindows(ctx, query); err != nil {
			return err
		}
	case len(lines) > show.LinesMax:
		t.Columns = append(t.Columns, names[0]+"_over_time")
		for i := range t.Rows {
			t.Rows[i] = append(t.Rows[i], show.Spark(lines[i].Values, sparkColumns))
		}
	case len(lines) > 0:
		if chart := show.Chart(lines, from, to, s.zone, cli.Columns(s.stdout)); chart != "" {
			if err := s.outf("%s\n", chart); err != nil {
				return err
			}
		}
	}
	return t.Text(s.stdout)
}

// printWindows prints a row for each group and window, and an empty line.
func (s *session) printWindows(ctx context.Context, query url.Values) error {
	windows, err := fetchJSON[aggregateResponse](ctx, s, client.Request{Path: "/aggregate", Query: query})
	if err != nil {
		return err
	}
	t := windowTable(windows, groupKeys(query), aggregations(query))
	t.Zone = s.zone
	if err := t.Text(s.stdout); err != nil {
		return err
	}
	return s.outf("")
}

// lines returns a line for each group of total, in order.
func (s *session) lines(
	ctx context.Context, query url.Values, total aggregateResponse, name string,
) (lines []show.Line, from, to time.Time, err error) {
	query = maps.Clone(query)
	query.Set("fill", "null")
	query.Set("agg", name)
	query.Del("top") // the groups may have changed
	trend, err := fetchJSON[aggregateResponse](ctx, s, client.Request{Path: "/aggregate", Query: query})
	if err != nil {
		return nil, from, to, err
	}
	starts := map[int64]int{} // the index of each window in the lines
	for _, g := range trend.all() {
		for _, w := range g.Windows {
			starts[w.Start.Unix()] = 0
			if w.End.After(to) {
				to = w.End
			}
		}
	}
	for i, start := range sortedKeys(starts) {
		starts[start] = i
		if i == 0 {
			from = time.Unix(start, 0)
		}
	}
	trends := map[string][]float64{}
	for _, g := range trend.all() {
		values := slices.Repeat([]float64{math.NaN()}, len(starts))
		for _, w := range g.Windows {
			if v := w.Aggregations[name]; v != nil {
				values[starts[w.Start.Unix()]] = *v
			}
		}
		trends[g.name()] = values
	}
	for _, g := range total.all() {
		line := show.Line{Name: g.name(), Values: trends[g.name()]}
		if line.Name == "" {
			line.Name = name + " of " + query.Get("metric")
		}
		lines = append(lines, line)
	}
	return lines, from, to, nil
}

// name returns the values of the group's tags.
func (g groupResponse) name() string {
	values := make([]string, 0, len(g.Tags))
	for _, key := range sortedKeys(g.Tags) {
		values = append(values, g.Tags[key])
	}
	return strings.Join(values, ", ")
}

// span returns the length of the requested time range, if it is known.
func (s *session) span(ctx context.Context) (span time.Duration, known bool, err error) {
	if since, err := aggregate.ParseWindow(strings.TrimPrefix(s.flags.since, "-")); err == nil {
		return time.Duration(since.Width()) * time.Microsecond, true, nil
	}
	if !s.isSet("from") {
		return 0, false, nil
	}
	from, err := s.parseTime(ctx, "from", s.flags.from)
	if err != nil {
		return 0, true, err
	}
	if s.isSet("to") {
		to, err := s.parseTime(ctx, "to", s.flags.to)
		return to.Time().Sub(from.Time()), true, err
	}
	now, err := s.Now(ctx)
	return now.Sub(from.Time()), true, err
}
