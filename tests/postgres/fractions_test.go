package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"
)

// TestFractionsKeepTheirDigits passes strings, with and without describing the statement first.
func TestFractionsKeepTheirDigits(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	for name, outcome := range map[string]func(*testing.T, string, ...any) string{
		"HTTP":        s.overHTTP,
		"prepared":    s.overPort(t, pgx.QueryExecModeCacheStatement),
		"undescribed": s.overPort(t, pgx.QueryExecModeExec),
	} {
		f := func(sql, value, want string) {
			t.Helper()
			expectOutcome(t, name+": "+sql, outcome(t, sql, value), want)
		}
		f("SELECT sum(value) * (1 - $1) FROM cents", "0.25", "92.25")
		f("SELECT sum(value) * (100 - $1) / 100 FROM cents", "12.5", "107.625")
		discounted := "750"
		if name == "prepared" { // the driver has been told of an integer, and does not ask again
			discounted = rejected + "::DOUBLE"
		}
		f("SELECT 1000 * (1 - $1)", "0.25", discounted)
		f("SELECT 1000 * (1 - $1)", "1", "0")
		f("SELECT greatest(0, $1::DOUBLE PRECISION)", "0.0754", "0.0754")
		f("SELECT coalesce($1, 1.25)", "0.5", "0.5")
		f("SELECT count(*) FROM cents HAVING count(*) < $1", "3.4", "3")
		f("SELECT count(*) FROM generate_series(1, 3) g(n) WHERE n = ANY($1)", "{1.4,2}", "1")
		f("SELECT count(*) FROM cents WHERE port <> $1", "41.5", "3")
		f(`SELECT sum FROM aggregate('cents', agg := 'sum', "not.port" := $1)`, "1.5", "123")
		f(`SELECT sum FROM aggregate('cents', agg := 'sum', "where" := 'value>' || (3 - $1))`, "0.25", "123")
		f("SELECT value FROM cents LIMIT $1", "1.5", rejected+"::DOUBLE")
		f("SELECT $1::DECIMAL(9,3)", "0.0004", "0")
	}
}
