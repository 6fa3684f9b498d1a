package duck_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestInexactNamesKeepTheirMeaning has statements that PostgreSQL rejects, and that releases have run.
func TestInexactNamesKeepTheirMeaning(t *testing.T) {
	checkPostgres(t, `SELECT max("Value") FROM cpu WHERE "HOST" = 'a'`, "3.0")
	checkPostgres(t, `SELECT max(total) FROM (SELECT sum(value) AS "Total" FROM cpu) t`, "16.0")
	checkPostgres(t, `SELECT sum(value) AS "Total" FROM cpu GROUP BY host ORDER BY total DESC`, "10.0\n6.0")
	checkPostgres(t, `SELECT upper(host) AS "Host" FROM cpu WHERE "Host" = 'b' LIMIT 1`, "B")
	checkPostgres(t, `SELECT max(Value_1) FROM (SELECT *, -value AS "Value" FROM cpu) t`, "-1.0")
	checkPostgres(t, `SELECT DISTINCT -second(time) AS "Time" FROM mem ORDER BY time`, "-2\n-1\n0")
	checkPostgres(t, `SELECT hour(time) AS "Time", count(*) FROM mem GROUP BY ALL ORDER BY time`, "0,3")

	warned := func(text, want string) {
		t.Helper()
		s := newSource()
		s.dialect = statement.PostgreSQL
		if got, err := run(t, s, text, statement.CSV); got != want || err != nil || len(s.warnings) != 1 {
			t.Errorf("%s\n%s%v %v, want a warning and\n%s", text, got, err, s.warnings, want)
		}
	}
	warned(`SELECT hour(time) AS "Time", count(*) AS n FROM cpu GROUP BY 1 ORDER BY time`, "Time,n\n0,5\n")
	warned(`SELECT count(*) OVER w AS n FROM mem WINDOW "W" AS () LIMIT 1`, "n\n3\n")
}

func TestTitlesBesideUnknownColumns(t *testing.T) {
	checkPostgres(t, `SELECT length(host) AS "Host", count(*) FROM promql('cpu') GROUP BY "Host"`, "1,6")
	checkPostgres(t, `SELECT -ascii(host) AS "Host" FROM promql('cpu') ORDER BY host LIMIT 1`, "-97")
	checkPostgres(t, `SELECT -ascii(host) AS "Code" FROM promql('cpu') ORDER BY code LIMIT 1`, "-98")
}

func TestTitlesKeepNamesAndPushdown(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		s := newSource()
		s.dialect = statement.PostgreSQL
		var got []string
		for _, c := range runTyped(t, s, text, statement.Schema).Columns {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, want) || s.warnings != nil {
			t.Errorf("%s has the columns %q and the warnings %q, want %q", text, got, s.warnings, want)
		}
	}
	f(`SELECT "Value", value, abs("Value") FROM (SELECT *, -value AS "Value" FROM cpu) t`,
		"Value", "value", `abs("Value")`)
	f("SELECT count(m.*), count(m) FROM cpu LEFT JOIN mem m USING (host)", "count_star()", "count(m)")

	const daily = `SELECT time::date AS "Time", sum(value) AS "Value" FROM cpu GROUP BY "Time" HAVING sum(value) > 0`
	if s := checkPostgres(t, daily, "1970-01-01,16.0"); len(s.aggregates) != 1 || len(s.described) != 1 {
		t.Errorf("requested %v and the columns of %v, want one of each", s.aggregates, s.described)
	}
}

func TestTagsThatDifferInCase(t *testing.T) {
	const warned, silent = 1, 0
	f := func(dialect statement.Dialect, text, want string, warnings int) {
		t.Helper()
		s := newSource()
		s.dialect = dialect
		s.tables["mem"] = append(s.tables["mem"], wire.Series{Tags: []string{"Host", "w"}, Columns: everySecond(1)})
		got, err := run(t, s, text, statement.CSV)
		if strings.TrimSpace(got) != want || err != nil || len(s.warnings) != warnings {
			t.Errorf("%s\n%s%v %q, want\n%s\nand %d warnings", text, got, err, s.warnings, want, warnings)
		}
	}
	var overHTTP statement.Dialect
	for _, dialect := range []statement.Dialect{overHTTP, statement.PostgreSQL} {
		f(dialect, "SELECT count(*) AS n FROM mem WHERE host = 'a'", "n\n3", warned)
		f(dialect, `SELECT max("Host") AS h FROM mem`, "h\nw", warned)
		f(dialect, "SELECT count(*) AS n FROM cpu JOIN mem USING (host)", "n\n9", warned)
		f(dialect, "SELECT max(host) AS h FROM promql('mem')", "h\na", warned)
		f(dialect, "SELECT max(host) AS h, max(tag_host) AS t FROM mem", "h,t\nw,a", silent)
		f(dialect, "SELECT count(*) AS n FROM mem", "n\n4", silent)
		f(dialect, "SELECT max(to_json(m)->>'tag_host') AS h FROM mem m", "h\na", warned)
		f(dialect, "FROM mem LIMIT 0", "time,value,Host,tag_host", warned)
		f(dialect, "FROM mem WHERE host = '' LIMIT 0", "time,value,tag_Host,host", warned)
	}
	f(overHTTP, "SELECT max(HOST) AS h FROM mem", "h\nw", warned)
	f(statement.PostgreSQL, "SELECT max(HOST) AS h FROM mem", "h\na", warned)
	f(statement.PostgreSQL, `SELECT max(host) AS a, max("Host") AS b FROM mem`, "a,b\na,w", warned)
}
