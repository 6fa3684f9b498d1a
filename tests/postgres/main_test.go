// Package postgres runs PostgreSQL's clients against a real server.
package postgres

import (
	"database/sql/driver"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		os.Exit(nodetest.Run(m))
	}
}

const restrictedToken = "only-the-web-hosts"

// first is the time of the first samples. Europe's clocks go back a day later.
var first = time.Date(2025, 10, 25, 0, 0, 0, 123456000, time.UTC)

// server has 72 hours of the metric cpu for three hosts, and the metric "db.Size". restrictedToken reads two hosts.
type server struct {
	*node.Process
	http *node.Client
}

func start(tb testing.TB) server {
	tb.Helper()
	tokens := filepath.Join(tb.TempDir(), "tokens")
	must(tb, os.WriteFile(tokens, []byte(`web read{host=~"web.*"} `+restrictedToken), 0o600))
	p, err := node.Start(tb.Context(), nodetest.Binary(), tb.TempDir(), "POSTGRES_PORT=0", "SHARDS=2",
		"AUTH_TOKEN="+node.Token, "TOKENS_FILE="+tokens, "QUERY_TIMEOUT=10m", "DUCKDB_THREADS=1")
	must(tb, err)
	s := server{Process: p, http: p.NewClient(1).WithTimeout(10 * time.Minute)}
	tb.Cleanup(p.Kill)
	tb.Cleanup(s.http.Close)
	s.write(tb, 3*72, func(i int) string {
		return fmt.Sprintf("cpu,host=%s value=%v %d", []string{"web-1", "web-2", "db-1,secret=x"}[i%3], float64(i)/7,
			first.Add(time.Duration(i/3)*time.Hour).UnixNano())
	})
	s.post(tb, "/write", "db.Size,host=db-1,group=a value=1")
	return s
}

// write stores lines of line protocol.
func (s server) write(tb testing.TB, count int, line func(i int) string) {
	tb.Helper()
	var body strings.Builder
	for i := range count {
		body.WriteString(line(i) + "\n")
		if body.Len() > 1<<20 || i == count-1 {
			s.post(tb, "/write", body.String())
			body.Reset()
		}
	}
}

func (s server) post(tb testing.TB, path, body string) string {
	tb.Helper()
	response, err := s.http.Do(tb.Context(), http.MethodPost, path, body, "Content-Type", "text/plain")
	if err != nil || response.Status >= http.StatusMultipleChoices {
		tb.Fatalf("POST %s: %d %s %v", path, response.Status, response.Body, err)
	}
	return response.Body
}

func (s server) url(token string) string {
	return "postgresql://analyst:" + token + "@" + s.PostgresAddress() + "/metrics"
}

func (s server) connect(tb testing.TB, token string) *pgx.Conn {
	tb.Helper()
	conn, err := pgx.Connect(tb.Context(), s.url(token))
	must(tb, err)
	tb.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return conn
}

// query returns a result as lines of comma-separated values, with times as /sql writes them.
func query(t *testing.T, conn *pgx.Conn, sql string, arguments ...any) (string, error) {
	t.Helper()
	rows, _ := conn.Query(t.Context(), sql, arguments...) // rows has the error
	lines, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
		values, err := row.Values()
		texts := make([]string, len(values))
		for i, value := range values {
			if valuer, is := value.(driver.Valuer); is {
				value, _ = valuer.Value()
			}
			texts[i] = fmt.Sprint(value)
			if at, is := value.(time.Time); is {
				texts[i] = at.UTC().Format(localLayout)
			}
			if row.FieldDescriptions()[i].DataTypeOID == pgtype.TimestamptzOID {
				texts[i] += "Z"
			}
		}
		return strings.Join(texts, ","), err
	})
	return strings.Join(lines, "\n"), err
}

const localLayout = "2006-01-02T15:04:05.999999"

// expecting returns a function that checks the result of a statement.
func expecting(t *testing.T, conn *pgx.Conn) func(sql, want string, arguments ...any) {
	t.Helper()
	return func(sql, want string, arguments ...any) {
		t.Helper()
		if got, err := query(t, conn, sql, arguments...); got != want || err != nil {
			t.Errorf("%s\n%s (%v), want\n%s", sql, got, err, want)
		}
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
