package postgres

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// The outcome of a statement is its result, or one of these. A reason follows the second.
const warned, rejected = "warned", "rejected "

var secondOfMarch = time.Date(2025, 3, 2, 12, 0, 0, 0, time.UTC)

// startShop adds one order at noon on each of March 1 to 3, and two counters that grow by 1 a second.
func startShop(t *testing.T) server {
	t.Helper()
	s := start(t)
	orders := []string{
		"customer=acme,paid=true,port=42,guid={6f-96} value=100",
		"customer=test,paid=false,port=9,day=2025-03-02 value=20",
		"customer=o'demo,paid=false,port=none value=3",
	}
	s.write(t, len(orders), func(i int) string {
		return fmt.Sprintf("cents,%s %d\nrequests_total,host=test value=%d %[2]d\nrequests_total,host=b value=%d %[2]d",
			orders[i], secondOfMarch.AddDate(0, 0, i-1).UnixNano(), i*86400)
	})
	return s
}

// overHTTP returns the outcome of a statement in POST /sql.
func (s server) overHTTP(t *testing.T, sql string, values ...any) string {
	t.Helper()
	body, err := json.Marshal(map[string]any{"statement": sql, "parameters": values})
	must(t, err)
	got, err := s.http.Do(t.Context(), http.MethodPost, "/sql?format=csv", string(body))
	must(t, err)
	switch _, rows, _ := strings.Cut(got.Body, "\n"); {
	case got.Status != http.StatusOK:
		return rejected + strings.TrimSpace(got.Body)
	case got.Header.Get("X-RaftMetrics-Warning") != "":
		return warned
	default:
		return canonical(rows)
	}
}

// overPort returns a function for the outcomes of statements in one session of pgx.
func (s server) overPort(t *testing.T, mode pgx.QueryExecMode) func(*testing.T, string, ...any) string {
	t.Helper()
	config, err := pgx.ParseConfig(s.url(node.Token))
	must(t, err)
	var warning string
	config.DefaultQueryExecMode = mode
	config.OnNotice = func(*pgconn.PgConn, *pgconn.Notice) { warning = warned }
	conn, err := pgx.ConnectConfig(t.Context(), config)
	must(t, err)
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return func(t *testing.T, sql string, values ...any) string {
		t.Helper()
		warning = ""
		rows, err := query(t, conn, sql, values...)
		if err != nil {
			return rejected + err.Error()
		}
		return cmp.Or(warning, canonical(rows))
	}
}

// parameterCase is a statement and its values, separated by |. A value is a string, or the name of one that each
// client has in a type of its language. Without a cast, a warning or an error may take the place of the result.
type parameterCase struct {
	text, want string
	lacksCast  bool
}

func parameterCases(t *testing.T) []parameterCase {
	t.Helper()
	page, err := os.ReadFile("../../docs/tools.md")
	must(t, err)
	example := regexp.MustCompile(`SELECT time, host, rate[^;]+`).Find(page)
	cases := []parameterCase{
		{text: fmt.Sprintf("SELECT sum(rate) FROM (%s) e|1h|instant|2025-03-02|list", example), want: "12"},
		{text: `SELECT sum(value) FROM cents WHERE customer = $1|o'demo`, want: "3"},
		{text: "SELECT sum(value) FROM cents WHERE customer = ANY($1) AND value < $2|list|number", want: "23"},
		{text: "SELECT sum(value) FROM cents WHERE time >= $1|instant", want: "23"},
	}
	f := func(argument, value, cast, want string) {
		const form = "SELECT max(sum) FROM aggregate('cents', agg := 'sum', %s := $1%s)|%s"
		cases = append(cases, parameterCase{text: fmt.Sprintf(form, argument, "", value), want: want, lacksCast: true})
		if cast != "" {
			cases = append(cases, parameterCase{text: fmt.Sprintf(form, argument, cast, value), want: want})
		}
	}
	f(`"not.customer"`, "list", "::text[]", "100")
	f(`"tag.customer"`, "tuple", "", "23")
	f(`"tag.paid"`, "true", "::boolean", "100")
	f(`"not.port"`, "number", "::bigint", "23")
	f(`"tag.port"`, "float", "", "100")
	f(`"tag.day"`, "date", "::date", "20")
	f("since", "date", "::date", "23")
	f("since", "instant", "::timestamptz", "23")
	f("until", "instant", "::timestamptz", "120")
	f("until", "local", "::timestamp", "120")
	f("until", "date", "::date", "120")
	f("every", "interval", "::interval", "100")
	return cases
}

func TestNoParameterIsMisread(t *testing.T) {
	s, cases := startShop(t), parameterCases(t)
	var texts []string
	for _, c := range cases {
		texts = append(texts, c.text)
	}
	check := func(t *testing.T, outcomes []string) {
		t.Helper()
		if len(outcomes) != len(cases) {
			t.Fatalf("%q, want %d outcomes", outcomes, len(cases))
		}
		for i, c := range cases {
			switch got := outcomes[i]; {
			case got == c.want:
			case c.lacksCast && (got == warned || strings.HasPrefix(got, rejected)):
				t.Logf("%s: %s", c.text, got)
			default:
				t.Errorf("%s: %s, want %s", c.text, got, c.want)
			}
		}
	}
	customers := []string{"test", "o'demo"}
	values := map[string]any{
		"list": customers, "tuple": [2]string(customers), "true": true, "number": 42, "float": 42.0,
		"instant": secondOfMarch.In(time.FixedZone("", -5*3600)), "local": secondOfMarch,
		"date": "2025-03-02", "interval": "1 day", // as JSON has them
	}
	inGo := func(name string, outcome func(*testing.T, string, ...any) string) {
		t.Run(name, func(t *testing.T) {
			var outcomes []string
			for _, text := range texts {
				parts := strings.Split(text, "|")
				var arguments []any
				for _, part := range parts[1:] {
					arguments = append(arguments, cmp.Or(values[part], any(part)))
				}
				outcomes = append(outcomes, outcome(t, parts[0], arguments...))
			}
			check(t, outcomes)
		})
	}
	inGo("HTTP", s.overHTTP)
	values["date"], values["interval"] = pgtype.Date{Time: secondOfMarch, Valid: true}, 24*time.Hour
	inGo("pgx", s.overPort(t, pgx.QueryExecModeCacheStatement))
	inGo("pgx without preparing", s.overPort(t, pgx.QueryExecModeSimpleProtocol))
	for _, file := range []string{"asyncpg", "psycopg", "psycopg2", "pyodbc.pyi"} {
		module := strings.TrimSuffix(file, ".pyi")
		t.Run(module, func(t *testing.T) {
			tool.File(t, "/usr/lib/python3/dist-packages/"+file, "python3-"+module)
			if module == "pyodbc" {
				tool.File(t, "/usr/share/psqlodbc", "odbc-postgresql")
			}
			args := append([]string{"testdata/parameters.py", module, s.url(node.Token)}, texts...)
			check(t, strings.Split(run(t, "UTC", "/usr/bin/python3", args...), "\n"))
		})
	}
	t.Run("JDBC", func(t *testing.T) {
		tool.Find(t, "javac", "default-jdk-headless")
		driver, classes := tool.File(t, "/usr/share/java/postgresql.jar", "libpostgresql-jdbc-java"), t.TempDir()
		run(
			t,
			"UTC",
			"javac",
			"-Xlint:all,-path,-classfile",
			"-Werror",
			"-cp",
			driver,
			"-d",
			classes,
			"testdata/Parameters.java",
		)
		args := append([]string{
			"-XX:TieredStopAtLevel=1", "-cp", driver + ":" + classes, "Parameters",
			"jdbc:postgresql://" + s.PostgresAddress() + "/metrics", node.Token,
		}, texts...)
		for _, zone := range []string{"Asia/Kolkata", "America/Los_Angeles"} {
			check(t, strings.Split(run(t, zone, "java", args...), "\n"))
		}
	})
}

func TestParametersOverHTTP(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	f := func(sql, want string, values ...any) {
		t.Helper()
		expectOutcome(t, sql, s.overHTTP(t, sql, values...), want)
	}
	const count = "SELECT count(*) FROM cents WHERE "
	f(count+"customer = $1;", "0", "x' OR '' = '")
	f(count+"customer = ? OR value = ?", "2", "acme", 20)
	f(count+"customer = ANY($1)", "0", []string{})
	f(count+"customer = ANY($1)", "1", []any{`a","test`, `\`, "NULL", nil, "acme"})
	f(count+"customer = ANY($1)", "2", "{acme,test}")
	f(count+"customer <> ALL($1)", "2", []string{"acme"})
	f(count+"customer IN $1", "2", []string{"acme", "test"})
	f(count+"customer IN $1", "1", "{acme-2,test}")
	f(count+"value = ANY($1)", "1", []any{3, 20.4})
	f(count+"$1 IS NULL OR customer = $1", "3", nil)
	f(count+"time >= $1", "2", "2025-03-02T13:00:00+01:00")
	f("SELECT round(value * $1, $2) FROM cents ORDER BY 1 LIMIT $3", "0.4", "0.13", 1, 1)
	f("SELECT 'n' || $1", "n9007199254740993", 9007199254740993)
	f("SELECT $2", rejected+"$2 has no value", 1)
	f(count+"customer = '$1'", rejected+"without quotes", "acme")
	f("SELECT $1", rejected+"is an object", map[string]int{})
	f(count+"port = $1", rejected+"tags are text", 42)
	f(count+"port >= 500", rejected+"::BIGINT")
	f(count+"port BETWEEN 1 AND 9", rejected+"::BIGINT")
	f(count+"TRY_CAST(port AS BIGINT) >= 10", "1")
}

// expectOutcome compares outcomes. Of a rejection's reason, want has a part.
func expectOutcome(t *testing.T, sql, got, want string) {
	t.Helper()
	if reason, is := strings.CutPrefix(want, rejected); got != want && !(is && strings.Contains(got, reason)) {
		t.Errorf("%s\n%s, want\n%s", sql, got, want)
	}
}
