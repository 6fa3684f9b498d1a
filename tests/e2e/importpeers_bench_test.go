package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/pgserver"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// BenchmarkTableBesidePeers loads a CSV file of a million rows into a node, PostgreSQL and VictoriaMetrics, and compares
// the CPU time of client and server until the rows are in their final files. CASES=10 has ten million.
func BenchmarkTableBesidePeers(b *testing.B) {
	rows := testseed.Cases(b, 1_000_000)
	path := writeTable(b, rows)
	for b.Loop() {
		ours := loadNode(b, path, rows)
		b.ReportMetric(ours.Seconds()/loadPostgres(b, path, rows).Seconds(), "x-postgres")
		b.ReportMetric(ours.Seconds()/loadVictoria(b, path, rows).Seconds(), "x-victoria")
	}
}

// writeTable returns a file with the readings of 100 sensors.
func writeTable(b *testing.B, rows int) string {
	b.Helper()
	file, err := os.Create(filepath.Join(b.TempDir(), "watts.csv"))
	if err != nil {
		b.Fatal(err)
	}
	out := bufio.NewWriter(file)
	_, _ = out.WriteString("time,sensor,watts\n") // Flush returns the error.
	for i := range rows {
		at := time.Unix(1_750_000_000+int64(i/100*300), 0).UTC()
		_, _ = fmt.Fprintf(out, "%s,s%d,%d\n", at.Format(time.RFC3339), i%100, i*7919%4001)
	}
	if err := errors.Join(out.Flush(), file.Close()); err != nil {
		b.Fatal(err)
	}
	return file.Name()
}

// measureClient runs a command whose output must contain a text.
func measureClient(b *testing.B, want, program string, args ...string) (cpu time.Duration, peakBytes int64) {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), program, args...)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		b.Fatalf("%s: %v: %s", program, err, out)
	}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		peakBytes = usage.Maxrss << 10
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), peakBytes
}

func loadNode(b *testing.B, path string, rows int) time.Duration {
	b.Helper()
	p, err := node.Start(b.Context(), nodetest.Binary(), b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer p.Kill()
	began := node.CPUOf(p.PID())
	command, peak := measureClient(b, fmt.Sprintf("stored %d ", rows), nodetest.Binary(),
		"import", path, "--server", p.URL, "--token", node.Token)
	stored := node.CPUOf(p.PID())
	measureClient(b, "", nodetest.Binary(), "flush", "--server", p.URL, "--token", node.Token)
	flushed := node.CPUOf(p.PID())
	b.ReportMetric(command.Seconds(), "command-cpu-s")
	b.ReportMetric((stored - began).Seconds(), "node-cpu-s")
	b.ReportMetric((flushed - stored).Seconds(), "flush-cpu-s")
	b.ReportMetric(float64(peak>>20), "command-MiB")
	if memory, err := node.MemoryOf(p.PID()); err == nil {
		b.ReportMetric(float64(memory.Peak>>20), "node-MiB")
	}
	return command + flushed - began
}

func loadPostgres(b *testing.B, path string, rows int) time.Duration {
	b.Helper()
	server, psql := pgserver.Start(b), tool.File(b, "/usr/bin/psql", "postgresql-client")
	used := func() (total time.Duration) {
		for _, pid := range node.WithChildren([]int{server.PID}) {
			total += node.CPUOf(pid)
		}
		return total + node.CPUOfEndedChildren(server.PID)
	}
	began := used()
	client, _ := measureClient(b, fmt.Sprint("COPY ", rows), psql, server.URL,
		"-c", "CREATE TABLE watts (time timestamptz, sensor text, watts float8)",
		"-c", "CREATE INDEX ON watts (sensor, time)",
		"-c", `\copy watts FROM '`+path+`' CSV HEADER`, "-c", "CHECKPOINT")
	total := client + used() - began
	b.ReportMetric(total.Seconds(), "postgres-cpu-s")
	return total
}

func loadVictoria(b *testing.B, path string, rows int) time.Duration {
	b.Helper()
	address, err := fleet.FreeAddress(b.Context(), fleet.Loopback)
	if err != nil {
		b.Fatal(err)
	}
	p, err := node.Spawn(b.Context(), tool.File(b, "/usr/bin/victoria-metrics", "victoria-metrics"), nil,
		"-httpListenAddr="+address, "-storageDataPath="+b.TempDir(), "-retentionPeriod=100y")
	if err != nil {
		b.Fatal(err)
	}
	defer p.Kill()
	c := node.NewClient("http://"+address, 1)
	defer c.Close()
	await := func(path, want string) {
		if err := fleet.Await(b.Context(), time.Minute, func(ctx context.Context) error {
			r, err := c.Do(ctx, http.MethodGet, path, "")
			if err == nil && !strings.Contains(r.Body, want) {
				return fmt.Errorf("%s lacks %q", path, want)
			}
			return err
		}); err != nil {
			b.Fatal(err)
		}
	}
	await("/health", "OK")
	began := node.CPUOf(p.PID())
	// It takes no header.
	client, _ := measureClient(b, "", "sh", "-c", `tail -n +2 "$0" | curl -fsS -X POST -T - "$1"`, path,
		"http://"+address+"/api/v1/import/csv?format=1:time:rfc3339,2:label:sensor,3:metric:watts")
	await("/metrics", fmt.Sprintf("vm_rows_added_to_storage_total %d\n", rows))
	await("/internal/force_flush", "")
	total := client + node.CPUOf(p.PID()) - began
	b.ReportMetric(total.Seconds(), "victoria-cpu-s")
	return total
}
