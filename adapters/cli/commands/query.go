package commands

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// watchShortest is the least time between two queries of --watch.
const watchShortest = 100 * time.Millisecond

// aggregateResponse is the answer of GET /aggregate in any of its forms.
type (
	aggregateResponse struct {
		groupResponse
		Groups []groupResponse `json:"groups"`
	}
	groupResponse struct {
		Tags         map[string]string   `json:"tags"`
		Aggregations map[string]*float64 `json:"aggregations"`
		Windows      []struct {
			Start        time.Time           `json:"start"`
			End          time.Time           `json:"end"`
			Aggregations map[string]*float64 `json:"aggregations"`
		} `json:"windows"`
	}
)

// all returns the groups, or the whole answer as the only one.
func (a aggregateResponse) all() []groupResponse {
	if a.Groups == nil {
		return []groupResponse{a.groupResponse}
	}
	return a.Groups
}

// timeOptions are the options for a range of time.
func timeOptions() []cli.Option {
	const form = "2025-11-27T10:30:00Z, 2025-11-27 10:30, 2025-11-27, 2025, -1h, or an epoch"
	return []cli.Option{
		{Name: "SINCE", Flag: true, Help: "only samples of the last `span`, such as 1h or 7d, or since a time"},
		{Name: "FROM", Flag: true, Help: "only samples from this `time` on: " + form},
		{Name: "TO", Flag: true, Help: "only samples up to this `time`"},
	}
}

// filterOptions are the options that choose series and times.
func (c connector) filterOptions() []cli.Option {
	return append(timeOptions(), cli.Option{
		Name: "TAG", Flag: true, Repeated: true, Help: "only series with this tag, `key=value`; repeated: with any of the values of a key", Complete: c.tags(),
	})
}

// filter returns the parameters of filterOptions.
func (s *session) filter() (url.Values, error) {
	query := url.Values{}
	s.pass(query, "FROM", "TO")
	if since, given := s.Flags["SINCE"]; given {
		if query.Has("from") {
			return nil, fault.Field("--since", "is given with --from", "one of them")
		}
		if span := strings.TrimPrefix(since, "-"); isSpan(span) {
			since = "-" + span
		} else if _, err := aggregate.ParseTime("--since", since, time.Time{}, false); err != nil {
			return nil, fault.Field("--since", "is "+since, "a span such as 30m, 1h or 7d, or a time such as 2025-11-27")
		}
		query.Set("from", since)
		s.Flags["FROM"] = since
	}
	for _, tag := range s.Lists["TAG"] {
		key, value, ok := strings.Cut(tag, "=")
		if !ok {
			return nil, fault.Field("--tag", "is "+tag, "key=value")
		}
		query.Add("tag."+key, value)
	}
	return query, nil
}

func isSpan(text string) bool {
	_, err := aggregate.ParseWindow(text)
	return err == nil
}

// aggregationNames are those that are completed; there are more quantiles.
var aggregationNames = append(aggregate.AggregationNames(), "p50", "p90", "p95", "p99", "p99.9")

func (c connector) query() cli.Command {
	return cli.Command{
		Name: "query", Arguments: []string{"METRIC"}, Short: "ask for averages, quantiles and others of a metric, with a chart", Complete: c.metrics(),
		Long: "In a terminal it draws a chart when there is a range of time, and windows fit to it unless --window says so.\n" +
			"With -o table each window has a row.",
		Options: shown(append([]cli.Option{
			{Name: "AGG", Flag: true, Help: "comma `list` of " + strings.Join(aggregate.AggregationNames(), ", ") + ", p50 to p99.99; default: avg,min,max,count", Complete: cli.List(cli.Values(aggregationNames...))},
			{Name: "WINDOW", Flag: true, Help: "a result for each `span`, such as 5m, 1h, 1d, 1w, 1mo or 1y"},
			{Name: "TIMEZONE", Flag: true, Help: "days, weeks, months and years, and times without an offset, are those of a `zone` such as Europe/Rome; default: UTC"},
			{Name: "BY", Flag: true, Help: "a result for each value of these `tags`, a comma list", Complete: cli.List(c.tagKeys())},
			{Name: "TOP", Flag: true, Help: "with --by: only this `number` of groups, with the greatest values"},
			{Name: "WHERE", Flag: true, Help: "only samples with such a value, a `condition` like '>90'"},
			{Name: "WATCH", Flag: true, Help: "ask again after each `span`, such as 2s, until Ctrl-C"},
		}, c.filterOptions()...)...),
		Run: c.run(runQuery),
	}
}

func runQuery(ctx context.Context, s *session) error {
	form, err := s.form()
	if err != nil {
		return err
	}
	query, err := s.filter()
	if err != nil {
		return err
	}
	query.Set("metric", s.Arguments[0])
	s.pass(query, "AGG", "WINDOW", "TIMEZONE", "TOP")
	if by, given := s.Flags["BY"]; given {
		query.Set("group_by", by)
	}
	if where, given := s.Flags["WHERE"]; given {
		query.Set("where", "value"+strings.TrimPrefix(where, "value"))
	}
	once := func() error { return s.answerQuery(ctx, query) }
	if s.Flags["OUTPUT"] == "" && form == formTable {
		once = func() error { return s.drawQuery(ctx, query) }
	}
	every, given := s.Flags["WATCH"]
	if !given {
		return once()
	}
	interval, err := time.ParseDuration(every)
	if err != nil || interval < watchShortest {
		return fault.Field("--watch", "is "+every, "a span of at least 100ms, such as 2s")
	}
	for {
		if cli.IsTerminal(s.Out) {
			const clearScreen = "\x1b[H\x1b[2J"
			if err := s.say(clearScreen + s.Arguments[0]); err != nil {
				return err
			}
		}
		if err := once(); err != nil {
			return err
		}
		if pause(ctx, interval) != nil {
			return nil //nolint:nilerr // Ctrl-C is how this ends
		}
	}
}

// answerQuery prints a row for each group and window.
func (s *session) answerQuery(ctx context.Context, query url.Values) error {
	response, err := printed(ctx, s, client.Request{Path: "/aggregate", Query: query}, func(a aggregateResponse) *show.Table {
		t := windowTable(a, groupKeys(query), aggregations(query))
		t.Zone = zoneOfTimes(query)
		return t
	})
	if err != nil {
		return s.withNearest(ctx, query.Get("metric"), err)
	}
	s.explain(ctx, query, response)
	return nil
}

// zoneOfTimes returns the time zone that the user asks for, and nil for none.
func zoneOfTimes(query url.Values) *time.Location {
	if name := query.Get("timezone"); name != "" {
		zone, _ := time.LoadLocation(name) // the server knows it
		return zone
	}
	return nil
}

func groupKeys(query url.Values) []string {
	if !query.Has("group_by") {
		return nil
	}
	return strings.Split(query.Get("group_by"), ",")
}

// aggregations returns those that a query asks for, in this order.
func aggregations(query url.Values) []string {
	if !query.Has("agg") {
		return []string{"avg", "min", "max", "count"}
	}
	return strings.Split(query.Get("agg"), ",")
}

func windowTable(a aggregateResponse, keys, names []string) *show.Table {
	t := &show.Table{Columns: append([]string{}, keys...)}
	windowed := false
	for _, g := range a.all() {
		windowed = windowed || g.Windows != nil
	}
	if windowed {
		t.Columns = append(t.Columns, "start")
	}
	t.Columns = append(t.Columns, names...)
	for _, g := range a.all() {
		if !windowed {
			t.Add(append(tagCells(g, keys), valueCells(g.Aggregations, names)...)...)
		}
		for _, w := range g.Windows {
			t.Add(append(append(tagCells(g, keys), w.Start), valueCells(w.Aggregations, names)...)...)
		}
	}
	return t
}

func tagCells(g groupResponse, keys []string) []any {
	row := make([]any, len(keys))
	for i, key := range keys {
		row[i] = g.Tags[key]
	}
	return row
}

func valueCells(values map[string]*float64, names []string) []any {
	row := make([]any, len(names))
	for i, name := range names {
		if v := values[name]; v != nil {
			row[i] = *v
		}
	}
	return row
}
