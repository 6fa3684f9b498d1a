package duck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestPushdownRequests checks the requests for partials. Package tests/cluster compares the results.
func TestPushdownRequests(t *testing.T) {
	for text, want := range map[string]string{
		"SELECT count(*), avg(value) FROM cpu":                            "[count sum sum_error] by [] every 0",
		"SELECT DISTINCT zone FROM cpu WHERE host LIKE 'a%'":              "[] by [zone host] every 0",
		"SELECT count(DISTINCT host), min(value) FROM cpu":                "[] by [host] every 0",
		"SELECT host, last(value ORDER BY time) FROM cpu GROUP BY 1":      "[last last_time] by [host] every 0",
		"SELECT hour(time), time::DATE FROM cpu GROUP BY 1, 2":            "[] by [] every 3600000000",
		"SELECT DISTINCT strftime(time, '%d.%-m. %H:%M') FROM cpu":        "[] by [] every 60000000",
		"SELECT DISTINCT local_time(time, 'Europe/Rome')::DATE FROM cpu":  "[] by [] every 3600000000 Europe/Rome",
		"SELECT DISTINCT hour(local_time(time, 'Asia/Kolkata')) FROM cpu": "[] by [] every 1800000000",

		"SELECT DISTINCT time::DATE, local_time(time, 'Europe/Rome')::DATE FROM cpu": "[] by [] every 3600000000",

		"SELECT time_bucket('14m', time) AS time FROM cpu GROUP BY 1 ORDER BY time": "[] by [] every 120000000",
		"SELECT sum(value) FILTER (host = 'a') / 100 FROM cpu":                      "[sum sum_error] by [host] every 0",
		"SELECT max(value) AS value FROM cpu HAVING value > 1":                      "[max] by [] every 0",
		"SELECT count(*) FROM cpu WHERE 1e0 < value AND time >= current_date - 1":   "[count] by [] every 0 > 1",

		`SELECT "public".cpu.host, max(cpu.value) FROM "public".cpu GROUP BY 1`: "[max] by [host] every 0",
		"SELECT max(memory.main.cpu.value) FROM memory.main.cpu":                "[max] by [] every 0",

		// Grafana's $__timeGroup, without and with TimescaleDB
		`SELECT floor(extract(epoch from "time")/300)*300 AS "time" FROM cpu GROUP BY 1`: "[] by [] every 300000000",
		`SELECT time_bucket('300.000s',"time") AS "time" FROM cpu GROUP BY 1`:            "[] by [] every 300000000",
	} {
		s := newSource()
		got, err := run(t, s, "EXPLAIN "+text, statement.CSV)
		if err != nil || len(s.aggregates) != 1 || !strings.Contains(got, "exceed a limit: too_many_cells") {
			t.Errorf("%s\n%s%v after %+v, want a scan after one request", text, got, err, s.aggregates)
			continue
		}
		a := s.aggregates[0]
		request := strings.TrimSpace(fmt.Sprint(a.Measures, " by ", a.GroupBy, " every ", a.Window, " ", a.DaysIn))
		if a.Comparison != 0 {
			request += fmt.Sprint(" ", a.Comparison, " ", a.Constant)
		}
		if request != want {
			t.Errorf("%s\n%s, want %s", text, request, want)
		}
	}
}

// TestBoundsAreTimestamps looks for the conversion of each row's time in DuckDB's plan.
func TestBoundsAreTimestamps(t *testing.T) {
	const text = "EXPLAIN FROM cpu WHERE now() > time AND time BETWEEN now() - INTERVAL 1 DAY AND to_timestamp(5)"
	got, err := run(t, newSource(), text, statement.CSV)
	if err != nil || !strings.Contains(got, "Filter") || strings.Contains(got, "ZONE") {
		t.Errorf("%s%v, want a filter without time zones", got, err)
	}
}

// TestPushdownObstacles covers statements whose results would be wrong over partials.
func TestPushdownObstacles(t *testing.T) {
	for _, text := range []string{
		"SELECT host FROM cpu",
		"SELECT DISTINCT floor(epoch(time) / 1.1) FROM cpu",
		"SELECT DISTINCT floor(epoch(time) / -60) FROM cpu",
		"SELECT DISTINCT ceil(epoch(time) / 60) FROM cpu",
		"SELECT median(value) FROM cpu",
		"SELECT sum(value * value), count(zone) FROM cpu",
		"SELECT sum(DISTINCT value) FROM cpu",
		"SELECT geomean(2), count(*) FROM cpu",
		"SELECT value.avg(), count(*) FROM cpu",
		"SELECT count(*) FILTER (value > 2) FROM cpu",
		"SELECT count(*) FROM cpu WHERE value > 1 AND value < 3",
		"SELECT count(*) FROM cpu WHERE value > 1 OR host = 'a'",
		"SELECT count(*) FROM cpu WHERE time <> '1970-01-01'",
		"SELECT count(*) FROM cpu WHERE random() < 0.5",
		"SELECT count(*) FROM cpu GROUP BY cpu",
		"SELECT count(*) FROM cpu USING SAMPLE 2",
		"SELECT max(value) FROM cpu AS c(value, time)",
		"SELECT DISTINCT host, count(*) OVER () FROM cpu",
		"SELECT DISTINCT ON (host) host FROM cpu ORDER BY value",
		"SELECT date_trunc('hour', time) AS time, count(*) FROM cpu GROUP BY time",
		"SELECT time_bucket('1h', time, INTERVAL 1 SECOND), count(*) FROM cpu GROUP BY 1",
		"SELECT strftime(time, '%H %f'), count(*) FROM cpu GROUP BY 1",
		"SELECT (SELECT max(m.host) FROM cpu LIMIT 1) FROM (SELECT 'a' AS host) m",
		"WITH cpu AS (SELECT 1 AS value) SELECT sum(value) FROM cpu",
		"DESCRIBE SELECT count(*) FROM cpu",
		"SELECT sum(value / 100) FROM cpu",
		"SELECT sum(CASE WHEN host = 'a' THEN value END) FROM cpu",
		"SELECT count(*) FROM cpu WHERE value BETWEEN 1 AND 9",
		"SELECT count(*) FROM cpu WHERE local_time(time, 'Europe/Rome') >= '1970-01-01'",
		"SELECT sum(value) FROM (FROM cpu)",
		"SELECT stddev_pop(value) FROM cpu",
		"SELECT arg_max(time, value) FROM cpu",
	} {
		s := newSource()
		if _, err := run(t, s, text, statement.CSV); err != nil || len(s.aggregates) > 0 {
			t.Errorf("%s\n%v after %+v, want no request for partials", text, err, s.aggregates)
		}
	}
}
