package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestConstructsKeepTheirMeaning covers what DuckDB itself rejects, folds or reads in another way.
func TestConstructsKeepTheirMeaning(t *testing.T) {
	f := func(dialect statement.Dialect, text, want string) {
		t.Helper()
		s := newSource()
		s.dialect = dialect
		got, err := run(t, s, text, statement.JSON)
		if got = strings.Trim(got, "[]\t\n"); got != want || err != nil || s.warnings != nil {
			t.Errorf("%s\n%s %v %v, want\n%s", text, got, err, s.warnings, want)
		}
	}
	var duck statement.Dialect
	f(duck, "SELECT date_trunc('day', now() AT TIME ZONE 'Asia/Tokyo') AS t", `{"t":"1970-01-02T00:00:00.000000"}`)
	f(duck, "SELECT date_trunc('hour', now()::TIMESTAMP AT TIME ZONE 'Asia/Tokyo') AS t",
		`{"t":"1970-01-02T09:00:00.000000"}`)
	f(duck, "SELECT hour(time AT TIME ZONE 'Asia/Tokyo') AS a, "+
		"hour(time AT TIME ZONE 'Asia/Tokyo' AT TIME ZONE 'Asia/Dubai') AS b FROM mem LIMIT 1", `{"a":9,"b":19}`)
	f(duck, "SELECT count(m.*) AS n FROM mem LEFT JOIN (SELECT 'b' AS host) m USING (host)", `{"n":3}`)
	f(duck, "SELECT (1, [(2, NULL)]) AS r, [min(time)] AS l FROM mem",
		`{"r":[1,[[2,null]]],"l":["1970-01-01T00:00:00.000000Z"]}`)
	f(duck, "SELECT 1"+strings.Repeat("0", 42)+" AS n", `{"n":1e42}`)
	f(duck, "SELECT round(21.15::DOUBLE, 1) AS a, round(1250::DOUBLE, -2) AS b, round(NULL::DOUBLE, 1) AS c",
		`{"a":21.2,"b":1300.0,"c":null}`)
	f(duck, "SELECT list(try(sqrt(nullif(value, 20) - 14))) AS l FROM mem", `{"l":[null,null,4.0]}`)
	f(duck, "SELECT histogram(time) AS h FROM mem WHERE value = 10", `{"h":{"1970-01-01T00:00:00.000000Z":1}}`)
	f(duck, "SELECT * LIKE 'ho%' FROM mem LIMIT 1", `{"host":"a"}`)
	// The chance that a random order of 100 rows is their own is negligible.
	f(duck, "SELECT count(DISTINCT r) AS n, bool_or(r <> range + 1) AS shuffled FROM "+
		"(SELECT range, row_number() OVER (ORDER BY random()) AS r FROM range(100))", `{"n":100,"shuffled":true}`)

	f(statement.PostgreSQL, "SELECT abs((3 + 4) / 2) AS a, 7 * 3 / 2 / 2 AS b, abs(round(2.5::float8 * 1)) AS c",
		`{"a":3,"b":5,"c":2.0}`)
	f(statement.PostgreSQL, "SELECT round(7, 1) / 2 AS a, round('7'::int, 1) / 2 AS b, round(3 + 4, 1) / 2 AS c",
		`{"a":3.5,"b":3.5,"c":3.5}`)
	f(statement.PostgreSQL, "SELECT 7 AS a, abs(a / 2) AS b", `{"a":7,"b":3}`)
	f(statement.PostgreSQL, "SELECT max(r) AS r FROM (SELECT rank() OVER (ORDER BY to_char(time, 'SS')) AS r FROM mem)",
		`{"r":3}`)
	f(statement.PostgreSQL, "SELECT '1970-01-01 00:00:00.6'::timestamp(0) with time zone AS t",
		`{"t":"1970-01-01T00:00:01.000000Z"}`)
}
