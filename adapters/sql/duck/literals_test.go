package duck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// secondOne is the time at which mem has the value 20.
const secondOne = "'1970-01-01T02:00:01+02:00'"

// expectInBothDialects checks the result of a statement, in which $t is secondOne.
func expectInBothDialects(t *testing.T, text, want string) {
	t.Helper()
	text = strings.ReplaceAll(text, "$t", secondOne)
	expectCSV(t, newSource(), text, want)
	_, rows, _ := strings.Cut(want, "\n")
	checkPostgres(t, text, rows)
}

func TestPivotComparesValues(t *testing.T) {
	f := func(on, want string) {
		t.Helper()
		expectInBothDialects(t, "SELECT #2 FROM (PIVOT mem ON "+on+" USING sum(value) GROUP BY host)", want)
	}
	f("time IN ($t, NULL)", "1970-01-01T02:00:01+02:00\n20.0")
	f("time IN (TIMESTAMPTZ $t AS x)", "x\n20.0")
	f("time IN (TIMESTAMP $t AS x)", "x\n20.0")
	f("time IN (TIMESTAMP '1970-01-01 00:00:01+00')", "1970-01-01 00:00:01\n20.0")
	f("date_trunc('day', time) IN (DATE '1970-01-01')", "1970-01-01\n60.0")
	f("(time AT TIME ZONE 'Asia/Tokyo') IN ('1970-01-01T09:00:01' AS x)", "x\n20.0")
	f("time IN ('1970-01-01'), value IN (10)", "1970-01-01_10\n10.0")
	expectInBothDialects(t, "FROM mem PIVOT (sum(value) FOR (time, host) IN (('1970-01-01', 'a')))",
		"1970-01-01_a\n10.0")
	f("extract(year FROM time) IN (1970, 1970.2)", "1970\n60.0")
	f("extract(second FROM time) IN (1)", "1\n20.0")
	f("(value > 10) IN (true)", "true\n50.0")
	f("value::DECIMAL(9, 2) IN (20)", "20\n20.0")
	many := []string{"$t AS x"} // DuckDB has another plan for many values
	for day := range 30 {
		many = append(many, fmt.Sprintf("'1970-01-%02d'", day+1))
	}
	f("time IN ("+strings.Join(many, ", ")+")", "x\n20.0")

	for _, value := range []string{"'yesterday'"} {
		_, err := run(t, newSource(), "PIVOT mem ON time IN ("+value+") USING sum(value)", statement.CSV)
		if err == nil || fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), "PIVOT") {
			t.Errorf("%s: %v, want it rejected", value, err)
		}
	}
}

func TestLiteralsInRowsAndDefaults(t *testing.T) {
	for _, condition := range []string{
		"WHERE (time, host) IN (($t, 'a'), ('1970-01-01', 'b'))",
		"WHERE (host, time) NOT IN (('a', '1970-01-01'), ('a', '1970-01-01T00:00:02Z'))",
		"WHERE ($t, 'a') = (time, host)",
		"WHERE (value, ([time], {'t': time})) IN (('20', ([$t], {'t': $t})))",
		"GROUP BY value HAVING (max(time), sum(value)) IN (($t, '20'))",
		"QUALIFY time = lag(time, 9, $t) OVER ()",
		"QUALIFY time = lead(time, 9, trim($t)) OVER ()",
	} {
		expectInBothDialects(t, "SELECT value FROM mem "+condition, "value\n20.0")
	}
}
