package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"time"

	_ "github.com/duckdb/duckdb-go/v2" // the peer of the shape shares

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// shareQuery is one question about calls in three languages.
type shareQuery struct {
	name, agg string
	more      []string // further parameters of /aggregate
	sql       string   // with the column v
	metricsQL string
	isDaily   bool
	want      float64 // the sum of its values
}

func (c calls) queries() []shareQuery {
	var failed, slow, all [shareEndpoints]float64
	var active [shareDays][shareCustomers]bool
	var ever [shareCustomers]bool
	var errorRates, slowShares, customers, customerDays float64
	for i := range c.count {
		one := c.at(i)
		all[one.endpoint]++
		if one.status == 500 {
			failed[one.endpoint]++
		}
		if one.latency > 500 {
			slow[one.endpoint]++
		}
		if today := &active[(one.micros-c.start.UnixMicro())/(24*time.Hour).Microseconds()][one.customer]; !*today {
			*today = true
			customerDays++
		}
		if !ever[one.customer] {
			ever[one.customer] = true
			customers++
		}
	}
	for i := range all {
		errorRates += failed[i] / all[i]
		slowShares += slow[i] / all[i]
	}
	const total = "sum by (endpoint) (count_over_time(calls[30d]))"
	return []shareQuery{{
		name: "count", agg: "count", more: []string{"group_by", "endpoint"}, want: float64(c.count),
		sql: "SELECT count(*) AS v FROM calls GROUP BY endpoint", metricsQL: total,
	}, {
		name: "share by tag", agg: "share", want: errorRates,
		more:      []string{"group_by", "endpoint", "where", "status=~5.."},
		sql:       "SELECT count(*) FILTER (status LIKE '5__') / count(*) AS v FROM calls GROUP BY endpoint",
		metricsQL: `sum by (endpoint) (count_over_time(calls{status=~"5.."}[30d])) / ` + total,
	}, {
		name: "share by value", agg: "share", want: slowShares,
		more:      []string{"group_by", "endpoint", "where", "value>500"},
		sql:       "SELECT count(*) FILTER (value > 500) / count(*) AS v FROM calls GROUP BY endpoint",
		metricsQL: "sum by (endpoint) (count_gt_over_time(calls[30d], 500)) / " + total,
	}, {
		name: "distinct", agg: "count_distinct", more: []string{"of", "customer"}, want: customers,
		sql:       "SELECT count(DISTINCT customer) AS v FROM calls",
		metricsQL: "count(count by (customer) (count_over_time(calls[30d])))",
	}, {
		name: "distinct daily", agg: "count_distinct", more: []string{"of", "customer", "window", "1d"},
		isDaily: true, want: customerDays,
		sql:       "SELECT count(DISTINCT customer) AS v FROM calls GROUP BY time::DATE",
		metricsQL: "count(count by (customer) (count_over_time(calls[1d])))",
	}}
}

func (c calls) runnerOf(s *system) shareRunner {
	run := func(ctx context.Context, q shareQuery) (float64, error) {
		client := node.NewClient(s.urls[0], 1).WithTimeout(settleDurationMax)
		defer client.Close()
		if s.peer {
			return c.askPeer(ctx, client, q)
		}
		var response aggregateTree
		err := client.Get(ctx, "/aggregate", &response, append([]string{
			"metric", "calls", "agg", q.agg, "from", c.start.Format(time.DateOnly),
			"to", c.end().AddDate(0, 0, -1).Format(time.DateOnly),
		}, q.more...)...)
		return response.sum(), err
	}
	return shareRunner{name: s.name, run: run, cpu: s.cpu, memory: s.anonymous}
}

// aggregateTree is a response of /aggregate, or one of its groups or windows.
type aggregateTree struct {
	Aggregations    map[string]float64
	Groups, Windows []aggregateTree
}

func (a aggregateTree) sum() (sum float64) {
	for _, value := range a.Aggregations {
		sum += value
	}
	for _, part := range append(a.Groups, a.Windows...) {
		sum += part.sum()
	}
	return sum
}

func (c calls) askPeer(ctx context.Context, client *node.Client, q shareQuery) (sum float64, err error) {
	first := c.end()
	if q.isDaily {
		first = c.start.AddDate(0, 0, 1)
	}
	stamp := func(end time.Time) string { return strconv.FormatInt(end.Unix()-1, 10) + ".999" }
	var response struct {
		Data struct {
			Result []struct{ Values [][2]json.Number }
		}
	}
	err = client.Get(ctx, "/api/v1/query_range", &response,
		"query", q.metricsQL, "start", stamp(first), "end", stamp(c.end()), "step", "1d", "nocache", "1")
	for _, series := range response.Data.Result {
		for _, point := range series.Values {
			value, _ := point[1].Float64() // 0 fails the check
			sum += value
		}
	}
	return sum, err
}

// callsSQL takes the start and the step in microseconds, and the number of calls.
const callsSQL = `CREATE TABLE calls AS
	SELECT make_timestamp(%d + i * %d) AS time, 'c' || (u %% 1000 * (v %% 1000) // 1000) AS customer,
		'e' || (u // 1000 %% 5) AS endpoint, if(v // 1000 %% 50 = 0, '500', '200') AS status, (w %% 997)::DOUBLE AS value
	FROM (SELECT i, i * 2654435761 %% 4294967296 // 256 AS u, i * 2246822519 %% 4294967296 // 256 AS v,
		i * 3266489917 %% 4294967296 // 256 AS w FROM range(%d) r(i));
	CHECKPOINT`

// plainDuckDB stores the calls as one table in a file. DuckDB runs in this process, whose CPU time and memory count.
func (c calls) plainDuckDB(ctx context.Context, file string) (_ shareRunner, closeDB func() error, _ error) {
	db, err := sql.Open("duckdb", file)
	if err != nil {
		return shareRunner{}, nil, err
	}
	_, err = db.ExecContext(ctx, fmt.Sprintf(callsSQL, c.start.UnixMicro(), c.stepMicros(), c.count))
	if err = errors.Join(err, db.Close()); err != nil { // which frees the memory of the load
		return shareRunner{}, nil, err
	}
	debug.FreeOSMemory()
	if db, err = sql.Open("duckdb", file); err != nil {
		return shareRunner{}, nil, err
	}
	run := func(ctx context.Context, q shareQuery) (sum float64, err error) {
		err = db.QueryRowContext(ctx, "SELECT sum(v)::DOUBLE FROM ("+q.sql+")").Scan(&sum)
		return sum, err
	}
	memory := func() int64 {
		m, _ := node.MemoryOf(os.Getpid()) // 0 where that is unknown
		return m.Anon
	}
	cpu := func() time.Duration { return node.CPUOf(os.Getpid()) }
	return shareRunner{name: "DuckDB", run: run, cpu: cpu, memory: memory}, db.Close, nil
}
