package engine_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// open returns a connection to a new instance, and the directory that it may use.
func open(t *testing.T) (*engine.Conn, string) {
	t.Helper()
	directory := t.TempDir()
	c, _ := connect(t, directory)
	return c, directory
}

func connect(t *testing.T, directory string) (*engine.Conn, *engine.Instance) {
	t.Helper()
	instance, err := engine.Open(engine.Options{
		Directory: directory, TempDirectory: filepath.Join(t.TempDir(), "temp"),
		TempBytesMax: 64 << 20, MemoryBytesMax: 128 << 20, Threads: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(instance.Close)
	c, err := instance.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, instance
}

func TestClosed(t *testing.T) {
	c, directory := open(t)
	outside := filepath.Join(t.TempDir(), "secret.txt")
	if err := os.WriteFile(outside, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, rejected := range []string{
		"SELECT * FROM read_text(" + engine.QuoteString(outside) + ")",
		"SELECT * FROM read_csv(" + engine.QuoteString(outside) + ")",
		"SELECT * FROM glob(" + engine.QuoteString(filepath.Dir(outside)+"/*") + ")",
		"COPY (SELECT 1) TO " + engine.QuoteString(outside+".csv"),
		"ATTACH " + engine.QuoteString(outside+".duckdb"),
		"ATTACH " + engine.QuoteString(directory+"/../x.duckdb"),
		"EXPORT DATABASE " + engine.QuoteString(filepath.Dir(outside)),
		"INSTALL httpfs",
		"LOAD httpfs",
		"SET threads = 1",
		"SET enable_external_access = true",
		"SET lock_configuration = false",
		"RESET allowed_directories",
	} {
		if err := c.Exec(t.Context(), rejected); err == nil {
			t.Errorf("%s: done, want rejected", rejected)
		}
	}
	inside := filepath.Join(directory, "a.duckdb")
	for _, allowed := range []string{
		"ATTACH " + engine.QuoteString(inside) + " AS a (BLOCK_SIZE 65536)",
		"CREATE TABLE a.t(x BIGINT)",
		"CHECKPOINT a",
		"DETACH a",
	} {
		if err := c.Exec(t.Context(), allowed); err != nil {
			t.Errorf("%s: %v", allowed, err)
		}
	}
}

func TestInterrupt(t *testing.T) {
	c, _ := open(t)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := c.Query(ctx, "SELECT count(*) FROM range(10000000) a, range(10000000) b", nil, nil)
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("err=%v, want %v", err, context.DeadlineExceeded)
	}
	var sum int64
	err = c.Query(t.Context(), "SELECT $1 + $2", []any{int64(40), int64(2)}, func(chunk engine.DataChunk) error {
		sum = chunk.Int64s(0)[0]
		return nil
	})
	if err != nil || sum != 42 {
		t.Fatalf("next statement: %d, %v, want 42", sum, err)
	}
}

func TestOutOfMemory(t *testing.T) {
	c, _ := open(t)
	err := c.Query(t.Context(), "SELECT list(i) FROM range(100000000) t(i)", nil, nil)
	var e *engine.Error
	if !errors.As(err, &e) || !e.IsOutOfMemory() || e.IsFatal() {
		t.Fatalf("err=%v, want out of memory, not fatal", err)
	}
	if err := c.Exec(t.Context(), "SELECT 1"); err != nil {
		t.Fatalf("next statement: %v", err)
	}
}

// TestAppend appends strings of all lengths in several batches, and once keeps them and once drops them.
func TestAppend(t *testing.T) {
	c, directory := open(t)
	ctx := t.Context()
	for _, statement := range []string{
		"ATTACH " + engine.QuoteString(filepath.Join(directory, "a.duckdb")) + " AS a",
		"CREATE TABLE a.t(n BIGINT NOT NULL, f DOUBLE NOT NULL, s VARCHAR NOT NULL, b BLOB NOT NULL)",
	} {
		if err := c.Exec(ctx, statement); err != nil {
			t.Fatal(err)
		}
	}
	rows := 2*engine.RowsMax() + 7
	text := func(i int) string { return strings.Repeat("é'\";--", i%40) }
	for _, keep := range []bool{false, true} {
		a, err := c.Appender("a", "t")
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < rows; {
			b, n := a.Batch(), min(rows-i, engine.RowsMax())
			for row := range n {
				b.Int64s(0)[row], b.Float64s(1)[row] = int64(i+row), float64(i+row)/4
				b.SetString(2, row, text(i+row))
				b.SetString(3, row, "\x00\xff")
			}
			if err := a.Append(ctx, n); err != nil {
				t.Fatal(err)
			}
			i += n
		}
		if err := a.Close(ctx, keep); err != nil {
			t.Fatal(err)
		}
	}
	seen := 0
	err := c.Query(ctx, "SELECT n, f, s, b FROM a.t ORDER BY n", nil, func(chunk engine.DataChunk) error {
		for row := range chunk.Rows() {
			n, f, s, b := chunk.Int64s(0)[row], chunk.Float64s(1)[row], chunk.StringAt(2, row), chunk.StringAt(3, row)
			if n != int64(seen) || f != float64(seen)/4 || s != text(seen) || b != "\x00\xff" {
				t.Fatalf("row %d: %d %v %q %q", seen, n, f, s, b)
			}
			seen++
		}
		return nil
	})
	if err != nil || seen != rows {
		t.Fatalf("%d rows, %v, want %d", seen, err, rows)
	}
}

// TestStatementsAreCached runs more statements than a connection caches, twice, and one with wrong arguments.
func TestStatementsAreCached(t *testing.T) {
	tier.Slow(t)
	c, _ := open(t)
	for i := range 200 {
		got := int64(-1)
		err := c.Query(t.Context(), "SELECT len($1) + "+strings.Repeat("1 + ", i%100)+"0", []any{[]int64{7, 8, 9}},
			func(chunk engine.DataChunk) error {
				got = chunk.Int64s(0)[0]
				return nil
			})
		if want := int64(3 + i%100); err != nil || got != want {
			t.Fatalf("statement %d: %d, %v, want %d", i, got, err, want)
		}
	}
	if err := c.Query(t.Context(), "SELECT $1", nil, nil); err == nil {
		t.Fatal("a missing argument was taken")
	}
	if err := c.Query(t.Context(), "SELECT $1", []any{struct{}{}}, nil); err == nil {
		t.Fatal("an argument of an unknown type was taken")
	}
}

func TestTransactRollsBack(t *testing.T) {
	c, _ := open(t)
	ctx := t.Context()
	if err := c.Exec(ctx, "CREATE TABLE t(n BIGINT)"); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("no")
	insert := func() error { return c.Exec(ctx, "INSERT INTO t VALUES (1)") }
	for what, err := range map[string]error{
		"body":   c.Transact(ctx, func() error { return errors.Join(insert(), failure) }),
		"commit": c.TransactAround(ctx, insert, func(func() error) error { return failure }),
	} {
		if !errors.Is(err, failure) {
			t.Fatalf("%s: err=%v, want %v", what, err, failure)
		}
	}
	count := int64(-1)
	if err := c.Query(ctx, "SELECT count(*) FROM t", nil, func(chunk engine.DataChunk) error {
		count = chunk.Int64s(0)[0]
		return nil
	}); err != nil || count != 0 {
		t.Fatalf("count=%d, %v, want 0", count, err)
	}
}

// TestStatementsSeeNewRows repeats the same statements while two connections alternately add rows to a table: no result
// may be outdated.
func TestStatementsSeeNewRows(t *testing.T) {
	directory := t.TempDir()
	first, instance := connect(t, directory)
	second, err := instance.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	ctx := t.Context()
	for _, statement := range []string{
		"ATTACH " + engine.QuoteString(filepath.Join(directory, "a.duckdb")) + " AS a",
		"CREATE TABLE a.t(n BIGINT NOT NULL, gen BIGINT NOT NULL)",
		"CHECKPOINT a",
	} {
		if err := first.Exec(ctx, statement); err != nil {
			t.Fatal(err)
		}
	}
	const rows = 1500
	for gen := range int64(30) {
		writer, reader := first, second
		if gen%2 == 1 {
			writer, reader = second, first
		}
		if err := writer.Transact(ctx, func() error {
			checkGenerations(ctx, t, writer, rows, gen)
			return appendGeneration(ctx, writer, rows, gen)
		}); err != nil {
			t.Fatal(err)
		}
		if err := writer.Exec(ctx, "CHECKPOINT a"); err != nil {
			t.Fatal(err)
		}
		if gen%5 == 0 {
			checkGenerations(ctx, t, reader, rows, gen+1)
		}
	}
}

func appendGeneration(ctx context.Context, c *engine.Conn, rows int, gen int64) error {
	a, err := c.Appender("a", "t")
	if err != nil {
		return err
	}
	b := a.Batch()
	for i := range rows {
		b.Int64s(0)[i], b.Int64s(1)[i] = int64(i), gen
	}
	err = a.Append(ctx, rows)
	return errors.Join(err, a.Close(ctx, err == nil))
}

func checkGenerations(ctx context.Context, t *testing.T, c *engine.Conn, rows, generations int64) {
	t.Helper()
	check := func(want int64, text string, args ...any) {
		t.Helper()
		err := c.Query(ctx, text, args, func(chunk engine.DataChunk) error {
			if got := chunk.Int64s(0)[0]; got != want {
				t.Errorf("%s %v: %d, want %d", text, args, got, want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	check(generations*rows, "SELECT count(*) FROM a.t")
	if generations > 0 {
		check(generations-1, "SELECT max(gen) FROM a.t")
		check(generations-1, "SELECT max(gen) FROM a.t WHERE gen <= $1", int64(1000))
	}
	check(generations*rows, "SELECT count(*) FROM a.t WHERE gen <= $1 AND n >= $2", int64(1000), int64(0))
	check(generations*rows,
		"SELECT count(*) FROM (SELECT n FROM a.t WHERE gen <= $1 UNION ALL SELECT n FROM a.t WHERE n < $2)",
		int64(1000), int64(0))
	for upTo := range min(generations, 4) {
		check((upTo+1)*rows, "SELECT count(*) FROM a.t WHERE gen <= $1 AND n >= $2", upTo, int64(0))
		check((upTo+1)*rows,
			"SELECT count(*), max(n) FROM (SELECT n FROM a.t WHERE gen <= $1 UNION ALL SELECT n FROM a.t WHERE n < $2)",
			upTo, int64(0))
		check(upTo, "SELECT max(gen) FROM a.t WHERE gen <= $1", upTo)
	}
}

// TestCanceledTransaction cancels transactions around their start. None may stay open on the connection.
func TestCanceledTransaction(t *testing.T) {
	c, _ := open(t)
	for i := range 5000 {
		delay := time.Duration(i%100) * time.Microsecond
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() { result <- c.Transact(ctx, func() error { return nil }) }()
		for began := time.Now(); time.Since(began) < delay; { // timers are too coarse
			runtime.Gosched()
		}
		cancel()
		if err := <-result; err != nil && !errors.Is(err, context.Canceled) {
			t.Fatalf("Transact canceled after %v: %v", delay, err)
		}
	}
}

func TestNoTPCGenerators(t *testing.T) {
	c, _ := open(t)
	const text = "SELECT function_name FROM duckdb_functions() WHERE regexp_matches(function_name, 'tpc|dbgen|dsdgen')"
	err := c.Query(t.Context(), text, nil, func(chunk engine.DataChunk) error {
		return errors.New(chunk.StringAt(0, 0) + " is linked")
	})
	if err != nil {
		t.Error(err)
	}
}

// TestThreadPools fails if DuckDB gets another pool, or one of its own size.
func TestThreadPools(t *testing.T) {
	c, _ := open(t)
	var got string
	err := c.Query(t.Context(), "SELECT string_agg(name || '=' || value, ' ' ORDER BY name) FROM duckdb_settings() "+
		"WHERE name LIKE '%threads'", nil, func(chunk engine.DataChunk) error {
		got = chunk.StringAt(0, 0)
		return nil
	})
	const want = "allocator_background_threads=false async_threads=0 external_threads=1 pin_threads=auto threads=1 " +
		"worker_threads=1"
	if got != want || err != nil {
		t.Errorf("%s, %v, want %s", got, err, want)
	}
}
