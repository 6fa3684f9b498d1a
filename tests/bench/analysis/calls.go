package analysis

import (
	"fmt"
	"strconv"
	"time"
)

var (
	callerTag   = tag{index: 0, key: "customer", prefix: "c", numbersLimit: 1000}
	endpointTag = tag{index: 1, key: "endpoint", prefix: "e", numbersLimit: 5}
)

const statusIndex = 2

// callsTable has the formulas of callAt. It takes the start and the step in microseconds, and the number of calls.
const callsTable = `CREATE TABLE calls AS
	SELECT make_timestamp(%d + i * %d) AS time, 'c' || (u %% 1000 * (v %% 1000) // 1000) AS customer,
		'e' || (u // 1000 %% 5) AS endpoint, if(v // 1000 %% 50 = 0, '500', '200') AS status,
		(w %% 997)::DOUBLE AS value
	FROM (SELECT i, i * 2654435761 %% 4294967296 // 256 AS u, i * 2246822519 %% 4294967296 // 256 AS v,
		i * 3266489917 %% 4294967296 // 256 AS w FROM range(%d) r(i))`

// callAt returns a request, whose value is its latency.
func callAt(i int, micros int64) event {
	const customers, endpoints = 1000, 5
	hash := func(factor int) int { return i * factor % (1 << 32) >> 8 }
	u, v := hash(2654435761), hash(2246822519)
	customer := u % customers * (v % customers) / customers // a few are large
	one := event{micros: micros, tags: [3]int{customer, u / customers % endpoints, 200}, units: hash(3266489917) % 997}
	if v/customers%50 == 0 {
		one.tags[statusIndex] = 500
	}
	return one
}

// Calls returns a month of requests in 10,000 series.
func Calls(count int, today time.Time) Dataset {
	const month = 30 * day
	end := today.Add(-day)
	start, step := end.Add(-month).UnixMicro(), month.Microseconds()/int64(count)
	e := &events{period: period{end.Add(-month), end}, metric: "calls", count: count, unitsPer: 1}
	e.at = func(i int) event { return callAt(i, start+int64(i)*step) }
	return Dataset{
		Name: fmt.Sprint(count, " requests"), Samples: count, End: end, Queries: e.callQueries(),
		CreateTable: fmt.Sprintf(callsTable, start, step, count),
		AppendLine: func(lines []byte, i int) []byte {
			one := e.at(i)
			lines = strconv.AppendInt(append(lines, "calls,customer=c"...), int64(one.tags[callerTag.index]), 10)
			lines = strconv.AppendInt(append(lines, ",endpoint=e"...), int64(one.tags[endpointTag.index]), 10)
			lines = strconv.AppendInt(append(lines, ",status="...), int64(one.tags[statusIndex]), 10)
			lines = strconv.AppendInt(append(lines, " value="...), int64(one.units), 10)
			return append(strconv.AppendInt(append(lines, ' '), one.micros/1000, 10), '\n')
		},
	}
}

func (e *events) callQueries() []Query {
	const total = "sum by (endpoint) (count_over_time($series[$range]))"
	oneIf := func(passes bool) int {
		if passes {
			return 1
		}
		return 0
	}
	daily := distinct(callerTag)
	daily.name, daily.zone = "distinct-daily", time.UTC
	return e.queries(eventQuery{
		name: "count", aggregate: []string{"agg", "count"}, sql: "count(*)", metricsQL: total,
		by: &endpointTag, reduce: countOf,
	}, eventQuery{
		name: "share-by-tag", aggregate: []string{"agg", "share", "where", "status=~5.."},
		sql:       "count(*) FILTER (status LIKE '5__') / count(*)",
		metricsQL: `sum by (endpoint) (count_over_time($series{status=~"5.."}[$range])) / ` + total,
		by:        &endpointTag, reduce: meanOf,
		counted: func(one event) int { return oneIf(one.tags[statusIndex] >= 500) },
	}, eventQuery{
		name: "share-by-value", aggregate: []string{"agg", "share", "where", "value>500"},
		sql:       "count(*) FILTER (value > 500) / count(*)",
		metricsQL: "sum by (endpoint) (count_gt_over_time($series[$range], 500)) / " + total,
		by:        &endpointTag, reduce: meanOf,
		counted: func(one event) int { return oneIf(one.units > 500) },
	}, distinct(callerTag), daily, e.topTen(callerTag), e.p95(endpointTag))
}
