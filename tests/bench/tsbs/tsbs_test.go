// Package tsbs compares the CPU time of SQL statements with that of an indexed PostgreSQL.
package tsbs

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/pgserver"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const rounds = 9 // runs of each statement, of which the median counts

const (
	hosts    = 100
	span     = 72 * time.Hour
	interval = 10 * time.Second
)

var end = time.Now().UTC().Truncate(interval)

func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" {
		os.Exit(nodetest.Run(m))
	}
}

// system is a server with a connection to it.
type system struct {
	*pgx.Conn
	pid int
}

// cost returns the milliseconds of CPU time that all processes of the server use during do.
func (s system) cost(do func()) float64 {
	used := func() time.Duration {
		total := node.CPUOfEndedChildren(s.pid)
		for _, pid := range node.WithChildren([]int{s.pid}) {
			total += node.CPUOf(pid)
		}
		return total
	}
	before := used()
	do()
	time.Sleep(5 * time.Millisecond) // The kernel counts the time of a thread that still runs only at the next tick.
	return float64(used()-before) / float64(time.Millisecond)
}

// query returns the sorted rows of a statement, and its cost.
func (s system) query(b *testing.B, sql string) (lines []string, cost float64) {
	b.Helper()
	cost = s.cost(func() {
		rows, _ := s.Query(b.Context(), sql, pgx.QueryExecModeSimpleProtocol) // rows has the error
		var err error
		lines, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
			values, err := row.Values()
			return fmt.Sprintln(values...), err
		})
		must(b, err)
	})
	slices.Sort(lines)
	return lines, cost
}

// trial has both systems with the same rows.
type trial struct {
	*testing.B
	random       *rand.Rand
	ours, theirs system
	http         *node.Client
}

// BenchmarkStatements prints a table in Markdown. Any difference between the results fails it.
func BenchmarkStatements(b *testing.B) {
	t := start(b)
	t.load()
	for b.Loop() {
		fmt.Print("\n| statement | RaftMetrics, ms | PostgreSQL, ms | ratio |\n|---|---|---|---|\n")
		b.ReportMetric(median(t.compare(devops)), "median/postgres")
		b.ReportMetric(slices.Max(t.compare(large)), "worst-large/postgres")
		t.compare(others)
		var sql, native []float64
		for range testseed.Cases(t, rounds) {
			sql = append(sql, t.ours.cost(func() { t.send(http.MethodPost, "/sql", large[0].sql) }))
			native = append(native, t.ours.cost(func() { t.send(http.MethodGet, byRegion, "") }))
		}
		fmt.Printf("\n%s: %.1f ms by /sql, %.1f ms by /aggregate\n", large[0].name, median(sql), median(native))
		b.ReportMetric(median(sql)/median(native), "sql/aggregate")
	}
}

func start(b *testing.B) *trial {
	b.Helper()
	p, err := node.Start(b.Context(), nodetest.Binary(), b.TempDir(), "POSTGRES_PORT=0", "AUTH_TOKEN="+node.Token,
		"QUERY_TIMEOUT=10m")
	must(b, err)
	b.Cleanup(p.Kill)
	// All rows fit into its buffers. Parallel workers and compilation would add CPU time.
	peer := pgserver.Start(b, "shared_buffers=512MB", "work_mem=64MB", "max_parallel_workers_per_gather=0", "jit=off",
		"random_page_cost=1.1", "autovacuum=off")
	connect := func(url string, pid int) system {
		conn, err := pgx.Connect(b.Context(), url)
		must(b, err)
		b.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
		return system{Conn: conn, pid: pid}
	}
	return &trial{
		B: b, random: rand.New(rand.NewPCG(testseed.Get(b), 0)), http: p.NewClient(1).WithTimeout(10 * time.Minute),
		ours:   connect("postgres://bench:"+node.Token+"@"+p.PostgresAddress(), p.PID()),
		theirs: connect(peer.URL, peer.PID),
	}
}

// load writes a random walk of whole numbers from 0 to 100 for each host, and a table of the hosts.
func (t *trial) load() {
	t.exec(`CREATE UNLOGGED TABLE cpu (time timestamptz, value float8, host text, region text);
		CREATE UNLOGGED TABLE hosts (LIKE cpu)`)
	values := t.random.Perm(hosts)
	write := func(table string, from, until time.Time) {
		var lines strings.Builder
		var rows [][]any
		for at := from; at.Before(until); at = at.Add(interval) {
			for i := range values {
				values[i] = min(100, max(0, values[i]+t.random.IntN(5)-2))
				host, region := fmt.Sprint("host_", i), fmt.Sprint("region_", i%9)
				fmt.Fprintf(&lines, "%s,host=%s,region=%s value=%d %d\n", table, host, region, values[i], at.Unix())
				rows = append(rows, []any{at, float64(values[i]), host, region})
			}
		}
		t.send(http.MethodPost, "/write?precision=s", lines.String())
		columns := []string{"time", "value", "host", "region"}
		_, err := t.theirs.CopyFrom(t.Context(), pgx.Identifier{table}, columns, pgx.CopyFromRows(rows))
		must(t, err)
	}
	for from := end.Add(-span); from.Before(end); from = from.Add(time.Hour) {
		write("cpu", from, from.Add(time.Hour))
	}
	write("hosts", end.Add(-interval), end)
	t.send(http.MethodPost, "/cluster/flush", "")
	t.exec("CREATE INDEX ON cpu (host, time DESC); CREATE INDEX ON cpu (time DESC)")
	t.exec("VACUUM ANALYZE")
}

// compare prints and returns the ratios of the statements' costs.
func (t *trial) compare(statements []statement) (ratios []float64) {
	for _, s := range statements {
		var ours, theirs []float64
		for range testseed.Cases(t, rounds) {
			sql := s.text(t.random)
			got, ourCost := t.ours.query(t.B, sql)
			want, theirCost := t.theirs.query(t.B, sql)
			if !slices.Equal(got, want) {
				t.Fatalf("%s\n%.500s, want\n%.500s", sql, strings.Join(got, ""), strings.Join(want, ""))
			}
			ours, theirs = append(ours, ourCost), append(theirs, theirCost)
		}
		ratio := median(ours) / median(theirs)
		fmt.Printf("| %s | %.1f | %.1f | %.2f |\n", s.name, median(ours), median(theirs), ratio)
		ratios = append(ratios, ratio)
	}
	return ratios
}

func (t *trial) exec(sql string) {
	_, err := t.theirs.Exec(t.Context(), sql)
	must(t, err)
}

func (t *trial) send(method, path, body string) {
	response, err := t.http.Do(t.Context(), method, path, body, "Content-Type", "text/plain")
	if err != nil || response.Status >= http.StatusMultipleChoices {
		t.Fatalf("%s: %d %s %v", path, response.Status, response.Body, err)
	}
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
