package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// eventQuery runs a query over events, and checks its result.
type eventQuery struct {
	name        string
	run         func(context.Context) error
	repetitions int
}

// byCustomer is a result. Without grouping its only key is empty.
type byCustomer map[string]float64

func (e *events) queries() []eventQuery {
	total, bill, medians := byCustomer{}, byCustomer{}, byCustomer{}
	values := map[string][]int{}
	for i := range e.count {
		_, value, customer, _ := e.event(i)
		total[""] += float64(value)
		bill[customer] += float64(value)
		values[customer] = append(values[customer], value)
	}
	var best string
	for _, customer := range slices.Sorted(maps.Keys(values)) {
		medians[customer] = float64(slices.Sorted(slices.Values(values[customer]))[(len(values[customer])-1)/2])
		if bill[customer] > bill[best] {
			best = customer
		}
	}
	return []eventQuery{
		{"describe", e.sql("DESCRIBE calls", 4, nil), 21},
		{"limit", e.sql("SELECT * FROM calls LIMIT 10", 10, nil), 21},
		{"total", e.aggregate(total, "sum"), 0},
		{"bill", e.aggregate(bill, "sum", "group_by", "customer"), 0},
		{"top", e.aggregate(byCustomer{best: bill[best]}, "sum", "group_by", "customer", "top", "1"), 0},
		{"medians", e.aggregate(medians, "p50", "group_by", "customer"), 0},
		{"sql-bill", e.sql("SELECT customer, sum(value) AS sum FROM calls GROUP BY ALL", len(bill), bill), 0},
		{"sql-scan", e.sql("SELECT sum(value) AS sum FROM calls WHERE length(request_id) > value / 99", 1, total), 0},
		{"promql-bill", e.promQL("sum by (customer) (sum_over_time(calls[31d]))", bill), 0},
		{"promql-last", e.promQL("sum(last_over_time(calls[31d]))", total), 0},
		{"export", e.export, 0},
	}
}

func (want byCustomer) check(got byCustomer, err error) error {
	if err == nil && !maps.Equal(got, want) {
		return fmt.Errorf("the result is %.200s, want %.200s", fmt.Sprint(got), fmt.Sprint(want))
	}
	return err
}

func (e *events) aggregate(want byCustomer, name string, more ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		type group struct {
			Tags         struct{ Customer string }
			Aggregations map[string]float64
			Groups       []group
		}
		var response group
		err := e.api.Get(ctx, "/aggregate", &response, append([]string{"metric", "calls", "agg", name}, more...)...)
		got := byCustomer{}
		for _, g := range append(response.Groups, response) {
			if value, has := g.Aggregations[name]; has {
				got[g.Tags.Customer] = value
			}
		}
		return want.check(got, err)
	}
}

func (e *events) sql(text string, count int, want byCustomer) func(context.Context) error {
	return func(ctx context.Context) error {
		response, err := e.api.Do(ctx, "POST", "/sql", text, "Content-Type", "application/sql")
		var rows []struct {
			Customer string
			Sum      *float64
		}
		if err == nil && (json.Unmarshal([]byte(response.Body), &rows) != nil || len(rows) != count) {
			return fmt.Errorf("the response is %.300s, want %d rows", response.Body, count)
		}
		got := byCustomer{}
		for _, row := range rows {
			if row.Sum != nil {
				got[row.Customer] = *row.Sum
			}
		}
		return want.check(got, err)
	}
}

func (e *events) promQL(text string, want byCustomer) func(context.Context) error {
	return func(ctx context.Context) error {
		var response struct {
			Data struct {
				Result []struct {
					Metric struct{ Customer string }
					Value  [2]json.Number
				}
			}
		}
		at := e.start.AddDate(0, 0, eventDays).Format(time.RFC3339)
		err := e.api.Get(ctx, "/api/v1/query", &response, "query", text, "time", at)
		got := byCustomer{}
		for _, series := range response.Data.Result {
			got[series.Metric.Customer], _ = series.Value[1].Float64() // 0 fails the check
		}
		return want.check(got, err)
	}
}

// export checks that the command prints each event once.
func (e *events) export(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, e.binary, "export", "calls", "-o", "csv", "--server", e.urls[0])
	cmd.Env, cmd.Stderr = []string{"AUTH_TOKEN=" + node.Token}, os.Stderr
	out, err := cmd.StdoutPipe()
	if err = errors.Join(err, cmd.Start()); err != nil {
		return err
	}
	seen := make([]bool, e.count)
	lines := bufio.NewScanner(out)
	for lines.Scan(); lines.Scan(); {
		stamp, rest, _ := strings.Cut(lines.Text(), ",")
		got, _ := time.Parse(time.RFC3339Nano, stamp)
		i, _ := strconv.Atoi(rest[strings.LastIndexByte(rest, '-')+1:])
		at, value, customer, id := e.event(i)
		if i >= e.count || seen[i] || !got.Equal(at) || rest != strconv.Itoa(value)+","+customer+","+id {
			err = fmt.Errorf("the line %q is wrong or repeated", lines.Text())
			continue
		}
		seen[i] = true
	}
	if i := slices.Index(seen, false); i >= 0 {
		err = errors.Join(err, fmt.Errorf("event %d is missing", i))
	}
	return errors.Join(err, lines.Err(), cmd.Wait())
}
