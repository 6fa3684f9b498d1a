package duck_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// expectOutcome expects a result. After "rejected: ", want has a part of the error instead.
func expectOutcome(t *testing.T, dialect statement.Dialect, text, want string, values ...string) {
	t.Helper()
	var parameters []statement.Parameter
	for _, value := range values {
		parameters = append(parameters, statement.Parameter{Text: value})
	}
	got := outcomeOf(t, dialect, text, parameters...)
	advice, isRejected := strings.CutPrefix(want, "rejected: ")
	if got != want && (!isRejected || !strings.Contains(got, "rejected: ") || !strings.Contains(got, advice)) {
		t.Errorf("%s with %q in the dialect %v\n%s, want %s", text, values, dialect, got, want)
	}
}

// TestResultIsWhatWasWritten expects the result, or a rejection with the right spelling, in both dialects.
func TestResultIsWhatWasWritten(t *testing.T) {
	f := func(text, want string, values ...string) {
		t.Helper()
		for _, dialect := range dialects {
			expectOutcome(t, dialect, text, want, values...)
		}
	}
	for _, count := range []string{"1.5", "'1.5'", "(1.5)", "(-0.5)", "(3 / 2.0)", "(abs(1.5))", "(value / 20)"} {
		f("SELECT epoch(INTERVAL "+count+" HOUR) FROM mem", "rejected: INTERVAL '1.5 hours'")
	}
	for unit := range strings.FieldsSeq("microsecond minute day week month quarter year decade") {
		f("SELECT INTERVAL 0.5 "+unit, "rejected: INTERVAL '1.5 "+unit+"s'")
	}
	f("SELECT epoch(INTERVAL ($1) HOUR)", "rejected: INTERVAL '1.5 hours'", "1.5")
	f("SELECT epoch(INTERVAL ($1) HOUR)::INT", "7200", "2")
	f(
		"SELECT epoch(INTERVAL 2.0 HOUR)::INT, epoch(INTERVAL 1.5 SECOND), epoch(INTERVAL '1.5 hours')::INT",
		"7200,1.5,5400",
	)
	f("SELECT epoch(INTERVAL (value) MINUTE)::INT AS s FROM mem GROUP BY s ORDER BY s", "600 1200 1800")
	f("SELECT epoch(INTERVAL (max(value)) MINUTE)::INT FROM mem", "1800")
	f("SELECT INTERVAL (floor(random() * 9)) DAY < INTERVAL 9 DAY", "true")

	const parentheses = "rejected: IN ('a', 'b')"
	f("SELECT 'web-1' IN 'web-10'", parentheses)
	f("SELECT count(*) FROM mem WHERE host NOT IN 'web-10'", parentheses)
	f("SELECT count(*) FROM mem WHERE host IN $1", parentheses, "web-10")
	f("SELECT count(*) FROM mem WHERE 'a' IN host", parentheses)
	f(
		"SELECT 1 IN [1, 2], 3 IN l, position('b' IN 'ab'), contains('ab', 'b') FROM (SELECT [3] AS l) t",
		"true,true,2,true",
	)

	f("SELECT 2500 * (value / 25000)::numeric FROM mem WHERE value = 10", "1.0")
	f("SELECT CAST(0.0004 AS DECIMAL), ([0.0004]::numeric[])[1], 0.0004::DECIMAL(18,3)", "0.0004,0.0004,0.000")
	f("SELECT round(1.005::numeric, 2), round(-1.005::numeric, 2), round(1.00499::numeric, 2)", "1.01,-1.01,1.0")
	f("SELECT round((avg(value) * 0.05025)::numeric, 2), round(min(value::numeric) * 0.1005, 2) FROM mem", "1.01,1.01")
	f("WITH a AS (SELECT 1.005::numeric AS x), b AS (SELECT -x AS y FROM a) SELECT round(b.y, 2) FROM b", "-1.01")

	f("SELECT last(value ORDER BY time), median(value) FROM mem", "30.0,20.0")
}

func TestConversionThatCannotBeCorrectedIsRejected(t *testing.T) {
	got := outcomeOf(t, statement.DuckDB, "SELECT time AT TIME ZONE 'Asia/Tokyo', 00.1 FROM mem")
	if !strings.HasPrefix(got, "rejected:") || !strings.Contains(got, "write local_time") {
		t.Errorf("%s, want a rejection that names local_time", got)
	}
}

func TestTimescaleFunctionsNameOurSpelling(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		for _, dialect := range dialects {
			expectOutcome(t, dialect, text, want)
		}
	}
	f("SELECT LAST(value, time) FROM mem", "rejected: write last(value ORDER BY time)")
	f("SELECT host, first(value, time) FROM mem GROUP BY host", "rejected: write first(value ORDER BY time)")
	f("SELECT time_bucket_gapfill('1 hour', time), avg(value) FROM mem GROUP BY 1", "rejected: FROM aggregate(")
	f("SELECT locf(avg(value)) FROM mem", "rejected: fill := 'previous'")
	f("SELECT first(value ORDER BY time), last(value ORDER BY time) FROM mem", "10.0,30.0")
}
