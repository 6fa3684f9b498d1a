package tsbs

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// statement is a query that both systems accept. Each run has other $hosts, and another $range that ends at $end.
type statement struct {
	name  string
	hosts int
	hours int
	sql   string
}

const (
	maxByMinute = `SELECT date_trunc('minute', time) AS minute, max(value) FROM cpu
		WHERE host IN ($hosts) AND $range GROUP BY 1 ORDER BY 1`
	maxByHour = `SELECT date_trunc('hour', time) AS hour, max(value) FROM cpu
		WHERE host IN ($hosts) AND $range GROUP BY 1 ORDER BY 1`
	highValues = "SELECT time, host, value FROM cpu WHERE value > 90 AND $range"
)

// devops follows the query types of the Time Series Benchmark Suite's use case of that name, for one metric.
var devops = []statement{
	{"single-groupby-1-1-1", 1, 1, maxByMinute},
	{"single-groupby-1-1-12", 1, 12, maxByMinute},
	{"single-groupby-1-8-1", 8, 1, maxByMinute},
	{"cpu-max-all-1", 1, 8, maxByHour},
	{"cpu-max-all-8", 8, 8, maxByHour},
	{"double-groupby-1", 0, 12, `SELECT date_trunc('hour', time) AS hour, host, avg(value) FROM cpu
		WHERE $range GROUP BY 1, 2 ORDER BY 1, 2`},
	{"high-cpu-1", 1, 12, highValues + " AND host IN ($hosts)"},
	{"high-cpu-all", 0, 12, highValues},
	{"lastpoint", 0, 0, `SELECT h.host, c.time, c.value FROM hosts h,
		LATERAL (SELECT time, value FROM cpu WHERE host = h.host ORDER BY time DESC LIMIT 1) c`},
	{"groupby-orderby-limit", 0, 1, `SELECT date_trunc('minute', time) AS minute, max(value) FROM cpu
		WHERE time < $end GROUP BY 1 ORDER BY 1 DESC LIMIT 5`},
}

// large aggregates all rows. The first is also compared with byRegion.
var large = []statement{
	{name: "by-region", sql: "SELECT region, avg(value), max(value) FROM cpu GROUP BY 1"},
	{name: "by-host-and-day", sql: "SELECT host, date_trunc('day', time), avg(value) FROM cpu GROUP BY 1, 2"},
	{name: "sum-of-squares", sql: "SELECT region, sum(value * value) FROM cpu GROUP BY 1"},
}

const byRegion = "/aggregate?metric=cpu&agg=avg,max&group_by=region"

var others = []statement{
	{name: "constant", sql: "SELECT 1"},
	{name: "newest-10", sql: "SELECT time, host, value FROM cpu ORDER BY time DESC, host LIMIT 10"},
}

func (s statement) text(r *rand.Rand) string {
	var names []string
	for _, host := range r.Perm(hosts)[:s.hosts] {
		names = append(names, fmt.Sprintf("'host_%d'", host))
	}
	length := time.Duration(s.hours) * time.Hour
	to := end.Add(-time.Duration(r.Int64N(int64(span - length))))
	literal := func(at time.Time) string { return "'" + at.Format(time.RFC3339) + "'" }
	return strings.NewReplacer("$hosts", strings.Join(names, ", "), "$end", literal(to),
		"$range", "time >= "+literal(to.Add(-length))+" AND time < "+literal(to)).Replace(s.sql)
}
