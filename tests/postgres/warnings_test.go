package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"
)

// TestAggregateRejectsOnlyMistakes runs each statement in both dialects.
func TestAggregateRejectsOnlyMistakes(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	port := s.overPort(t, pgx.QueryExecModeCacheStatement)
	onPort := func(sql, want string) {
		t.Helper()
		expectOutcome(t, "on the port: "+sql, port(t, sql), want)
	}
	f := func(sql, want string) {
		t.Helper()
		expectOutcome(t, sql, s.overHTTP(t, sql), want)
		onPort(sql, want)
	}
	const sum = "SELECT sum FROM aggregate('cents', agg := 'sum', "
	f(sum+`"not.customer" := ('test', 'o''demo'))`, "100")
	f(sum+`"not.customer" := []::text[])`, "123")
	f(sum+`"not.customer" := [], "not.port" := 9)`, "103")
	f(sum+`"not.customer" := NULL::text[])`, rejected+"is NULL")
	f(sum+`"tag.port" := (42, 'none'))`, "103")
	f(sum+`"tag.customer" := ('test', NULL))`, rejected+"has a NULL")
	f(sum+`"tag.customer" := {'a': 'test'})`, rejected+"is a struct")
	f(sum+`"not.customer" := '{test,acme}')`, rejected+"::text[]")
	f(sum+`"not.customer" := '{test}')`, rejected+"::text[]")
	f(sum+`"not.customer" := '{nobody,else}')`, "123")
	f(sum+`"tag.paid" := 't')`, rejected+"::boolean")
	f(sum+`"tag.port" := '42.0')`, rejected+"::bigint")
	f(sum+`"tag.day" := '2025-03-02 00:00:00')`, rejected+"tags are text")
	f(sum+`"not.customer" := '["test"]')`, rejected+"::text[]")
	f(sum+`"tag.guid" := '{6f-96}')`, "100")
	f(sum+`"not.guid" := '{6f-96}', since := '2025-03-03')`, "3")
	f(sum+`"match.customer" := '(test|acme)', "not.customer" := 'nobody', "not.port" := 1)`, "120")

	const months = " FROM aggregate('cents', agg := 'sum', every := '1mo', timezone := 'Europe/Rome')"
	for _, wrong := range []string{
		"strftime(time, '%Y-%m')", "time::date", "extract(month FROM time)", "date_trunc('month', window_end)",
		"month(min(time))", "left(time::text, 7)", "time >= '2025-03-01'",
		"time BETWEEN DATE '2025-02-01' AND now()", "time >= TIMESTAMP '2025-03-01 00:00:00'",
		"time >= date_trunc('month', now())", "time IN ('2025-03-01', '2025-04-01')", "time::text LIKE '2025-03%'",
		"local_start >= now() - INTERVAL '3 hours'", "local_start >= '2025-02-28T23:00:00.000Z'",
		"local_time(time, 'Europe/Rome') BETWEEN '2025-02-28T23:00:00Z' AND '2025-04-01'",
	} {
		f("SELECT "+wrong+months, rejected+"local")
	}
	f("WITH m AS (SELECT time AS began"+months+") SELECT 1 FROM m WHERE month(began) = 2", rejected+"local")
	onPort("SELECT to_char(time, 'YYYY-MM')"+months, rejected+"local")
	onPort("SELECT to_char(time AT TIME ZONE 'Europe/Rome', 'YYYY-MM')"+months, "2025-03")
	onPort("SELECT date_trunc('month', time, 'Europe/Rome') = time"+months, "true")
	for right, want := range map[string]string{
		"local_start":                                                     "2025-03-01T00:00:00 local",
		"day(local_time(time, 'UTC'))":                                    "28",
		"strftime(local_start, '%Y-%m') AS local_start":                   "2025-03",
		"local_start AT TIME ZONE 'Europe/Rome' = time":                   "true",
		"time < now() AND local_start < local_time(now(), 'Europe/Rome')": "true",
		"local_start >= '2025-03-01'":                                     "true",
		"month(local_time(time, 'Europe/Rome'))":                          "3",
		"month(window_end AT TIME ZONE 'Europe/Rome')":                    "4",
		"month(first(local_start ORDER BY time))":                         "3",
		"extract(epoch FROM time) - epoch(time)":                          "0",
		"epoch(window_end - time) / 3600":                                 "743",
		"time >= '2025-03-01T00:00:00+01:00'":                             "true",
		"time >= '2025-02-28T23:00:00.000Z'":                              "true",
		"(SELECT max(day(time)) FROM cents)":                              "3",
		"*":                                                               "2025-02-28T23:00:00 UTC,2025-03-31T22:00:00 UTC,123,false",
	} {
		f("SELECT "+right+months, want)
	}
	f("SELECT local_start FROM (SELECT *, 7 AS local_start"+months+") own", "7")
	f("SELECT month(time), month(local_start) FROM aggregate('cents', every := '1mo', timezone := 'Etc/UTC')", "3,3")
	f("SELECT strftime(time, '%Y-%m-%dT%H:%M:%SZ')"+months, "2025-02-28T23:00:00 UTC")

	// Midnight in New York has the same date in UTC, but not the same hour.
	const west = " FROM aggregate('cents', agg := 'sum', every := '1mo', timezone := 'America/New_York')"
	for right, want := range map[string]string{
		"strftime(time, '%Y-%m')":                      "2025-03",
		"time::date::text":                             "2025-03-01",
		"extract(month FROM time), month(window_end)":  "3,4",
		"day(date_trunc('month', min(time)))":          "1",
		"time >= '2025-03-01' AND time < '2025-03-02'": "true",
	} {
		f("SELECT "+right+west, want)
	}
	for _, wrong := range []string{
		"hour(time)", "strftime(time, '%d %H')", "time <= '2025-03-01'", "time = DATE '2025-03-01'",
		"(window_end - INTERVAL 1 SECOND)::date", "local_start >= now()",
	} {
		f("SELECT "+wrong+west, rejected+"local")
	}
	onPort("SELECT to_char(time, 'YYYY-MM'), to_char(sum, 'FM999')"+west, "2025-03,123")
	onPort("SELECT to_char(time, 'DD HH24')"+west, rejected+"local")
	f("SELECT hour(time) FROM aggregate('cents', every := '1mo', timezone := 'Atlantic/Reykjavik')", "0")
	// This window begins in winter, and ends in summer time.
	f("SELECT month(window_end) FROM aggregate('cents', every := '1mo', timezone := 'Europe/London')", rejected+"local")

	onPort("SET TIME ZONE 'Europe/Rome'", "")
	onPort("SELECT to_char(time, 'YYYY-MM')"+months, "2025-03")
	onPort("SELECT local_start FROM aggregate('cents', every := '1mo')", "2025-03-01T00:00:00 local")
	onPort("SET TIME ZONE 'America/New_York'", "")
	onPort("SELECT time::date"+months, rejected+"local")
	onPort("SELECT to_char(local_start, 'MM-DD'), day(local_time(time, 'Europe/Rome'))"+months, "03-01,1")
}
