package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/analysis"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// chartLines is the number of lines that the console's form requests.
	chartLines = 20
	// callDays is the time that analysis.Calls covers.
	callDays = 30
)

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
		data := analysis.Calls(count, start.AddDate(0, 0, callDays+1)) // They end a day before that date.
		if err := measurePeriod(ctx, o, data, filepath.Join(folder, fmt.Sprint("periods", count)), out); err != nil {
			return fmt.Errorf("%s: %w", data.Name, err)
		}
	}
	return nil
}

func measurePeriod(ctx context.Context, o options, data analysis.Dataset, folder string, out io.Writer) (err error) {
	s, err := startNode(ctx, o, folder)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	if _, err := (&analysisTrial{data: data}).loadInto(ctx, s, ""); err != nil {
		return err
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
	defer client.Close()
	queries := periodQueries(data)
	times := make([][]time.Duration, len(queries))
	for range o.rounds {
		for i, q := range queries {
			before := s.cpu()
			got, err := q.run(ctx, client)
			if err != nil || got != q.want {
				return errors.Join(err, fmt.Errorf("%s: the values add up to %v, want %v", q.name, got, q.want))
			}
			times[i] = append(times[i], s.cpu()-before)
		}
	}
	median := func(i int) float64 { return slices.Sorted(slices.Values(times[i]))[o.rounds/2].Seconds() }
	for i, q := range queries {
		_, errPrint := fmt.Fprintf(out, "%s  %-18s %7.1f CPU-ms, %.2f of /aggregate, %.2f %% of a core each minute\n",
			data.Name, q.name, 1000*median(i), median(i)/median(0), 100*median(i)/time.Minute.Seconds())
		err = errors.Join(err, errPrint)
	}
	return err
}

// totalsOfCustomers returns the sum of each customer's calls, in ascending order.
func totalsOfCustomers(data analysis.Dataset) []float64 {
	totals := map[string]float64{}
	var line []byte
	for i := range data.Samples {
		line = data.AppendLine(line[:0], i)
		customer, rest, _ := strings.Cut(string(line), ",endpoint=")
		_, rest, _ = strings.Cut(rest, " value=")
		text, _, _ := strings.Cut(rest, " ")
		value, _ := strconv.ParseFloat(text, 64) // 0 fails the check
		totals[customer] += value
	}
	return slices.Sorted(maps.Values(totals))
}

// periodQueries returns the console's requests. The rule's quota is exceeded by the customers of the chart.
func periodQueries(data analysis.Dataset) []periodQuery {
	totals := totalsOfCustomers(data)
	var all, top float64
	for i, total := range totals {
		all += total
		if i >= len(totals)-chartLines {
			top += total
		}
	}
	start := data.End.AddDate(0, 0, -callDays)
	const call = `aggregate(calls[32d], "sum", "group_by=customer", "period=1mo"`
	rule := fmt.Sprintf(`%s, "grace=3m") > %.0f`, call, totals[max(0, len(totals)-chartLines-1)])
	last := data.End.Add(-time.Millisecond).Format(time.RFC3339Nano)
	month := []string{"metric", "calls", "group_by", "customer", "from", start.Format(time.DateOnly), "to", last}
	chart := []string{"agg", "sum,count", "top", strconv.Itoa(chartLines), "window", "2h", "fill", "null"}
	first := start.Add(2*time.Hour - time.Millisecond).Format(time.RFC3339Nano)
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
	type group struct {
		Aggregations map[string]float64
		Windows      []group
	}
	var response struct {
		Groups []group
		Data   struct {
			Result []struct {
				Value  [2]json.Number
				Values [][2]json.Number
			}
		}
	}
	err = client.Get(ctx, q.path, &response, q.parameters...)
	for _, g := range response.Groups {
		for _, part := range append(g.Windows, g) {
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
