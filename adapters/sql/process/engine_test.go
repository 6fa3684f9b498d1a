package process_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/ipc"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

func TestMain(m *testing.M) {
	runProbeIfRequested()
	if process.IsChild(os.Args[1:]) {
		os.Exit(process.RunChild())
	}
	goleak.VerifyTestMain(m)
}

func run(ctx context.Context, t *testing.T, s source, text string, format statement.Format) (string, error) {
	t.Helper()
	return runOn(ctx, t, newEngine(t), s, text, format)
}

func newEngine(t *testing.T) *process.Engine {
	t.Helper()
	return process.New(process.Options{
		MemoryBytesMax: 128 << 20, Threads: 2,
		Failed:            func(err error) { t.Log(err) },
		SandboxIncomplete: func(missing []string) { t.Logf("this kernel has no %v", missing) },
	})
}

func runOn(
	ctx context.Context, t *testing.T, e *process.Engine, s source, text string, format statement.Format,
) (string, error) {
	t.Helper()
	parsed, err := statement.New(text, format)
	if err != nil {
		t.Fatal(err)
	}
	var result bytes.Buffer
	err = e.RunStatement(ctx, parsed, s, &result)
	return result.String(), err
}

func TestStatementsRunInAProcess(t *testing.T) {
	got, err := run(t.Context(), t, source{},
		"SELECT host, sum(value) AS sum, max(time) AS last, 'nan'::DOUBLE AS \"NaN\" FROM cpu GROUP BY host "+
			"ORDER BY host", statement.JSON)
	want := `[
	{"host":"a","sum":21.0,"last":"1970-01-01T00:00:08.000000Z","NaN":null},
	{"host":"b","sum":21.0,"last":"1970-01-01T00:00:08.000000Z","NaN":null}
]
`
	if got != want || err != nil {
		t.Errorf("%s%v, want\n%s", got, err, want)
	}
	got, err = run(t.Context(), t, source{}, "SELECT * FROM cpu", statement.Parquet)
	if !strings.HasPrefix(got, "PAR1") || !strings.HasSuffix(got, "PAR1") || err != nil {
		t.Errorf("%.20q…, %v, want a Parquet file", got, err)
	}
	got, err = run(t.Context(), t, source{}, "SELECT * FROM cpu", statement.Arrow)
	if stream, failed := ipc.NewReader(strings.NewReader(got)); err != nil || failed != nil || !stream.Next() ||
		stream.RecordBatch().NumCols() != 3 {
		t.Errorf("%.20q…, %v, %v, want a stream of Arrow", got, err, failed)
	}
	if _, err = run(t.Context(), t, source{}, "SELECT * FROM mem",
		statement.JSON); fault.KindOf(err) != fault.NotFound {
		t.Errorf("%v, want NotFound", err)
	}
	_, err = run(t.Context(), t, source{scanFailure: errNoQuorum}, "SELECT * FROM cpu", statement.JSON)
	if !errors.Is(err, errNoQuorum) {
		t.Errorf("%v, want the error of the source", err)
	}
}

var errNoQuorum = fault.New(fault.Unavailable, "no_quorum", "a shard has no quorum")

// TestAggregationsFallBackToScans runs one statement over partials, and over samples when the partials exceed a limit.
func TestAggregationsFallBackToScans(t *testing.T) {
	const text = `SELECT time_bucket('4s', time) AS t, count(*), avg(value)::DOUBLE / 1e1, arg_min(value, time) AS first
		FROM public.cpu WHERE public.cpu.time > '1970-01-01' AND value <> 5 GROUP BY ALL ORDER BY t`
	const want = `t,count_star(),"(CAST(avg(""value"") AS DOUBLE) / CAST(10.0 AS DOUBLE))",first
1970-01-01T00:00:00.000000Z,4,0.25,2.0
1970-01-01T00:00:04.000000Z,2,0.4,4.0
1970-01-01T00:00:08.000000Z,2,0.6,6.0
`
	for _, s := range []source{{scanFailure: errNoQuorum}, {aggregateFailure: aggregate.ErrTooManyCells}} {
		s.warn = func(warnings []string) {
			if len(warnings) > 0 {
				t.Errorf("%q, want no warning", warnings)
			}
		}
		if got, err := run(t.Context(), t, s, text, statement.CSV); got != want || err != nil {
			t.Errorf("%+v:\n%s%v, want\n%s", s, got, err, want)
		}
	}
	_, err := run(t.Context(), t, source{aggregateFailure: errNoQuorum}, text, statement.CSV)
	if !errors.Is(err, errNoQuorum) {
		t.Errorf("%v, want %v", err, errNoQuorum)
	}
}

func TestPromQLResultsAreBounded(t *testing.T) {
	const text = "SELECT job, count(*) AS n FROM promql('up') GROUP BY job"
	got, err := run(t.Context(), t, source{results: 2}, text, statement.CSV)
	if got != "job,n\nnode,20000\n" || err != nil {
		t.Errorf("%s%v, want 20000 points", got, err)
	}
	_, err = run(t.Context(), t, source{results: 1000}, text, statement.CSV)
	if !errors.Is(err, statement.ErrTooLarge) {
		t.Errorf("%v, want %v", err, statement.ErrTooLarge)
	}
}

// TestLoneStatementUsesAllMemory computes a median whose values take more than the memory of one statement.
func TestLoneStatementUsesAllMemory(t *testing.T) {
	s, err := statement.New("SELECT median(range) AS m FROM range(8000000)", statement.CSV)
	var got strings.Builder
	if err == nil {
		e := process.New(process.Options{MemoryBytesMax: 64 << 20, Threads: 1})
		err = e.RunStatement(t.Context(), s, source{}, &got)
	}
	if want := "m\n3999999.5\n"; got.String() != want || err != nil {
		t.Errorf("%q, %v, want %q", got.String(), err, want)
	}
}

// TestRunawayStatementsEnd covers statements that would exhaust a machine's memory or run forever.
func TestRunawayStatementsEnd(t *testing.T) {
	tier.Slow(t)
	tool.NeedLinux(t, "the memory limit of a process")
	for _, text := range []string{
		"SELECT length(repeat('a', 4000000000))",
		"SELECT len(range(1000000000))",
		"SELECT string_agg(repeat('x', 1000000), '') FROM range(100000)",
		"SELECT a.range AS a, b.range AS b FROM range(1000000) a, range(1000000) b ORDER BY a.range * b.range",
	} {
		_, err := run(t.Context(), t, source{}, text, statement.JSON)
		if !errors.Is(err, statement.ErrTooLarge) {
			t.Errorf("%s\n%v, want %v", text, err, statement.ErrTooLarge)
		}
	}
	for _, text := range []string{
		// keeps its rows, so memory may run out first
		"WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT 1 - n FROM r) SELECT count(*) FROM r",
		endless,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		if _, err := run(ctx, t, source{}, text, statement.JSON); !errors.Is(err, context.DeadlineExceeded) &&
			!errors.Is(err, statement.ErrTooLarge) {
			t.Errorf("%s\n%v, want it ended by its deadline or its memory", text, err)
		}
		cancel()
	}
}

const endless = "SELECT count(*) FROM range(1000000000) a, range(1000000000) b WHERE a.range * b.range = 7"

// TestProcessEndsWithItsNode closes a process's input, as the kernel does when the node is killed.
func TestProcessEndsWithItsNode(t *testing.T) {
	requests, asksOfProcess, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = requests.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], process.Command)
	cmd.ExtraFiles = []*os.File{asksOfProcess}
	messages, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	err = cmd.Start()
	_ = asksOfProcess.Close()
	if err != nil {
		t.Fatal(err)
	}
	w, setup := wire.NewWriter(messages), wire.Setup{MemoryBytesMax: 128 << 20, ProcessBytesMax: 1 << 30, Threads: 2}
	if err := errors.Join(w.Send(setup), w.Send(wire.Start{Text: endless, Format: statement.JSON})); err != nil {
		t.Fatal(err)
	}
	if err := messages.Close(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); ctx.Err() != nil || cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("%v, want it to exit with code 1", err)
	}
}

// BenchmarkSmallStatement measures the fixed cost of a statement in the sandbox, with and without a new process.
func BenchmarkSmallStatement(b *testing.B) {
	for name, text := range map[string]string{
		"constant": "SELECT 1", "pushdown": "SELECT host, count(*) AS n, avg(value) AS mean FROM cpu GROUP BY host",
	} {
		b.Run(name+"/new", func(b *testing.B) { benchmarkStatement(b, text, "") })
		b.Run(name+"/reused", func(b *testing.B) { benchmarkStatement(b, text, "caller") })
	}
}

func benchmarkStatement(b *testing.B, text, caller string) {
	b.Helper()
	s, errText := statement.New(text, statement.JSON)
	s, errOptions := s.With(statement.Options{Caller: caller})
	e := process.New(process.Options{
		MemoryBytesMax: 128 << 20, Threads: 2, IdleBytesMax: process.IdleProcessBytesMax,
		Failed: func(err error) { b.Error(err) }, SandboxIncomplete: func(missing []string) { b.Log(missing) },
	})
	var before, after syscall.Rusage
	err := errors.Join(errText, errOptions, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &before))
	for b.Loop() {
		if err := e.RunStatement(b.Context(), s, source{}, io.Discard); err != nil {
			b.Fatal(err)
		}
	}
	stopped, stop := context.WithCancel(b.Context())
	stop() // only the time of processes that have ended is reported
	if err := errors.Join(err, e.Run(stopped), syscall.Getrusage(syscall.RUSAGE_CHILDREN, &after)); err != nil {
		b.Fatal(err)
	}
	used := after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano()
	b.ReportMetric(float64(used)/1e6/float64(b.N), "cpu-ms/op")
}

func TestWarningsOfPromQLReachTheClient(t *testing.T) {
	var got []string
	s := source{results: 1, warnings: []string{"samples were dropped"}, warn: func(w []string) { got = w }}
	_, err := run(t.Context(), t, s, "FROM promql('a') UNION ALL FROM promql('b')", statement.CSV)
	if err != nil || len(got) != 1 || got[0] != s.warnings[0] {
		t.Errorf("%q, %v, want %q", got, err, s.warnings)
	}
}
