package differential

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/golang/snappy"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	steadyPhase  = time.Minute      // with a working receiver
	backlogPhase = 30 * time.Second // the first outage; the second is ten times as long
	targetSeries = 300
)

// costSubject is a server that scrapes, and the receiver that counts what it sends.
type costSubject struct {
	name     string
	process  *node.Process
	baseline *costSubject // the same program without remote_write; nil if this is that one
	isDown   atomic.Bool
	received atomic.Int64
	scraped  atomic.Int64
}

// cost is what a subject has used and done.
type cost struct {
	cpu               time.Duration
	written, received int64
	memory            int64 // the peak of anonymous memory
}

// BenchmarkSending runs a node and Prometheus side by side, each without remote_write and with either protocol. It
// prints what sending adds with a working receiver, and over two outages including their catch-up. Use -benchtime 1x.
func BenchmarkSending(b *testing.B) {
	needReference(b)
	var subjects []*costSubject
	for _, program := range []string{"RaftMetrics", "Prometheus"} {
		baseline := startCostSubject(b, program, "")
		subjects = append(subjects, baseline)
		for i, protocol := range []string{protocol1, protocol2} {
			s := startCostSubject(b, program, protocol)
			s.name += fmt.Sprintf(" %d.0", i+1)
			s.baseline = baseline
			subjects = append(subjects, s)
		}
	}
	measureSending(b, subjects, 5*scrapeEvery, false) // warms up
	table := tabwriter.NewWriter(b.Output(), 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "phase\tserver\tsamples sent\tCPU s\tadded\tMiB of memory\tadded\tMiB written\tadded")
	for b.Loop() {
		for i, length := range []time.Duration{steadyPhase, backlogPhase, 10 * backlogPhase} {
			phase := []string{"steady", "backlog", "backlog*10"}[i]
			costs := measureSending(b, subjects, length, i > 0)
			added := map[string]float64{}
			for _, s := range subjects {
				if s.baseline == nil {
					continue
				}
				c, base := costs[s], costs[s.baseline]
				added[s.name] = (c.cpu - base.cpu).Seconds()
				_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%.2f\t%.2f\t%d\t%d\t%d\t%d\n", phase, s.name, c.received,
					c.cpu.Seconds(), added[s.name], c.memory>>20, (c.memory-base.memory)>>20,
					c.written>>20, (c.written-base.written)>>20)
			}
			for _, version := range []string{"1.0", "2.0"} {
				b.ReportMetric(added["RaftMetrics "+version]/added["Prometheus "+version], phase+"-CPU-ratio-"+version)
			}
		}
	}
	must(b, table.Flush())
}

// measureSending runs for some time, and then until the receivers have caught up.
func measureSending(b *testing.B, subjects []*costSubject, length time.Duration, isOutage bool) map[*costSubject]*cost {
	b.Helper()
	costs := map[*costSubject]*cost{}
	for _, s := range subjects {
		costs[s] = new(s.used())
		s.isDown.Store(isOutage)
	}
	end := time.Now().Add(length)
	owed := map[*costSubject]int64{}
	must(b, fleet.Await(b.Context(), length+*patienceFlag, func(context.Context) (unfinished error) {
		for s, c := range costs {
			memory, err := node.MemoryOf(s.process.PID())
			must(b, err)
			c.memory = max(c.memory, memory.Anon)
			if time.Now().Before(end) {
				owed[s] = s.scraped.Load()
				unfinished = fmt.Errorf("the phase lasts until %v", end)
				continue
			}
			s.isDown.Store(false)
			if s.baseline != nil && s.received.Load() < owed[s] {
				unfinished = fmt.Errorf("%s has sent %d of %d samples", s.name, s.received.Load(), owed[s])
			}
		}
		return unfinished
	}))
	for s, c := range costs {
		now := s.used()
		*c = cost{now.cpu - c.cpu, now.written - c.written, now.received - c.received, c.memory}
	}
	return costs
}

func (s *costSubject) used() cost {
	pid := s.process.PID()
	return cost{cpu: node.CPUOf(pid), written: node.ActivityOf(pid).WrittenBytes, received: s.received.Load()}
}

func startCostSubject(b *testing.B, program, protocol string) *costSubject {
	b.Helper()
	s := &costSubject{name: program}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", s.expose)
	mux.HandleFunc("POST /write", s.receive)
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	var config strings.Builder
	fmt.Fprintf(&config, "global: {scrape_interval: %v, external_labels: {site: north}}\n", scrapeEvery)
	config.WriteString("scrape_configs:\n- job_name: node\n  static_configs:\n")
	for i := range sendingTargets {
		fmt.Fprintf(&config, "  - {targets: [%q], labels: {instance: 'host-%d:9100'}}\n", server.Listener.Addr(), i)
	}
	if protocol != "" {
		fmt.Fprintf(&config, "remote_write: [{url: '%s/write', protobuf_message: %s}]\n", server.URL, protocol)
	}
	var err error
	if program == "Prometheus" {
		s.process, err = node.StartPrometheus(b.Context(), *referenceFlag, b.TempDir(), config.String(),
			"--storage.tsdb.path="+b.TempDir(), "--enable-feature=metadata-wal-records")
	} else {
		s.process, err = node.Start(b.Context(), nodetest.Binary(), b.TempDir(), sendingFeature,
			"PROMETHEUS_CONFIG="+writeFile(b, b.TempDir(), mainFile, config.String()))
	}
	must(b, err)
	b.Cleanup(s.process.Kill)
	return s
}

// expose serves families of ten gauges, half of which change.
func (s *costSubject) expose(w http.ResponseWriter, _ *http.Request) {
	var text []byte
	for i := range targetSeries {
		if i%10 == 0 {
			text = fmt.Appendf(text, "# HELP node_part%d_bytes Size of part %[1]d.\n", i/10)
			text = fmt.Appendf(text, "# TYPE node_part%d_bytes gauge\n", i/10)
		}
		text = fmt.Appendf(
			text,
			"node_part%d_bytes{device=\"sd%d\",mode=\"rw\"} %d\n",
			i/10,
			i%10,
			i+i%2*rand.IntN(1e6),
		)
	}
	s.scraped.Add(int64(targetSeries))
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	w.Write(text)
}

// receive counts the series of a request, each of which has one sample with both senders.
func (s *costSubject) receive(w http.ResponseWriter, r *http.Request) {
	const seriesField1, seriesField2 = 1, 5
	body, err := io.ReadAll(r.Body)
	if err != nil || s.isDown.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body, _ = snappy.Decode(nil, body) // What is invalid never counts as received.
	count := 0
	for field, _, n := protowire.ConsumeField(body); n > 0; field, _, n = protowire.ConsumeField(body) {
		if field == seriesField1 || field == seriesField2 {
			count++
		}
		body = body[n:]
	}
	s.received.Add(int64(count))
	w.Header().Set("X-Prometheus-Remote-Write-Samples-Written", strconv.Itoa(count))
}
