// Command rules measures what it costs to evaluate rules, next to Prometheus if there is one. Both get the same samples
// by remote write, first without rules and then with them: the difference is what the rules cost.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

type options struct {
	binary, prometheus string
	rules, series      int
	interval, length   time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.binary, "binary", "bin/raftmetrics", "the server to measure")
	flag.StringVar(&o.prometheus, "prometheus", "", "the binary of Prometheus, which is measured too")
	flag.IntVar(&o.rules, "rules", 1000, "rules, in groups of 20")
	flag.IntVar(&o.series, "series", 10_000, "series that they read")
	flag.DurationVar(&o.interval, "interval", 15*time.Second, "time between two samples and two evaluations")
	flag.DurationVar(&o.length, "length", 3*time.Minute, "how long is measured, each time")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "rules:", err)
		os.Exit(1)
	}
}

// codes is how many series a rule aggregates to one.
const codes = 10

// ruleFile returns the rules: most record a rate by code of one metric, every fifth is an alert.
func (o options) ruleFile() string {
	var b strings.Builder
	b.WriteString("groups:\n")
	for i := range o.rules {
		if i%20 == 0 {
			fmt.Fprintf(&b, "- name: g%d\n  rules:\n", i/20)
		}
		name := fmt.Sprintf("requests_%d_total", i%o.metrics())
		if i%5 == 4 {
			fmt.Fprintf(&b, "  - {alert: Slow%d, expr: 'sum(rate(%s[2m])) < 0', for: 1m}\n", i, name)
		} else {
			fmt.Fprintf(&b, "  - {record: 'rate:%d', expr: 'sum by (code) (rate(%s[2m]))'}\n", i, name)
		}
	}
	return b.String()
}

// metrics returns how many metrics there are, each with 100 series.
func (o options) metrics() int { return max(o.series/100, 1) }

// body returns a request with a sample of each series.
func (o options) body(round int, now time.Time) (string, error) {
	var w prompb.WriteRequest
	for i := range o.series {
		w.Timeseries = append(w.Timeseries, prompb.TimeSeries{
			Labels: []prompb.Label{
				{Name: "__name__", Value: fmt.Sprintf("requests_%d_total", i%o.metrics())},
				{Name: "code", Value: strconv.Itoa(i / o.metrics() % codes)},
				{Name: "instance", Value: fmt.Sprintf("host-%d", i/o.metrics()/codes)},
			},
			Samples: []prompb.Sample{{Value: float64(round * (i%7 + 1)), Timestamp: now.UnixMilli()}},
		})
	}
	encoded, err := w.Marshal()
	return string(snappy.Encode(nil, encoded)), err
}

// server is a system under test.
type server struct {
	name    string
	process *node.Process
	client  *node.Client
}

func run(ctx context.Context, o options) error {
	folder, err := os.MkdirTemp("", "raftmetrics-rules-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	var without map[string]usage
	for _, rules := range []bool{false, true} {
		used, err := o.measure(ctx, filepath.Join(folder, strconv.FormatBool(rules)), rules)
		if err != nil {
			return err
		}
		for name, with := range used {
			if rules {
				fmt.Printf("%-12s %6.2f CPU-seconds a minute for %d rules (%.2f with them, %.2f without); "+
					"%d MiB of memory (%d anonymous), %d without\n",
					name, o.aMinute(with.cpu-without[name].cpu), o.rules, o.aMinute(with.cpu),
					o.aMinute(without[name].cpu),
					with.memory.Resident>>20, with.memory.Anon>>20, without[name].memory.Resident>>20)
			}
		}
		without = used
	}
	return nil
}

func (o options) aMinute(cpu time.Duration) float64 { return cpu.Seconds() / o.length.Minutes() }

// usage is what a system has needed.
type usage struct {
	cpu    time.Duration
	memory node.Memory // at the end
}

// measure returns what each system needs, with the rules or without.
func (o options) measure(ctx context.Context, folder string, rules bool) (map[string]usage, error) {
	servers, err := o.start(ctx, folder, rules)
	defer func() {
		for _, s := range servers {
			s.process.Kill()
			s.client.Close()
		}
	}()
	if err != nil {
		return nil, err
	}
	before, used := map[string]time.Duration{}, map[string]usage{}
	tick := time.NewTicker(o.interval)
	defer tick.Stop()
	warm := int(2 * time.Minute / o.interval) // until rates have their range
	for round := range warm + int(o.length/o.interval) {
		if round == warm {
			for _, s := range servers {
				before[s.name] = node.CPUOf(s.process.PID())
			}
		}
		body, err := o.body(round, time.Now())
		if err != nil {
			return nil, err
		}
		for _, s := range servers {
			a, err := s.client.Do(ctx, http.MethodPost, "/api/v1/write", body, "Content-Type", "application/x-protobuf",
				"Content-Encoding", "snappy")
			if err != nil || a.Status/100 != 2 {
				return nil, fmt.Errorf("%s responded %d %s: %w", s.name, a.Status, a.Body, err)
			}
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick.C:
		}
	}
	for _, s := range servers {
		cpu := node.CPUOf(s.process.PID()) - before[s.name]
		memory, err := node.MemoryOf(s.process.PID())
		if err != nil {
			return nil, err
		}
		used[s.name] = usage{cpu, memory}
		found, err := s.client.PromQL(ctx, `count({__name__=~"rate:.*"})`, time.Now())
		if err != nil {
			return nil, err
		}
		if rules && len(found) == 0 {
			return nil, fmt.Errorf("the rules of %s have recorded nothing", s.name)
		}
	}
	return used, nil
}

// start starts the systems.
func (o options) start(ctx context.Context, folder string, rules bool) (servers []server, err error) {
	text, file := "", filepath.Join(folder, "prometheus.yml")
	if rules {
		text = fmt.Sprintf("rule_files: [%q]\n", filepath.Join(folder, "rules.yml"))
	}
	config := fmt.Sprintf("global: {evaluation_interval: %v}\n%s", o.interval, text)
	if err := errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(file, []byte(config), 0o600),
		os.WriteFile(filepath.Join(folder, "rules.yml"), []byte(o.ruleFile()), 0o600)); err != nil {
		return nil, err
	}
	own, err := node.Start(ctx, o.binary, filepath.Join(folder, "data"), "BIND_ADDR=127.0.0.1",
		"PROMETHEUS_CONFIG="+file, "AUTH_TOKEN="+node.Token)
	if err != nil {
		return nil, err
	}
	servers = append(servers, server{"RaftMetrics", own, own.NewClient(4)})
	if o.prometheus == "" {
		return servers, nil
	}
	other, err := node.StartPrometheus(ctx, o.prometheus, filepath.Join(folder, "prometheus"), config,
		"--web.enable-remote-write-receiver",
		"--storage.tsdb.path="+filepath.Join(folder, "tsdb"))
	if err != nil {
		return servers, err
	}
	return append(servers, server{"Prometheus", other, other.NewClient(4)}), nil
}
