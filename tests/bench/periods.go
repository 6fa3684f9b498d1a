package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// chartLines is the number of lines that the console's form requests.
const chartLines = 20

// periodQuery is a request about last month's calls, with the sum of the values of its result.
type periodQuery struct {
	name, path string
	parameters []string
	want       float64
}

// measurePeriods compares a quota's rule and its running total with the same month by /aggregate.
func measurePeriods(ctx context.Context, o options, folder string, out io.Writer) error {
	now := time.Now().UTC()
	start := time.Date(now.Year(), now.Month()-1, 1, 0, 0, 0, 0, time.UTC)
	if start.Month() == time.February { // which is shorter than the calls
		start = start.AddDate(0, -1, 0)
	}
	for _, count := range o.sizes {
		c := calls{count: count, start: start}
		if err := c.measurePeriod(ctx, o, filepath.Join(folder, fmt.Sprint("periods", count)), out); err != nil {
			return fmt.Errorf("%d events: %w", count, err)
		}
	}
	return nil
}

func (c calls) measurePeriod(ctx context.Context, o options, folder string, out io.Writer) (err error) {
	s, err := startNode(ctx, o, folder)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	if err := c.load(ctx, s); err != nil {
		return err
	}
	client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
	defer client.Close()
	queries := c.periodQueries()
	times := make([][]time.Duration, len(queries))
	for range o.rounds {
		for i, q := range queries {
			used, err := shareQuery{want: q.want}.round(ctx, shareRunner{
				cpu: s.cpu, run: func(ctx context.Context, _ shareQuery) (float64, error) { return q.run(ctx, client) },
			})
			if err != nil {
				return fmt.Errorf("%s: %w", q.name, err)
			}
			times[i] = append(times[i], used)
		}
	}
	median := func(i int) float64 { return slices.Sorted(slices.Values(times[i]))[o.rounds/2].Seconds() }
	for i, q := range queries {
		_, errPrint := fmt.Fprintf(out,
			"%9d events  %-18s %7.1f CPU-ms, %.2f of /aggregate, %.2f %% of a core each minute\n",
			c.count, q.name, 1000*median(i), median(i)/median(0), 100*median(i)/time.Minute.Seconds())
		err = errors.Join(err, errPrint)
	}
	return err
}

// periodQueries returns the console's requests. The rule's quota is exceeded by the customers of the chart.
func (c calls) periodQueries() []periodQuery {
	totals := make([]float64, shareCustomers)
	for i := range c.count {
		one := c.at(i)
		totals[one.customer] += float64(one.latency)
	}
	slices.Sort(totals)
	var all, top float64
	for i, total := range totals {
		all += total
		if i >= shareCustomers-chartLines {
			top += total
		}
	}
	const call = `aggregate(calls[32d], "sum", "group_by=customer", "period=1mo"`
	rule := fmt.Sprintf(`%s, "grace=3m") > %.0f`, call, totals[shareCustomers-chartLines-1])
	last := c.end().Add(-time.Millisecond).Format(time.RFC3339Nano)
	month := []string{"metric", "calls", "group_by", "customer", "from", c.start.Format(time.DateOnly), "to", last}
	chart := []string{"agg", "sum,count", "top", strconv.Itoa(chartLines), "window", "2h", "fill", "null"}
	first := c.start.Add(2*time.Hour - time.Millisecond).Format(time.RFC3339Nano)
	return []periodQuery{
		{"/aggregate", "/aggregate", slices.Concat(month, []string{"agg", "sum"}), all},
		{"rule", "/api/v1/query", []string{"query", rule, "time", last}, top},
		{"chart", "/aggregate", slices.Concat(month, chart), top},
		{"PromQL, 360 steps", "/api/v1/query_range", []string{
			"query", "sum(" + call + "))", "start", first, "end", last, "step", "2h",
		}, all},
	}
}

// run returns the total of the sums of /aggregate, or of the last values of PromQL.
func (q periodQuery) run(ctx context.Context, client *node.Client) (total float64, err error) {
	var response struct {
		Groups []aggregateTree
		Data   struct {
			Result []struct {
				Value  [2]json.Number
				Values [][2]json.Number
			}
		}
	}
	err = client.Get(ctx, q.path, &response, q.parameters...)
	for _, group := range response.Groups {
		for _, part := range append(group.Windows, group) {
			total += part.Aggregations["sum"]
		}
	}
	for _, series := range response.Data.Result {
		if len(series.Values) > 0 {
			series.Value = series.Values[len(series.Values)-1]
		}
		value, _ := series.Value[1].Float64() // 0 fails the check
		total += value
	}
	return total, err
}
