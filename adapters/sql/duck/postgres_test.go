package duck_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// checkPostgres checks the rows of a statement in PostgreSQL's dialect, and returns what it has requested.
func checkPostgres(t *testing.T, text, want string, parameters ...statement.Parameter) *source {
	t.Helper()
	s := newSource()
	s.dialect = statement.PostgreSQL
	got, err := run(t, s, text, statement.CSV, parameters...)
	if _, rows, _ := strings.Cut(got, "\n"); strings.TrimSpace(rows) != want || err != nil || s.warnings != nil {
		t.Errorf("%s\n%s%v %v, want\n%s", text, got, err, s.warnings, want)
	}
	return s
}

func TestPostgresDialect(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		checkPostgres(t, text, want)
	}
	const differences = "SELECT 'web-1' ~ '^web' a, 7/2 b, 0.12345::numeric c, 16777217::float d"
	f(differences, "true,3,0.12345,16777217.0")
	if got, err := run(t, newSource(), differences, statement.CSV); got != "a,b,c,d\ntrue,3.5,0.12345,16777216.0\n" {
		t.Errorf("DuckDB's dialect: %s%v", got, err)
	}
	f(`SELECT 'ab' !~ 'b', 'Ab' ~* '^a', 'Ab' !~* 'B', E'a\nb' ~ 'a.b' AS x, ('ab' ~ 'a')::text ~ 'ru', ~1`,
		"false,true,false,true,true,-2")
	f("SELECT regexp_full_match('ab', 'a'), NOT regexp_full_match('ab', 'a')", "false,true")
	f("SELECT 'ab' OPERATOR(pg_catalog.~) 'b' COLLATE pg_catalog.default, 1::pg_catalog.text", "true,1")
	f("SELECT 'pg_catalog.x::float ~ 7/2' AS float, $$::numeric$$ /* ' */", "pg_catalog.x::float ~ 7/2,::numeric")
	f("SELECT CAST(16777217 AS float), numeric '0.12345', 0.12345::numeric(9, 2), 16777217::real",
		"16777217.0,0.12345,0.12,16777216.0")

	f(`SELECT 'a_b' LIKE 'a\_b', 'axb' NOT LIKE 'a\_b', 'A%' ILIKE 'a' || '\%', 'Ab' NOT ILIKE 'a\%'`,
		"true,true,true,true")
	f("SELECT coalesce(x, 0) FROM (VALUES (1), (NULL)) t(x) ORDER BY x DESC", "0\n1")
	f("SELECT extract(second FROM timestamp '2026-01-01 00:00:01.5')", "1.5")
	f("SELECT -7/2, 7/2/2, 7/2.0, 7::float/2, INTERVAL '1 hour'/2, fdiv(-7, 2)", "-3,1,3.5,3.5,00:30:00,-4.0")
	f("SELECT count(*)/2, sum(value)/5, sum(1)/2, count(*)::float/2, avg(value/4) FROM cpu", "2,3.2,2,2.5,0.8")
	f("SELECT sum(1::bigint)/2, sum(1)::numeric/2, sum(3) OVER ()/2, sum(round(1))/2 FROM cpu", "2.5,2.5,1,2.5")
	f("SELECT value::int/4, count(*) FROM cpu GROUP BY value::int/4 ORDER BY value::int/4 LIMIT 3/2", "0,3")
	f("WITH q AS (SELECT count(*)/1 AS n FROM mem) SELECT n/2, (SELECT n/2), rank() OVER ()/2 FROM q", "1,1,0")
	f("SELECT (count(*)/2)::numeric, CAST(count(*)/3 AS float)::float, (sum(value)/5)::float FROM cpu", "2.0,1.0,3.2")
	f("SELECT round(1.005::numeric, 2), round(-3705::numeric/200, 2), round(1.00499::numeric, 2), "+
		"round(150::numeric, -2), round(1e308::numeric, 2), round(NULL::numeric, 2)", "1.01,-18.53,1.0,200.0,1e+308,")
	f("SELECT extract(milliseconds FROM timestamp '2026-01-01 00:00:01.0005')", "1000.5")
	f("SELECT max(extract(second FROM time))/4 FROM cpu", "0.5")
	f("SELECT count(*)/2 FROM promql('mem')", "1")
	f("SELECT current_schema, current_user, current_setting('timezone'), current_setting('x', true)",
		"public,raftmetrics,UTC,")
	f("SELECT i, s[2] FROM generate_series(1, 7/4) i, string_to_array('a,b', ',') s", "1,b")
}

func TestPostgresRounding(t *testing.T) {
	f := func(text, want string, parameters ...statement.Parameter) {
		t.Helper()
		const with = "WITH m AS (SELECT value - 4.5 AS v, time + INTERVAL '0.5s' AS t, 5 AS i FROM \"http.time\") "
		checkPostgres(t, with+text, want, parameters...)
	}
	f("SELECT 2.5::numeric::int, (-2.5)::numeric::int8, 2.5e0::int, (5/2.0)::int, (0.285::numeric*100)::int",
		"3,-3,3,3,29")
	f("SELECT 2.5::numeric::float::int, (5::float/2)::int, round(3.5::float)", "2,2,4.0")
	f("SELECT float8 '2.5'::int", "2")
	f("SELECT list_transform([v], lambda x: round(x))[1] FROM m", "2.0")
	f("SELECT $1::int, $2::int", "3,2", statement.Parameter{Type: statement.Decimal, Text: "2.5"},
		statement.Parameter{Type: statement.Float64, Text: "2.5"})
	f("SELECT v::int, v::numeric::int, round(v), round(v::numeric) FROM m", "2,3,2.0,3.0")
	f("SELECT sum(v)::int, sum(v::numeric)::int FROM m", "2,3")
	f("SELECT n::int, (CASE WHEN v > 0 THEN n END)::int FROM (SELECT v, v::numeric AS n FROM m)", "3,3")
	f("SELECT round(v), v::numeric::int AS n, i/2 FROM m GROUP BY 1, n, 3", "2.0,3,2")
	f("SELECT extract(epoch FROM t)::int, date_part('epoch', t)::int FROM m", "1,0")
	f("SELECT avg(i)::int FROM generate_series(2, 2.5::numeric::int) i", "3")
	f("SELECT round(i)/2, trunc(i)/2, round(i, 1)/2, sign(i)/2, round(i/2)/4, round(i)::int/2 FROM m",
		"2.5,2.5,2.5,0.5,0.5,2")
	f("SELECT round(sum(x)) FROM (VALUES (1e17::float), (2.5), (-1e17)) t(x)", "2.0")
}

func TestPostgresDialectKeepsPushdown(t *testing.T) {
	s := checkPostgres(t, "SELECT extract(hour FROM time), count(*)/2, round(avg(value)::numeric, 1), "+
		"round(avg(value)), avg(value)::numeric::int FROM cpu WHERE host ~ '^a' GROUP BY 1", "0,1,2.0,2.0,2")
	if len(s.aggregates) != 1 {
		t.Errorf("requested the aggregates %v, want one", s.aggregates)
	}
}

// TestPostgresCatalog also checks whose columns a statement requests, since each metric costs a query.
func TestPostgresCatalog(t *testing.T) {
	f := func(text, want, described string, parameters ...statement.Parameter) {
		t.Helper()
		if got := strings.Join(checkPostgres(t, text, want, parameters...).described, " "); got != described {
			t.Errorf("%s requested the columns of %q, want %q", text, got, described)
		}
	}
	f("SELECT oid::regclass FROM pg_catalog.pg_class ORDER BY 1", "cpu\nhttp.time\nmem", "")
	f("SELECT attname, atttypid::regtype FROM pg_attribute WHERE attrelid = 'public.mem'::regclass ORDER BY attnum",
		"time,timestamp with time zone\nvalue,double precision\nhost,text", "mem")
	f("SELECT attname FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid WHERE relname ~ '^h' AND attnum = 3",
		"tag_Time", "http.time")
	f("SELECT count(*) FROM information_schema.columns WHERE upper(table_name) = $1", "4", "cpu",
		statement.Parameter{Text: "CPU"})
	f("SELECT count(*) FROM information_schema.columns WHERE table_name = 'nope'", "0", "")
	const all = "cpu http.time mem"
	f("SELECT count(*) FROM information_schema.columns WHERE table_name = 'mem' OR column_name = 'zone'", "4", all)
	f("SELECT count(*) FROM pg_class c, pg_attribute a WHERE c.relname = 'mem'", "11", all)
	f("SELECT count(*) FROM pg_class c LEFT JOIN pg_attribute ON attrelid = c.oid WHERE attrelid IS NULL", "0", all)
	f("SELECT unknown(i.x), attname FROM pg_index i, pg_attribute", "", "")
	f("SELECT count(*) FROM pg_description", "0", "")
	f("WITH pg_index AS (SELECT 1 AS x) SELECT x FROM pg_index", "1", "pg_index")
}

func TestPostgresUnknownCatalogTable(t *testing.T) {
	s := newSource()
	s.dialect = statement.PostgreSQL
	_, err := run(t, s, "FROM pg_catalog.pg_locks", statement.CSV)
	if fault.KindOf(err) != fault.NotFound || !strings.Contains(err.Error(), "PostgreSQL's catalog") {
		t.Errorf("%v, want an error that names the catalog", err)
	}
}

func TestPostgresExtractIsWhole(t *testing.T) {
	checkPostgres(t, `SELECT extract(year FROM t)::text, extract(minute FROM t) // 15, extract(second FROM t) // 10,
		extract(minute FROM t) / 8, extract(minute FROM t)::int / 8, extract(day FROM t) * INTERVAL '1 hour',
		extract(julian FROM t) % 1 > 0 FROM (SELECT timestamp '2026-01-02 00:20:35.5' AS t)`,
		"2026,1,3,2.5,2,02:00:00,true")
	checkPostgres(t, "SELECT y || '', y // 100, y / 100 FROM (SELECT max(extract(year FROM time)) AS y FROM mem)",
		"1970,19,19.7")
}

func TestPostgresArrays(t *testing.T) {
	checkPostgres(t, "SELECT host = ANY('{}'), time <> ALL('{}'), host = ANY('{}'::text[]), host = ANY(ARRAY['a']) "+
		"FROM mem LIMIT 1", "false,true,false,true")
	s := newSource()
	s.dialect = statement.PostgreSQL
	const text = "SELECT count(*) FROM cpu WHERE host = ANY($1) AND time <> ALL($2)"
	want := []statement.Type{statement.Text | statement.Array, statement.Timestamp | statement.Array}
	if got := runTyped(t, s, text, statement.Schema).Parameters; !slices.Equal(got, want) {
		t.Errorf("parameters %v, want %v", got, want)
	}
	s = checkPostgres(t, text, "3", statement.Parameter{Type: want[0], Text: "{a,z}"},
		statement.Parameter{Type: want[1], Text: "{2000-01-01}"})
	if len(s.read) != 1 || len(s.read[0].Tags) != 1 {
		t.Errorf("read %v, want only the hosts of the array", s.read)
	}
}

func TestTranslatedColumnsKeepTheirNames(t *testing.T) {
	text := "SELECT max(value)::numeric(9, 2), host::varchar(1), count(*), round(min(value), 1) FROM cpu GROUP BY 2"
	s := newSource()
	want := runTyped(t, s, text, statement.Schema).Columns
	s.dialect = statement.PostgreSQL
	if got := runTyped(t, s, text+" ORDER BY count", statement.Schema).Columns; !slices.Equal(got, want) {
		t.Errorf("columns %v, want %v", got, want)
	}
}
