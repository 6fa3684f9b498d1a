package oracle

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Reader runs a query through one interface of a node. It returns errors.ErrUnsupported if the interface has no
// function with that definition.
type Reader func(context.Context, *node.Client, Query) (Result, error)

// bounds returns the range with an inclusive end, in the query's zone.
func (q Query) bounds(resolution time.Duration) (from, to string) {
	return q.From.In(q.Zone).Format(time.RFC3339Nano), q.Until.Add(-resolution).In(q.Zone).Format(time.RFC3339Nano)
}

// Aggregate is the Reader of GET /aggregate.
func Aggregate(ctx context.Context, c *node.Client, q Query) (Result, error) {
	from, to := q.bounds(time.Microsecond)
	params := []string{"metric", string(q.Kind), "agg", q.Function, "from", from, "to", to}
	if q.Window != "" {
		params = append(params, "window", q.Window, "timezone", q.Zone.String())
	}
	if q.takesHold() {
		params = append(params, "hold", hold.String())
	}
	if q.Function == "last" {
		params = append(params, "fill", "previous")
	}
	if q.Offset != 0 {
		params = append(params, "window_offset", q.Offset.String())
	}
	if q.Host != "" {
		params = append(params, "tag.host", q.Host)
	}
	if q.ByHost {
		params = append(params, "group_by", "host")
	}
	type part struct {
		Tags            map[string]string
		Start           time.Time
		Aggregations    node.Aggregations
		Groups, Windows []part
	}
	var response part
	err := c.Get(ctx, "/aggregate", &response, params...)
	result := Result{}
	for _, group := range append(response.Groups, response) {
		group.Start = q.From
		for _, window := range append(group.Windows, group) {
			if value := window.Aggregations[q.Function]; value != nil {
				result[q.cell(group.Tags["host"], window.Start)] = *value
			}
		}
	}
	return result, err
}

// SQL is the Reader of POST /sql, with statements that are pushed down where possible.
func SQL(ctx context.Context, c *node.Client, q Query) (Result, error) {
	return sql(ctx, c, q, "value")
}

// SQLScan is SQL with an expression that prevents pushdown.
func SQLScan(ctx context.Context, c *node.Client, q Query) (Result, error) {
	return sql(ctx, c, q, "value * 1")
}

func sql(ctx context.Context, c *node.Client, q Query, value string) (Result, error) {
	from, to := q.bounds(0)
	text, err := post(ctx, c, "/sql?format=csv", "text/plain",
		q.statement(value, fmt.Sprintf("time >= '%s' AND time < '%s'", from, to)))
	if err != nil {
		return nil, err
	}
	return q.parseCSV(text, "result")
}

// statement returns the query in SQL. where selects its range.
func (q Query) statement(value, where string) string {
	table := string(q.Kind)
	if q.Kind == Counter && q.Function == "increase" {
		table = "(SELECT time, host, if(value < prior, value, coalesce(value - prior, 0)) AS value FROM " +
			"(SELECT *, lag(value) OVER (PARTITION BY host ORDER BY time) AS prior FROM " + table + "))"
	}
	columns := fmt.Sprintf("%s(%s) AS result", strings.Replace(q.Function, "increase", "sum", 1), value)
	if q.Window != "" {
		unit := map[string]string{"1d": "day", "1w": "week", "1mo": "month"}[q.Window]
		columns += fmt.Sprintf(", date_trunc('%s', local_time(time, '%s')) AS start", unit, q.Zone)
	}
	if q.ByHost {
		columns += ", host"
	}
	if q.Host != "" {
		where += " AND host = '" + q.Host + "'"
	}
	return "SELECT " + columns + " FROM " + table + " WHERE " + where + " GROUP BY ALL"
}

// PromQL is the Reader of /api/v1/query, with one query for each window. It does not support the increase of a
// counter, which PromQL extrapolates, nor functions that PromQL applies to the running total of deltas.
func PromQL(ctx context.Context, c *node.Client, q Query) (Result, error) {
	if (q.Kind == Counter && q.Function == "increase") ||
		(q.Kind == Deltas && slices.Contains([]string{"avg", "min", "max"}, q.Function)) {
		return nil, errors.ErrUnsupported
	}
	form := map[string]string{
		"count": "sum BY (count_over_time(X))", "sum": "sum BY (sum_over_time(X))",
		"min": "min BY (min_over_time(X))", "max": "max BY (max_over_time(X))",
		"avg": "sum BY (sum_over_time(X)) / sum BY (count_over_time(X))", "increase": "sum BY (increase(X))",
	}[q.Function]
	if q.Function == "avg" && (q.ByHost || q.Host != "") {
		form = "avg_over_time(X)"
	}
	by := ""
	if q.ByHost {
		by = "by (host)"
	}
	result := Result{}
	for from := q.From; from.Before(q.Until); {
		start, end := q.window(from)
		if end.After(q.Until) {
			end = q.Until
		}
		selector := fmt.Sprintf(`%s{host=~"%s.*"}[%dms]`, q.Kind, q.Host, end.Sub(from).Milliseconds())
		expr := strings.NewReplacer("BY", by, "X", selector).Replace(form)
		all, err := c.PromQL(ctx, expr, end.Add(-time.Millisecond))
		if err != nil {
			return nil, err
		}
		for _, series := range all {
			if result[q.cell(series.Metric["host"], start)], err = series.Number(); err != nil {
				return nil, err
			}
		}
		from = end
	}
	return result, nil
}

// CLI returns the Reader of a binary's command query.
func CLI(binary string) Reader {
	return func(ctx context.Context, c *node.Client, q Query) (Result, error) {
		from, to := q.bounds(time.Microsecond)
		cmd := exec.CommandContext(ctx, binary, "query", string(q.Kind), "--server", c.URL(), "--token", node.Token,
			"-o", "csv", "--agg", q.Function, "--from", from, "--to", to, "--timezone", q.Zone.String())
		if q.Window != "" {
			cmd.Args = append(cmd.Args, "--window", q.Window)
		}
		if q.Offset != 0 {
			cmd.Args = append(cmd.Args, "--window-offset", q.Offset.String())
		}
		if q.Host != "" {
			cmd.Args = append(cmd.Args, "--tag", "host="+q.Host)
		}
		if q.ByHost {
			cmd.Args = append(cmd.Args, "--by", "host")
		}
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, stderr.String())
		}
		return q.parseCSV(string(out), q.Function)
	}
}

func (q Query) parseCSV(text, valueColumn string) (Result, error) {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return nil, err
	}
	return q.parseTable(records, valueColumn)
}

// parseTable reads a header and a row for each cell, with the optional columns host and start.
func (q Query) parseTable(records [][]string, valueColumn string) (Result, error) {
	result := Result{}
	for _, record := range records[min(1, len(records)):] {
		row := map[string]string{}
		for i, name := range records[0] {
			row[name] = record[i]
		}
		if row[valueColumn] == "" {
			continue
		}
		start, err := q.parseStart(row["start"])
		if err != nil {
			return nil, err
		}
		cell := q.cell(row["host"], start)
		if _, twice := result[cell]; twice {
			return nil, fmt.Errorf("%v has two rows", cell)
		}
		if result[cell], err = strconv.ParseFloat(row[valueColumn], 64); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// parseStart reads the start of a window, which must show its local date.
func (q Query) parseStart(text string) (time.Time, error) {
	if q.Window == "" {
		return q.From, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", time.DateOnly} {
		at, err := time.ParseInLocation(layout, text, q.Zone)
		if err == nil && strings.HasPrefix(text, at.In(q.Zone).Format(time.DateOnly)) {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time in %v", text, q.Zone)
}
