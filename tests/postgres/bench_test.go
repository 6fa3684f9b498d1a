package postgres

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// cpu returns the CPU time of the server and all its sandboxes.
func (s server) cpu() time.Duration { return cpuOfTree(s.PID()) }

func cpuOfTree(parent int) time.Duration {
	total := node.CPUOfEndedChildren(parent)
	for _, pid := range node.WithChildren([]int{parent}) {
		total += node.CPUOf(pid)
	}
	return total
}

// BenchmarkMillionRows compares the server's CPU time for a large result: by pgx with binary and with text values, and
// as CSV over HTTP.
func BenchmarkMillionRows(b *testing.B) {
	const count, sql = 1_000_000, "SELECT time, value, host FROM load"
	s := start(b)
	s.write(b, count, func(i int) string {
		return fmt.Sprintf("load,host=web-%d value=%v %d", i%100, float64(i*7919%10000)/100,
			first.Add(time.Duration(i/100)*15*time.Second).UnixNano())
	})
	conn := s.connect(b, node.Token)
	byPgx := func(mode pgx.QueryExecMode) (read int) {
		rows, _ := conn.Query(b.Context(), sql, mode) // rows has the error
		_, err := pgx.ForEachRow(rows, []any{new(time.Time), new(float64), new(string)}, func() error {
			read++
			return nil
		})
		must(b, err)
		return read
	}
	readers := map[string]func() int{
		"csv":    func() int { return strings.Count(s.post(b, "/sql?format=csv", sql), "\n") - 1 },
		"binary": func() int { return byPgx(pgx.QueryExecModeCacheStatement) },
		"text":   func() int { return byPgx(pgx.QueryExecModeSimpleProtocol) },
	}
	readers["csv"]() // starts the sandbox
	spent := map[string]float64{}
	for b.Loop() {
		for name, read := range readers {
			before := s.cpu()
			if got := read(); got != count {
				b.Fatalf("%s has %d rows, want %d", name, got, count)
			}
			spent[name] += (s.cpu() - before).Seconds()
		}
	}
	b.ReportMetric(1000*spent["csv"]/float64(b.N), "csv-cpu-ms")
	b.ReportMetric(spent["binary"]/spent["csv"], "binary/csv")
	b.ReportMetric(spent["text"]/spent["csv"], "text/csv")
}
