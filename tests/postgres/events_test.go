package postgres

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/pgserver"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	killEvery = 2 * time.Second
	sendFor   = 5 * time.Second // by each producer of TestBill
)

var keyWait = flag.Duration("key-wait", 0, "TestBill replays its keys after this time; 0: it takes new keys")

type order struct {
	customer string
	at       time.Time
	id       [16]byte
	cents    int64
}

// orders returns a day of orders. One in fifty is up to a minute late, and one in fifty equals the previous one but for
// its ID.
func orders(count int, prefix string, customers int) []order {
	source := rand.NewChaCha8([32]byte{prefix[0]})
	random := rand.New(source)
	all := make([]order, count)
	for i := range all {
		at := first.Add(time.Duration((float64(i) + random.Float64()) / float64(count) * float64(24*time.Hour)))
		all[i] = order{customer: fmt.Sprint(prefix, random.IntN(customers)), at: at, cents: random.Int64N(100_000)}
		switch random.IntN(50) {
		case 0:
			all[i].at = at.Add(-time.Duration(random.Int64N(int64(time.Minute))))
		case 1:
			all[i] = all[max(i-1, 0)]
		}
		all[i].at = all[i].at.Truncate(time.Microsecond)
		_, _ = source.Read(all[i].id[:]) // never fails
	}
	return all
}

func ndjson(orders []order) (lines []byte) {
	for _, o := range orders {
		lines = fmt.Appendf(lines,
			`{"metric_name":"order_cents","value":%d,"timestamp":%q,"tags":{"customer":%q},"id":"%x-%x-%x-%x-%x"}`+"\n",
			o.cents, o.at.Format(time.RFC3339Nano), o.customer, o.id[:4], o.id[4:6], o.id[6:8], o.id[8:10], o.id[10:])
	}
	return lines
}

// ledger is a table of orders in PostgreSQL.
type ledger struct {
	pgserver.Server
	conn *pgx.Conn
}

func newLedger(tb testing.TB, settings ...string) ledger {
	tb.Helper()
	l := ledger{Server: pgserver.Start(tb, settings...)}
	var err error
	l.conn, err = pgx.Connect(tb.Context(), l.URL)
	must(tb, err)
	tb.Cleanup(func() { _ = l.conn.PgConn().Conn().Close() })
	l.exec(tb, "CREATE TABLE order_cents (time timestamptz, value bigint, __id__ uuid PRIMARY KEY, customer text)")
	return l
}

func (l ledger) exec(tb testing.TB, sql string, arguments ...any) {
	tb.Helper()
	_, err := l.conn.Exec(tb.Context(), sql, arguments...)
	must(tb, err)
}

func (l ledger) insert(tb testing.TB, orders []order) {
	tb.Helper()
	var times, values, ids, customers []any
	for _, o := range orders {
		times, values = append(times, o.at), append(values, o.cents)
		ids, customers = append(ids, o.id), append(customers, o.customer)
	}
	l.exec(tb, "INSERT INTO order_cents SELECT * FROM unnest($1::timestamptz[], $2::bigint[], $3::uuid[], $4::text[]) "+
		"ON CONFLICT DO NOTHING", times, values, ids, customers)
}

// shop sends orders to a cluster.
type shop struct {
	t       *testing.T
	clients []*node.Client
}

// retry goes from node to node until try succeeds.
func (s shop) retry(try func(context.Context, *node.Client) error) {
	next := rand.N(len(s.clients))
	if err := fleet.Await(s.t.Context(), 10*time.Minute, func(ctx context.Context) error {
		next++
		return try(ctx, s.clients[next%len(s.clients)])
	}); err != nil {
		s.t.Error(err)
	}
}

func (s shop) do(method, path, body string, header ...string) (response node.Response) {
	s.retry(func(ctx context.Context, c *node.Client) (err error) {
		if response, err = c.Do(ctx, method, path, body, header...); err == nil && response.Status >= 300 {
			err = fmt.Errorf("%s %s: %d %s", method, path, response.Status, response.Body)
		}
		return err
	})
	return response
}

// produce returns the sums of the responses' counts.
func (s shop) produce(key string, orders []order, size int, within time.Duration) map[string]int {
	sums := map[string]int{}
	began := time.Now()
	for at := 0; at < len(orders) && !s.t.Failed(); at += size {
		due := began.Add(within / time.Duration(len(orders)) * time.Duration(at))
		_ = fleet.Pause(s.t.Context(), time.Until(due)) // The request fails, too.
		response := s.do(http.MethodPost, "/metrics", string(ndjson(orders[at:min(at+size, len(orders))])),
			"Content-Type", "application/x-ndjson", "Idempotency-Key", fmt.Sprint(key, at))
		var counts map[string]int
		if err := json.Unmarshal([]byte(response.Body), &counts); err != nil {
			s.t.Errorf("%.300s: %v", response.Body, err)
		}
		for name, n := range counts {
			sums[name] += n
		}
	}
	maps.DeleteFunc(sums, func(_ string, n int) bool { return n == 0 })
	s.t.Logf("%s: %v", key, sums)
	return sums
}

func (s shop) importFile(path string) {
	s.retry(func(ctx context.Context, c *node.Client) error {
		cmd := exec.CommandContext(ctx, nodetest.Binary(), "import", path, "--server", c.URL(), "--token", node.Token)
		out, err := cmd.CombinedOutput()
		s.t.Logf("import: %s", out)
		return err
	})
}

// killDuring kills and restarts one node after the other while the tasks run.
func killDuring(t *testing.T, f *fleet.Fleet, tasks ...func()) {
	t.Helper()
	running, done := context.WithCancel(t.Context())
	var work sync.WaitGroup
	for _, task := range tasks {
		work.Go(task)
	}
	go func() {
		work.Wait()
		done()
	}()
	kills := 0
	for last := time.Now(); fleet.Pause(running, killEvery-time.Since(last)) == nil; kills++ {
		last = time.Now()
		n := f.Nodes[kills%len(f.Nodes)]
		n.Kill()
		if err := n.Restart(t.Context()); err != nil {
			t.Error(err)
		}
	}
	t.Logf("%d kills", kills)
}

// TestBill sends the same events through two producers and an import, while nodes are killed and another customer is
// deleted, and then replays them all. PostgreSQL gets the same events and judges the bill.
func TestBill(t *testing.T) {
	t.Parallel()
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 2, Direct: true,
		Environment: []string{"POSTGRES_PORT=0", "QUERY_TIMEOUT=10m"},
	})
	must(t, err)
	t.Cleanup(func() { _ = f.Close() })
	must(t, f.Start(t.Context()))
	s := shop{t: t}
	for _, n := range f.Nodes {
		s.clients = append(s.clients, n.Client)
	}
	events := testseed.Cases(t, 30_000)
	all, leaving := orders(events, "customer-", 1000), orders(events/20, "leaving-", 1)
	path := filepath.Join(t.TempDir(), "orders.ndjson")
	must(t, os.WriteFile(path, ndjson(all), 0o600))
	later := func(part time.Duration) { _ = fleet.Pause(t.Context(), sendFor/part) }

	s.produce("leaving", leaving, 1000, 0)
	killDuring(t, f,
		func() { s.produce("a", all, 1000, sendFor) },
		func() { s.produce("b", all, 733, sendFor) },
		func() { later(3); s.importFile(path) },
		func() { later(2); s.do(http.MethodDelete, "/metrics/order_cents?tag.customer=leaving-0", "") })
	s.do(http.MethodPost, "/cluster/flush", "")

	must(t, fleet.Pause(t.Context(), *keyWait))
	for key, size := range map[string]int{"a": 1000, "b": 733} {
		if *keyWait == 0 {
			key = "replay of " + key
		}
		// A key that is still known would give only unknown counts.
		if sums := s.produce(key, all, size, 0); sums["present"] == 0 || sums["present"]+sums["unknown"] != len(all) {
			t.Errorf("the replay reports %v, want %d present", sums, len(all))
		}
	}
	s.importFile(path)

	l := newLedger(t)
	for batch := range slices.Chunk(slices.Concat(leaving, all, all), 1000) {
		l.insert(t, batch)
	}
	l.exec(t, "DELETE FROM order_cents WHERE customer = 'leaving-0'")
	for _, sql := range []string{
		"SELECT count(*), sum(value)::bigint FROM order_cents",
		"SELECT customer, count(*), sum(value)::bigint FROM order_cents GROUP BY 1 ORDER BY 1",
		"SELECT left(__id__::text, 2), max(__id__::text), sum(value)::bigint FROM order_cents GROUP BY 1 ORDER BY 1",
	} {
		want, err := query(t, l.conn, sql)
		must(t, err)
		t.Logf("%s: %.30q", sql, want)
		for _, n := range f.Nodes {
			expecting(t, server{Process: n.Process}.connect(t, node.Token))(sql, want)
		}
	}
	must(t, fleet.Await(t.Context(), time.Minute, f.Nodes[0].Verify))
}

// BenchmarkEvents stores events with UUIDs in batches of 1,000 in one node and in PostgreSQL, and then replays them.
// The CPU time includes a flush or checkpoint. The bytes are those of tables and indexes, without write-ahead logs.
func BenchmarkEvents(b *testing.B) {
	all, dir := orders(testseed.Cases(b, 1_000_000), "customer-", 1000), b.TempDir()
	l := newLedger(b, "fsync=on")
	p, err := node.Start(b.Context(), nodetest.Binary(), dir, "AUTH_TOKEN="+node.Token)
	must(b, err)
	b.Cleanup(p.Kill)
	s := server{Process: p, http: p.NewClient(1).WithTimeout(10 * time.Minute)}
	b.Logf("%s, process %d", p.URL, p.PID())
	report := func(unit string, own, peer float64) {
		b.ReportMetric(own/float64(len(all)), unit)
		b.ReportMetric(peer/float64(len(all)), unit+"-postgres")
	}
	for _, pass := range []string{"new", "replay"} {
		own, peer := s.cpu(), cpuOfTree(l.PID)
		for batch := range slices.Chunk(all, 1000) {
			l.insert(b, batch)
			response, err := s.http.Do(b.Context(), http.MethodPost, "/metrics", string(ndjson(batch)),
				"Content-Type", "application/x-ndjson")
			if err != nil || response.Status != http.StatusCreated {
				b.Fatal(response.Body, err)
			}
		}
		l.exec(b, "CHECKPOINT")
		s.post(b, "/cluster/flush", "")
		report("cpu-ns/"+pass, float64(s.cpu()-own), float64(cpuOfTree(l.PID)-peer))
	}
	var own, peer int64
	must(b, l.conn.QueryRow(b.Context(), "SELECT pg_total_relation_size('order_cents')").Scan(&peer))
	must(b, filepath.Walk(filepath.Join(dir, "shards"), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			own += info.Size()
		}
		return err
	}))
	report("bytes/event", float64(own), float64(peer))
	got := s.post(b, "/sql?format=csv", "SELECT count(*) n FROM order_cents")
	if got != fmt.Sprintf("n\n%d\n", len(all)) {
		b.Fatalf("the node has %q events, want %d", got, len(all))
	}
}
