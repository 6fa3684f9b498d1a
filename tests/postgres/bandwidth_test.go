package postgres

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// BenchmarkBandwidth computes a month's 95th percentile of 5-minute rates, with the query memory of a node that has
// 2 GiB. It compares the CPU time of all processes with that of GET /aggregate for the rates alone. A switch has 100
// ports, and several are billed one after the other. Of four nodes, the gateway has no replicas.
func BenchmarkBandwidth(b *testing.B) {
	for _, size := range []struct{ nodes, switches int }{{1, 1}, {4, 1}, {1, 10}} {
		b.Run(fmt.Sprintf("nodes=%d/ports=%d", size.nodes, size.switches*portsPerSwitch), func(b *testing.B) {
			benchmarkBandwidth(b, size.nodes, size.switches)
		})
	}
}

const (
	portsPerSwitch = 100

	ratesOfSwitch = "/aggregate?metric=bytes_total&agg=rate&window=5m&fill=null&group_by=port&from=2025-03&to=2025-03" +
		"&tag.switch=%d"
	billOfSwitches = `SELECT port, round(quantile_disc(rate, 0.95), 3) AS p95
		FROM aggregate('bytes_total', agg := 'rate', every := '5m', fill := 'null', group_by := 'port',
			since := '2025-03', until := '2025-03', "match.switch" := '%v')
		GROUP BY port ORDER BY port::INT`
)

// writePorts stores March for some ports. Each runs once at each speed from port+1 to port+8,928 bytes a second, so
// its 95th percentile is port+8,482.
func (s server) writePorts(b *testing.B, ports int) {
	b.Helper()
	const windows = 31 * 288
	march, totals := time.Date(2025, 3, 1, 0, 0, 0, 0, time.UTC), make([]int, ports)
	s.write(b, (windows+1)*ports, func(i int) string {
		port, window := i%ports, i/ports
		totals[port] += 300 * (port + 1 + window*7919%windows)
		return fmt.Sprintf("bytes_total,port=%d,switch=%d value=%d %d", port, port/portsPerSwitch, totals[port],
			march.Add(time.Duration(window)*5*time.Minute).UnixNano())
	})
	s.post(b, "/cluster/flush", "")
}

func (s server) checkBill(b *testing.B, number int) {
	b.Helper()
	want := []string{"port,p95"}
	for port := number * portsPerSwitch; port < (number+1)*portsPerSwitch; port++ {
		want = append(want, fmt.Sprintf("%d,%d.0", port, port+8482))
	}
	if got := s.post(b, "/sql?format=csv", fmt.Sprintf(billOfSwitches, number)); got != strings.Join(want, "\n")+"\n" {
		b.Fatalf("the bill is %s, want %s", got, want)
	}
}

func benchmarkBandwidth(b *testing.B, nodes, switches int) {
	b.Helper()
	f, err := fleet.New(b.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: b.TempDir(), Workers: nodes - 1, Direct: true,
		Environment: []string{"QUERY_MEMORY_LIMIT=256MiB", "QUERY_TIMEOUT=10m"},
	})
	must(b, err)
	b.Cleanup(func() { _ = f.Close() })
	must(b, f.Start(b.Context()))
	s := server{Process: f.Nodes[0].Process, http: f.Nodes[0].Client.WithTimeout(10 * time.Minute)}
	s.writePorts(b, switches*portsPerSwitch)
	if switches > 1 {
		all, err := s.http.Do(b.Context(), http.MethodPost, "/sql", fmt.Sprintf(billOfSwitches, ".*"),
			"Content-Type", "text/plain")
		if err != nil || all.Status != http.StatusUnprocessableEntity {
			b.Fatalf("all ports at once: %d %.300s %v, want a limit", all.Status, all.Body, err)
		}
		b.Log("all ports at once:", all.Body)
	}
	s.checkBill(b, 0) // starts the sandbox
	cpu := func() (total time.Duration) {
		for _, n := range f.Nodes {
			total += cpuOfTree(n.Process.PID())
		}
		return total
	}
	var bySQL, byAPI time.Duration
	for b.Loop() {
		for number := range switches {
			before := cpu()
			s.checkBill(b, number)
			between := cpu()
			rates, err := s.http.Do(b.Context(), http.MethodGet, fmt.Sprintf(ratesOfSwitch, number), "",
				"Accept-Encoding", "identity")
			if err != nil || rates.Status != http.StatusOK {
				b.Fatalf("GET /aggregate: %d %.300s %v", rates.Status, rates.Body, err)
			}
			bySQL += between - before
			byAPI += cpu() - between
		}
	}
	memory, err := node.MemoryOf(s.PID())
	must(b, err)
	b.ReportMetric(float64(memory.Peak>>20), "gateway-peak-MiB")
	b.ReportMetric(1000*bySQL.Seconds()/float64(b.N), "sql-cpu-ms")
	b.ReportMetric(bySQL.Seconds()/byAPI.Seconds(), "sql/api")
}
