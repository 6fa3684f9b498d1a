package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	meterRounds = 7
	meterYear   = "&from=2025&to=2025&timezone=Europe/Rome"
)

// meterQueries are the requests of BenchmarkMeters. Those without a range are for meterYear.
var meterQueries = []struct{ name, query string }{
	{"daily sum with where", "metric=watts&agg=sum&where=value>100&window=1d&group_by=meter"},
	{"daily integral", "metric=watts&agg=integral&hold=1h&window=1d&group_by=meter"},
	{"daily duration with where", "metric=watts&agg=duration&hold=1h&where=value>100&window=1d&group_by=meter"},
	{"daily avg", "metric=watts&window=1d&group_by=meter"},
	{"daily avg of the top 5", "metric=watts&window=1d&group_by=meter&top=5"},
	{"daily increase", "metric=joules&agg=increase&window=1d&group_by=meter"},
	{"daily rate", "metric=joules&agg=rate&window=1d&group_by=meter"},
	{"hourly rate of all", "metric=joules&agg=rate&window=1h"},
	{"rate of all", "metric=joules&agg=rate"},
	{"rate of a past day", "metric=joules&agg=rate&window=1h&from=2025-06-10&to=2025-06-10"},
	{"sparse rate, last hour", "metric=calls&agg=rate&window=5m&from=-1h&to=now"},
	{"sparse rate, last day", "metric=calls&agg=rate&window=1h&from=-1d&to=now"},
	{"sparse rate, past hour", "metric=calls&agg=rate&window=5m&from=-241h&to=-240h"},
	{"sparse rate, past day", "metric=calls&agg=rate&window=1h&from=-11d&to=-10d"},
}

// BenchmarkMeters aggregates a year of meters on a node with the memory limits of a machine of 2 GiB. It prints the
// median CPU time of each request. Versions take turns, so that they see the same machine.
func BenchmarkMeters(b *testing.B) {
	nodes := []*node.Process{startMeters(b, nodetest.Binary())}
	if *releaseFlag != "" {
		nodes = append(nodes, startMeters(b, *releaseFlag))
	}
	for _, q := range meterQueries {
		if !strings.Contains(q.query, "from=") {
			q.query += meterYear
		}
		times := make([][]time.Duration, len(nodes))
		for range meterRounds {
			for i, p := range nodes {
				cpu, c := node.CPUOf(p.PID()), p.NewClient(1)
				r, err := c.Do(b.Context(), http.MethodGet, "/aggregate?"+q.query, "")
				c.Close()
				if err == nil && r.Status == http.StatusOK {
					times[i] = append(times[i], node.CPUOf(p.PID())-cpu)
				} else if i == 0 { // The other version may lack the aggregation.
					b.Fatalf("%s: %d %.200s, %v", q.name, r.Status, r.Body, err)
				}
			}
		}
		line := fmt.Sprintf("%-26s %6.1f CPU ms", q.name, medianMillis(times[0]))
		if len(nodes) > 1 && len(times[1]) > 0 {
			line += fmt.Sprintf(", %.2f times the other version's", medianMillis(times[0])/medianMillis(times[1]))
		}
		b.Log(line)
	}
	memory, err := node.MemoryOf(nodes[0].PID())
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(memory.Peak>>20), "peak-MiB")
}

func medianMillis(times []time.Duration) float64 {
	slices.Sort(times)
	return times[len(times)/2].Seconds() * 1000
}

// startMeters starts a node, and stores the power and the energy of each meter, and sparseCounters.
func startMeters(b *testing.B, binary string) *node.Process {
	b.Helper()
	p, err := node.Start(b.Context(), binary, b.TempDir(), "DUCKDB_MEMORY_LIMIT=512MiB",
		"MEMTABLE_MEMORY_LIMIT=256MiB", "QUERY_CACHE_MEMORY_LIMIT=256MiB", "QUERY_MEMORY_LIMIT=256MiB")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(p.Kill)
	c := p.NewClient(1)
	defer c.Close()
	post := func(path, body string) {
		if r, err := c.Do(b.Context(), http.MethodPost, path, body); err != nil || r.Status >= http.StatusBadRequest {
			b.Fatalf("%s: %d %s, %v", path, r.Status, r.Body, err)
		}
	}
	const year, interval, batchLines = 365 * 86400, 900, 50_000
	first := time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC).Unix()
	joules := make([]int, testseed.Cases(b, 300))
	var lines []string
	for second := 0; second < year; second += interval {
		for meter := range joules {
			watts := (second/interval*7919 + meter*104729) % 3001
			joules[meter] += watts * interval
			lines = append(lines,
				fmt.Sprintf("watts,meter=m%d value=%d %d", meter, watts, first+int64(second)),
				fmt.Sprintf("joules,meter=m%d value=%d %d", meter, joules[meter], first+int64(second)))
		}
		if len(lines) >= batchLines || second+interval >= year {
			post("/write?precision=s", strings.Join(lines, "\n"))
			lines = lines[:0]
		}
	}
	for some := range slices.Chunk(sparseCounters(), batchLines) {
		post("/write?precision=s", strings.Join(some, "\n"))
	}
	post("/cluster/flush", "")
	return p
}

// sparseCounters returns the last 30 days of 1,500 counters that are written on events, on average every 1 to 24 hours.
var sparseCounters = sync.OnceValue(func() (lines []string) {
	random, now := rand.New(rand.NewPCG(1, 1)), time.Now().Unix()
	for customer := range 1500 {
		for at, calls := now-30*86400, 0; at < now; calls++ {
			lines = append(lines, fmt.Sprintf("calls,customer=c%d value=%d %d", customer, calls, at))
			at += 1 + int64(random.ExpFloat64()*3600*float64(1+customer%24))
		}
	}
	return lines
})
