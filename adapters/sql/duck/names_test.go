package duck_test

import (
	"encoding/csv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestNamesAreDuckDBs compares the name of a column with the one that DuckDB alone gives it, in statements that are
// rewritten in different ways. After a bar follows the name of an expression whose tree has lost a spelling.
func TestNamesAreDuckDBs(t *testing.T) {
	const samples = "(SELECT 1.0::DOUBLE AS value, 'a' AS host, TIMESTAMP '2025-01-01' AS time) mem"
	for line := range strings.Lines(`count(*)
round(avg(value), 2)
sum(value)::INT / 2
max(time) + INTERVAL 1 DAY
count(*) FILTER (WHERE host ~ '^a')
max(host) NOT IN ('a', 'b')
quantile_cont(value, 0.95)
avg(value) * 1e3|(avg("value") * CAST(1000.0 AS DOUBLE))
max(host)::varchar(3)|CAST(max(host) AS VARCHAR)
max(time)::date|CAST(max("time") AS DATE)
extract(hour FROM max(time))|main.date_part('hour', max("time"))`) {
		expression, want, _ := strings.Cut(strings.TrimSpace(line), "|")
		if want == "" {
			want = duck.NameInDuckDB(t, "SELECT "+expression+" FROM "+samples)
		}
		for _, rest := range []string{
			" FROM mem", " FROM (FROM mem LIMIT 1000000000) mem", " FROM mem WHERE value > $1",
		} {
			for name, dialect := range dialects {
				s := newSource()
				s.dialect = dialect
				parameters := make([]statement.Parameter, strings.Count(rest, "$"))
				for i := range parameters {
					parameters[i].Text = "0"
				}
				result, err := run(t, s, "SELECT "+expression+rest, statement.CSV, parameters...)
				header, _ := csv.NewReader(strings.NewReader(result)).Read()
				if err != nil || len(header) != 1 || header[0] != want {
					t.Errorf("%s%s in the dialect of %s: %q, %v, want %s", expression, rest, name, header, err, want)
				}
			}
		}
	}
}
