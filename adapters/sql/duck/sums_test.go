package duck_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// expectCSV runs a statement that must have a result without warnings.
func expectCSV(t *testing.T, s *source, text, want string) {
	t.Helper()
	s.warnings = nil
	if got, err := run(t, s, text, statement.CSV); got != want+"\n" || err != nil || s.warnings != nil {
		t.Errorf("%s\n%s%v %q, want\n%s", text, got, err, s.warnings, want)
	}
}

func TestSumsAreExact(t *testing.T) {
	const large = 1<<53 - 1
	s := newSource()
	s.tables["dimes"] = []wire.Series{{Columns: everySecond(slices.Repeat([]float64{0.1}, 50_000)...)}}
	s.tables["m"] = []wire.Series{
		{Tags: []string{"k", "a"}, Columns: everySecond(large, large, large, 7, -large, -large, -large)},
	}
	f := func(text, want string) {
		t.Helper()
		expectCSV(t, s, text, want)
	}
	f("SELECT sum(value) AS s, avg(value) AS a, median(value) AS m FROM dimes", "s,a,m\n5000.0,0.1,0.1")
	f("SELECT max(s) AS s FROM (SELECT sum(value) OVER (ORDER BY time) AS s FROM dimes)", "s\n5000.0")
	for _, text := range []string{
		"SELECT /* é */ SUM(value * 1) AS a FROM m; -- end",
		"SELECT 7 * mean(value) AS a FROM m",
		"SELECT value.sum() AS a FROM m",
		"SELECT fsum(value ORDER BY time) FILTER (k = 'a') AS a FROM m",
		"SELECT nullif(sum(value), 0) AS a FROM m GROUP BY k HAVING sum(value) IN (SELECT 7) ORDER BY sum(value)",
		"SELECT DISTINCT sum(value) OVER w AS a FROM m WINDOW w AS (PARTITION BY k)",
		"WITH c(v) AS (SELECT value FROM m) SELECT (SELECT sum(v) FROM c) AS a",
		"SELECT (SELECT sum(value) FROM m WHERE k = host) AS a FROM mem LIMIT 1",
		"SELECT sum(value * price) AS a FROM m JOIN (VALUES ('a', 1.)) p(k, price) USING (k) WHERE (k = 'a') IS TRUE",
		"SELECT DISTINCT sum(value) AS a FROM m GROUP BY ROLLUP (k, upper(k)), time::DATE",
		`SELECT "sum(""value"")" AS a FROM (SELECT sum(value) FROM m)`,
		"SELECT sum(COLUMNS(*)) FROM (SELECT value AS a FROM m)",
		"SELECT unnest({a: sum(value)}) FROM m",
		"SELECT (SELECT sum(m.value)) AS a FROM m",
		"SELECT (SELECT round(sum(value * p) * p, 2) FROM m) AS a FROM (SELECT 1 AS p)",
		"SELECT a FROM (SELECT 1 AS p), LATERAL (SELECT p * sum(value) OVER () AS a FROM m) LIMIT 1",
		"SELECT sum(v) + z AS a FROM (SELECT value AS v, 0 AS z FROM m) GROUP BY z HAVING a BETWEEN 7 AND 7",
		"PIVOT (SELECT k, value FROM m) ON k IN ('a') USING sum(value)",
		"SELECT sum(value) AS a FROM promql('m') USING SAMPLE 100%",
	} {
		f(text, "a\n7.0")
	}
	f("SELECT sum(value), sum(1), avg(0.5), sum(1.10), avg(time) AS t, sum(value) FILTER (false) AS n FROM m",
		`"sum(""value"")",sum(1),avg(0.5),sum(1.10),t,n`+"\n7.0,7,0.5,7.70,1970-01-01T00:00:03.000000Z,")
	f("SELECT sum(value / 0) AS a, avg(-value / 0) AS b, sum(nullif(value, 20)) AS c FROM mem", "a,b,c\ninf,-inf,40.0")
	f("SELECT sum(value) AS s, count(*) AS n FROM m WHERE value = 3", "s,n\n,0")
	if got, err := run(t, s, "SELECT sum(1e308) FROM m", statement.JSON); !errors.Is(err, aggregate.ErrOverflow) {
		t.Errorf("%s%v, want an overflow", got, err)
	}
}

// TestSumsInEveryOperator compares sums of doubles with DuckDB's own sums of the same integers. Its operators call an
// aggregate function in different ways.
func TestSumsInEveryOperator(t *testing.T) {
	tier.Slow(t)
	s := newSource()
	for _, k := range []string{"a", "b", "c"} {
		values := make([]float64, 2500)
		for i := range values {
			values[i] = float64(i * i % 101)
		}
		s.tables["m"] = append(s.tables["m"], wire.Series{Tags: []string{"k", k}, Columns: everySecond(values...)})
	}
	f := func(over, groupBy string) {
		t.Helper()
		var equal []string
		for _, call := range []string{
			"sum($)", "sum(nullif($, 4))", "sum(DISTINCT $)", "sum($) FILTER (value > 50)",
		} {
			equal = append(equal, "("+strings.ReplaceAll(call, "$", "value")+over+" IS NOT DISTINCT FROM "+
				strings.ReplaceAll(call, "$", "value::INT")+over+")")
		}
		expectCSV(t, s, "SELECT DISTINCT "+strings.Join(equal, " AND ")+" AS ok FROM m "+groupBy, "ok\ntrue")
	}
	for _, groups := range []string{"()", "k", "time", "value > 9", "value::TINYINT", "CUBE (k, time)"} {
		f("", "GROUP BY "+groups)
	}
	for _, window := range []string{
		"", "PARTITION BY k", "ORDER BY time", "ORDER BY time, k ROWS UNBOUNDED PRECEDING",
		"ORDER BY time RANGE BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING", "RANGE CURRENT ROW",
		"GROUPS CURRENT ROW", "PARTITION BY time RANGE UNBOUNDED PRECEDING EXCLUDE CURRENT ROW",
		"PARTITION BY k ORDER BY time ROWS 40 PRECEDING", "ORDER BY time RANGE INTERVAL 1 MINUTE PRECEDING",
	} {
		f(" OVER ("+window+")", "")
	}
	expectCSV(t, s, "SELECT sum(value) OVER (ROWS UNBOUNDED PRECEDING) AS s FROM mem", "s\n10.0\n30.0\n60.0")
}

func TestWarnings(t *testing.T) {
	expectCSV(t, newSource(), "SELECT last(value ORDER BY time, value) AS v FROM mem", "v\n30.0")
	for text, want := range map[string]string{
		"SELECT sum(value * 00.1) FROM mem":                                         "rounding errors",
		"SELECT sum(COLUMNS(*)) FROM (SELECT value, 1 FROM mem)":                    "rounding errors",
		"SELECT time FROM mem UNION SELECT local_time(time, 'Asia/Tokyo') FROM mem": "both UTC and local",
	} {
		s := newSource()
		_, err := run(t, s, text, statement.JSON)
		if err != nil || len(s.warnings) != 1 || !strings.Contains(s.warnings[0], want) {
			t.Errorf("%s\n%v %q, want a warning with %q", text, err, s.warnings, want)
		}
	}
}

func TestOverflowingLiteralIsNamed(t *testing.T) {
	for _, text := range []string{"SELECT 1e999", "FROM mem WHERE value > -1e999"} {
		_, err := run(t, newSource(), text, statement.JSON)
		if err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("%s: %v, want an error that names the cause", text, err)
		}
	}
}

func TestBitLiteralIsRejectedWithItsRemedy(t *testing.T) {
	for _, text := range []string{"SELECT b'01'", "SELECT B''", "FROM mem WHERE [b'11111111'] IS NULL"} {
		_, err := run(t, newSource(), text, statement.JSON)
		if err == nil || fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), "write '01'::BIT") {
			t.Errorf("%s: %v, want an error that names the remedy", text, err)
		}
	}
	got, err := run(t, newSource(), "SELECT '01'::BIT AS bits", statement.JSON)
	if err != nil || !strings.Contains(got, `{"bits":"01"}`) {
		t.Errorf("the remedy returns %s, %v", got, err)
	}
}

func TestUnicodeEscapeIsRejectedWithItsRemedy(t *testing.T) {
	for _, literal := range []string{`E'Z\u00fcrich'`, `e'\U0001F600'`, `E'C:\users'`, `E'\\\u00fc'`, `E'it''s\n\u00fc'`} {
		_, err := run(t, newSource(), "SELECT "+literal, statement.JSON)
		if err == nil || fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), "the character itself") {
			t.Errorf("%s: %v, want an error that names the remedy", literal, err)
		}
	}
	for literal, want := range map[string]string{
		`E'Zürich'`:                 `Zürich`,
		`E'C:\\users'`:              `C:\\users`,
		`'C:\users'`:                `C:\\users`,
		`E'a\t' || '\u'`:            `a\t\\u`,
		`$$E'\u'$$ /* E'\u00fc' */`: `E'\\u'`,
	} {
		got, err := run(t, newSource(), "SELECT "+literal+" AS s", statement.JSON)
		if err != nil || !strings.Contains(got, `{"s":"`+want+`"}`) {
			t.Errorf("%s returns %s, %v, want %s", literal, got, err, want)
		}
	}
}
