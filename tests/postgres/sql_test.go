package postgres

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

func TestValuesAndParameters(t *testing.T) {
	f := expecting(t, start(t).connect(t, node.Token))
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec} {
		f(`SELECT $1::bool, $2::int2, $3::int8, $4::real, $5::float, $6::text, $7::bytea, $8::date, $9::timestamptz,
			$10::interval, $11::int, $12::numeric(9, 2), $13::time`,
			"true,-2,9223372036854775807,1.5,0.1,'; é $1 --,[0 92 255],2025-10-25T00:00:00,"+
				"2025-10-25T00:00:00.123456Z,-01:30:00,<nil>,-12.25,01:02:03.000000",
			mode, true, -2, math.MaxInt64, 1.5, 0.1, "'; é $1 --", []byte{0, '\\', 255}, first, first,
			-90*time.Minute, nil, -12.25, "01:02:03")
		f("SELECT $1, [1, 2], sum(x), sum(x) FROM range(4) t(x)", "a,[1 2],6,6", mode, "a")
		f("SELECT time_bucket($1, time), count(*) / $2::int, max(value * $3) FROM cpu WHERE host ~ $4 GROUP BY 1 "+
			"ORDER BY 1 LIMIT $5", "2025-10-25T00:00:00Z,9,5", mode, 24*time.Hour, 5, 0.5, "^web", 1)
	}
	f("SHOW TABLES", "cpu\ndb.Size")
}

func TestErrorsHaveStateAndPosition(t *testing.T) {
	conn := start(t).connect(t, node.Token)
	f := func(sql, state string, position int32) {
		t.Helper()
		_, err := conn.Exec(t.Context(), sql)
		if e, is := errors.AsType[*pgconn.PgError](err); !is || e.Code != state || e.Position != position {
			t.Errorf("%s: %#v, want %s at %d", sql, err, state, position)
		}
	}
	f("SELECT 'é';  SELECT 1::float x y", "42601", 32)
	f("SELECT 7/2, host ~ 'a',  hst FROM cpu", "42703", 26)
	f("SELECT 'ab' SIMILAR TO 'a' || '%'", "0A000", 0)
	f("SELECT current_setting('nope')", "42704", 0)
	f("SELECT * FROM nope", "42P01", 15)
	f("SELECT to_tsvector('a')", "42883", 8)
	f("SELECT 'x'::int", "22P02", 11)
	f("SELECT * FROM duckdb_settings()", "42501", 15)
	f("SELECT 1e10::int", "22003", 12)
	f("SELECT sum(1e308) FROM cpu", "22003", 0)
	f("SET statement_timeout = 50; SELECT pg_sleep(600)", "57014", 0)
}

func TestRestrictedTokenSeesNothingElse(t *testing.T) {
	s := start(t)
	s.post(t, "/write", "ALERTS,host=web-1 value=1")
	all, restricted := expecting(t, s.connect(t, node.Token)), s.connect(t, restrictedToken)
	f := func(column, from, want, wantRestricted string) {
		t.Helper()
		sql := "SELECT string_agg(DISTINCT " + column + " ORDER BY " + column + ") FROM " + from
		all(sql, want)
		expecting(t, restricted)(sql, wantRestricted)
	}
	f("host", "cpu", "db-1,web-1,web-2", "web-1,web-2")
	f("relname", "pg_class", "ALERTS,cpu,db.Size", "cpu")
	f("tablename", "pg_tables", "ALERTS,cpu,db.Size", "cpu")
	f("table_name", "information_schema.tables", "ALERTS,cpu,db.Size", "cpu")
	f("column_name", "information_schema.columns", "group,host,secret,time,value", "host,time,value")
	f("attname", `pg_attribute WHERE attrelid = '"db.Size"'::regclass`, "group,host,time,value", "<nil>")
	if _, err := query(t, restricted, `FROM "db.Size"`); err == nil || !strings.Contains(err.Error(), "42P01") {
		t.Errorf("a hidden metric: %v, want the error of an unknown one", err)
	}
	_, err := query(t, restricted, `FROM "ALERTS"`)
	if err == nil || !strings.Contains(err.Error(), "42501") || !strings.Contains(err.Error(), "the scope alerts") {
		t.Errorf("alerts without their scope: %v, want insufficient_privilege with the name of the scope", err)
	}
}

// TestGrafanaStatements has the constructs of Grafana's query editor and macros.
func TestGrafanaStatements(t *testing.T) {
	conn := start(t).connect(t, node.Token)
	f := expecting(t, conn)
	const path = "string_to_array(current_setting('search_path'), ',')"
	const visible = `quote_ident(table_schema) IN (SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
		FROM generate_series(array_lower(` + path + `, 1), array_upper(` + path + `, 1)) AS i, ` + path + ` s)`
	f("SELECT current_setting('server_version_num')::int/100 AS version", "1500")
	f("SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'", "")
	f(`SELECT CASE WHEN `+visible+` THEN quote_ident(table_name) END AS "table" FROM information_schema.tables
		ORDER BY CASE WHEN `+visible+` THEN 0 ELSE 1 END, 1`, "\"db.Size\"\ncpu")
	f(`SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns
		WHERE CASE WHEN array_length(parse_ident('"db.Size"'), 1) = 2
		THEN quote_ident(table_schema) = (parse_ident('"db.Size"'))[1]
		ELSE quote_ident(table_name) = '"db.Size"' AND `+visible+` END ORDER BY 1`,
		"\"group\",text\nhost,text\ntime,timestamp with time zone\nvalue,double precision")
	for bucket, want := range map[string]string{
		`floor(extract(epoch from "time")/7200)*7200`: "1.7613504e+09", `time_bucket('7200.000s',"time")`: "2025-10-25T00:00:00Z",
	} {
		sql := "SELECT " + bucket + ` AS "time", count(value) FROM public.cpu WHERE host ~ '^web' AND
			"time" BETWEEN '2025-10-25T00:00:00Z' AND '2025-10-25T01:59:59.999Z' GROUP BY 1 ORDER BY 1`
		f(sql, want+",4")
		if plan, err := query(t, conn, "EXPLAIN "+sql); !strings.HasPrefix(plan, "pushdown,") {
			t.Errorf("%s is not pushed down: %s%v", bucket, plan, err)
		}
	}
}

func TestClientsThatDoNotReadHoldNoSlot(t *testing.T) {
	s := start(t)
	for range analysis.RunningMax {
		conn := s.connect(t, node.Token).PgConn()
		if !conn.Exec(context.WithoutCancel(t.Context()), "SELECT repeat('x', 9999) FROM range(9999999)").NextResult() {
			t.Fatal("the result does not begin")
		}
	}
	conn := s.connect(t, node.Token)
	_, err := conn.Exec(t.Context(), "SET statement_timeout = '2min'; SELECT 1")
	must(t, err)
}
