package failover

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	agentSamples = 500
	batchSamples = 100_000
)

// outcomes are the requests of an ordinary load.
type outcomes struct {
	sync.Mutex
	requests int
	failures []error
	slowest  time.Duration
}

func (o *outcomes) add(took time.Duration, err error) {
	o.Lock()
	defer o.Unlock()
	o.requests++
	o.slowest = max(o.slowest, took)
	if err != nil {
		o.failures = append(o.failures, err)
	}
}

// underLoad runs work beside an agent's write, two single samples and two panels a second, in turn through some nodes.
// None is repeated, and at most the tolerated share may fail.
func (s *site) underLoad(through []*machine, tolerated float64, work func()) {
	var o outcomes
	var sent, acknowledged atomic.Int64
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() {
		for number := 0; fleet.Pause(ctx, time.Second/5) == nil; number++ {
			running.Go(func() {
				began := time.Now()
				samples, err := through[number%len(through)].sendOrdinary(context.WithoutCancel(ctx), number)
				o.add(time.Since(began), err)
				sent.Add(samples)
				if err == nil {
					acknowledged.Add(samples)
				}
			})
		}
	})
	work()
	cancel()
	running.Wait()
	s.t.Logf("%d of %d ordinary requests failed, and the slowest took %v", len(o.failures), o.requests, o.slowest)
	if float64(len(o.failures)) > tolerated*float64(o.requests) {
		s.t.Errorf("too many failed, the first with: %v", o.failures[0])
	}
	s.checkCount("ordinary", int(acknowledged.Load()), int(sent.Load()))
}

func (m *machine) sendOrdinary(ctx context.Context, number int) (samples int64, _ error) {
	now := time.Now()
	switch number % 5 {
	case 0:
		var lines strings.Builder
		for i := range agentSamples {
			fmt.Fprintf(
				&lines,
				"ordinary,host=h%d,i=%d value=%.2f %d\n",
				number/5%10,
				i,
				math.Sin(float64(i)),
				now.UnixMilli(),
			)
		}
		return agentSamples, post(ctx, m.client, "/write?precision=ms", lines.String(), "text/plain")
	case 1, 3:
		body := fmt.Sprintf(`{"metric_name":"ordinary","value":1,"tags":{"shop":"%d"}}`, number%31)
		return 1, post(ctx, m.client, "/metrics", body, "application/json")
	}
	return 0, m.client.Get(ctx, "/api/v1/query_range", new(any), "query", "avg by(host)(ordinary)", "step", "15",
		"start", strconv.FormatInt(now.Unix()-900, 10), "end", strconv.FormatInt(now.Unix(), 10))
}

// checkCount checks the samples of a metric through each node.
func (s *site) checkCount(metric string, least, most int) {
	for _, m := range s.machines {
		var result node.Aggregate
		s.await(func(ctx context.Context) error {
			return m.client.Get(ctx, "/aggregate", &result, "metric", metric, "agg", "count")
		})
		if got := countOf(result.Aggregations); got < least || got > most {
			s.t.Errorf("%s has %d samples of %s, want %d to %d", m.name, got, metric, least, most)
		}
	}
}

// checkBulkCount expects each bulk write to be stored once, however often it was sent.
func (s *site) checkBulkCount() {
	want := int(s.bulkWrites.Load()) * bulkSamples
	s.checkCount("bulk", want, want)
}

// loadHistory has clients begin large writes for a while, and repeat each until it is acknowledged. It returns the
// samples a second.
func (m *machine) loadHistory(clients int, duration time.Duration) float64 {
	s, began := m.site, time.Now()
	ctx, cancel := context.WithTimeout(s.t.Context(), duration+healMax)
	defer cancel()
	var written, repeated atomic.Int64
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for time.Since(began) < duration {
				body := s.nextBulk(batchSamples)
				for post(ctx, m.client, "/write?precision=ms", body, "text/plain") != nil {
					repeated.Add(1)
					if fleet.Pause(ctx, time.Second) != nil {
						s.t.Error("a large write has not succeeded")
						return
					}
				}
				written.Add(1)
			}
		})
	}
	running.Wait()
	rate := float64(written.Load()*batchSamples) / time.Since(began).Seconds()
	s.t.Logf(
		"%d clients: %d large writes, %d repetitions, %.0f samples a second",
		clients,
		written.Load(),
		repeated.Load(),
		rate,
	)
	return rate
}

// alarm is a scraped target, a rule on it, and its webhook.
type alarm struct {
	value atomic.Int64
	paged atomic.Bool
}

func (a *alarm) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"Hot"`) {
		a.paged.Store(true)
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = fmt.Fprintln(w, "hot", a.value.Load())
}

// newAlarm configures the machines, which must not run yet.
func (s *site) newAlarm() *alarm {
	listener, err := net.Listen("tcp", s.subnet+"254:0")
	must(s.t, err)
	a := &alarm{}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: a}}
	server.Start()
	s.t.Cleanup(server.Close)
	rules := s.writeFile("rules.yml", "groups: [{name: g, rules: [{alert: Hot, expr: max(hot) > 0}]}]")
	config := s.writeFile("prometheus.yml", fmt.Sprintf(`
global: {scrape_interval: 5s, evaluation_interval: 15s}
rule_files: [%q]
scrape_configs: [{job_name: site, static_configs: [{targets: [%q]}]}]`, rules, listener.Addr()))
	for _, m := range s.machines {
		m.environment = append(m.environment, "PROMETHEUS_CONFIG="+config, "ALERT_WEBHOOK_URL="+server.URL)
	}
	return a
}

func (s *site) writeFile(name, content string) (path string) {
	path = filepath.Join(s.t.TempDir(), name)
	must(s.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
