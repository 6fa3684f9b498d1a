package differential

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	exemplarTargetSeries = 2500
	exemplarInterval     = 10 * time.Second
)

// BenchmarkSendingExemplars compares a node's CPU time for a sent sample at 10,000 and at 100,000 series, a fifth of
// which have a new exemplar in each scrape. Use -benchtime 1x.
func BenchmarkSendingExemplars(b *testing.B) {
	subjects := []*costSubject{startExemplarSubject(b, 10_000), startExemplarSubject(b, 100_000)}
	measureSending(b, subjects, 3*exemplarInterval, false) // warms up
	for b.Loop() {
		costs := measureSending(b, subjects, steadyPhase, false)
		var micros []float64
		for i, s := range subjects {
			c := s.process.NewClient(1)
			status, err := destinationsOf(b.Context(), c)
			c.Close()
			if costs[s].received == 0 || len(status) != 1 || status[0].LastError+status[0].LastLoss != "" {
				b.Fatalf("%s: %d samples arrived: %+v (%v)\n%s",
					s.name, costs[s].received, status, err, s.process.Log())
			}
			micros = append(micros, float64(costs[s].cpu.Microseconds())/float64(costs[s].received))
			b.ReportMetric(micros[i], "CPU-µs/sample-"+s.name)
		}
		b.ReportMetric(micros[1]/micros[0], "CPU-ratio")
	}
}

func startExemplarSubject(b *testing.B, series int) *costSubject {
	b.Helper()
	s := &costSubject{name: fmt.Sprintf("at-%d", series)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", exposeExemplars)
	mux.HandleFunc("POST /write", s.receive)
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	var config strings.Builder
	fmt.Fprintf(&config, "global: {scrape_interval: %v}\n", exemplarInterval)
	fmt.Fprintf(&config, "remote_write: [{url: '%s/write', send_exemplars: true}]\nscrape_configs:\n", server.URL)
	for i := range series / exemplarTargetSeries {
		fmt.Fprintf(&config, "- {job_name: app%d, static_configs: [{targets: [%q]}]}\n", i, server.Listener.Addr())
	}
	var err error
	s.process, err = node.Start(b.Context(), nodetest.Binary(), b.TempDir(), sendingFeature,
		"PROMETHEUS_CONFIG="+writeFile(b, b.TempDir(), mainFile, config.String()))
	must(b, err)
	b.Cleanup(s.process.Kill)
	return s
}

func exposeExemplars(w http.ResponseWriter, _ *http.Request) {
	text := []byte("# TYPE app counter\n")
	at := time.Now().Add(-exemplarInterval / 2).Unix()
	for i := range exemplarTargetSeries {
		text = fmt.Appendf(text, `app_total{n="%d"} 1`, i)
		if i%5 == 0 {
			text = fmt.Appendf(text, ` # {trace_id="%d"} 1 %[1]d`, at)
		}
		text = append(text, '\n')
	}
	w.Header().Set("Content-Type", "application/openmetrics-text")
	w.Write(append(text, "# EOF\n"...))
}
