// Command targets measures what it costs to scrape, next to an earlier version, to Prometheus and to an agent of
// Prometheus that writes to a node. All scrape equal targets at the same time.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	flushMax       = 10 * time.Minute // on a machine with much else to do
	profileSeconds = 10               // that a file of a profile lasts; `go tool pprof` adds several up
	idle           = "RaftMetrics, idle"
)

type options struct {
	binary, before, prometheus, profile string
	agent, idle                         bool
	targets, series                     int
	interval, length                    time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.binary, "binary", "bin/raftmetrics", "the server to measure")
	flag.StringVar(&o.before, "before", "", "another server, which is measured too")
	flag.StringVar(&o.prometheus, "prometheus", "", "the binary of Prometheus 3, which is measured too")
	flag.BoolVar(&o.agent, "agent", true, "measure an agent of Prometheus, too")
	flag.BoolVar(&o.idle, "idle", false, "measure a server without targets, too")
	flag.StringVar(&o.profile, "profile", "",
		"prefix of the files for CPU profiles of the servers, for `go tool pprof`")
	flag.IntVar(&o.targets, "targets", 50, "targets of each system")
	flag.IntVar(&o.series, "series", 1000, "series of a target")
	flag.DurationVar(&o.interval, "interval", 15*time.Second, "time between two scrapes of a target")
	flag.DurationVar(&o.length, "length", time.Hour,
		"how long is measured: a node writes its files once an hour, and at the end")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "targets:", err)
		os.Exit(1)
	}
}

// system is what scrapes its own path of the exporter.
type system struct {
	name      string
	binary    string // of the node
	processes []*node.Process
	agent     bool          // scrapes for the node
	store     *node.Process // to be flushed; nil: Prometheus
	samples   atomic.Int64  // that it got
}

// systems returns what is measured, by the path of its targets.
func (o options) systems() map[string]*system {
	systems := map[string]*system{"/node": {name: "RaftMetrics", binary: o.binary}}
	if o.before != "" {
		systems["/before"] = &system{name: "RaftMetrics before", binary: o.before}
	}
	if o.idle {
		systems["/idle"] = &system{name: idle, binary: o.binary}
	}
	if o.prometheus != "" {
		systems["/prometheus"] = &system{name: "Prometheus"}
		if o.agent {
			systems["/agent"] = &system{name: "agent and RaftMetrics", binary: o.binary, agent: true}
		}
	}
	return systems
}

func run(ctx context.Context, o options) error {
	folder, err := os.MkdirTemp("", "raftmetrics-targets-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	systems := o.systems()
	hosts := scrape.Hosts{Count: o.targets, Series: o.series, Interval: o.interval}
	exporter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hosts.ServeHTTP(w, r)
		systems[r.URL.Path].samples.Add(int64(o.series))
	}))
	defer exporter.Close()
	defer func() {
		for _, s := range systems {
			for _, p := range s.processes {
				p.Kill()
			}
		}
	}()
	for path, s := range systems {
		configuration := hosts.Configuration(exporter.Listener.Addr().String(), path)
		if err := o.start(ctx, s, folder+path, configuration); err != nil {
			return err
		}
	}
	if err := pause(ctx, max(time.Minute, 3*o.interval)); err != nil { // new series cost more, once
		return err
	}
	cpu, samples := map[*system]time.Duration{}, map[*system]int64{}
	for _, s := range systems {
		if cpu[s], err = s.settled(ctx); err != nil {
			return err
		}
		samples[s] = s.samples.Load()
	}
	if err := o.profiled(ctx, systems, func() error { return pause(ctx, o.length) }); err != nil {
		return err
	}
	for _, s := range systems {
		unsettled := s.used()
		used, err := s.settled(ctx)
		if err != nil {
			return err
		}
		count := s.samples.Load() - samples[s]
		if s.name == idle {
			count = int64(o.length/o.interval) * int64(o.targets*o.series) // as if it scraped as the others
		}
		var memory []string
		for _, p := range s.processes {
			m, err := node.MemoryOf(p.PID())
			if err != nil {
				return err
			}
			memory = append(memory, fmt.Sprintf("%d (%d anonymous, peak %d)", m.Resident>>20, m.Anon>>20, m.Peak>>20))
		}
		each := func(d time.Duration) float64 { return d.Seconds() / float64(count) * 1e5 }
		fmt.Printf("%-22s %.3f CPU-seconds for 100,000 samples, %.3f of them to write the last files, of %d; %s MiB\n",
			s.name, each(used-cpu[s]), each(used-unsettled), count, strings.Join(memory, " + "))
	}
	return nil
}

// profiled calls do, and meanwhile writes CPU profiles of the nodes, one file every few seconds.
func (o options) profiled(ctx context.Context, systems map[string]*system, do func() error) error {
	if o.profile == "" {
		return do()
	}
	profiling, stop := context.WithCancel(ctx)
	var nodes sync.WaitGroup
	for path, s := range systems {
		if s.store == nil {
			continue
		}
		nodes.Go(func() {
			c := s.store.NewClient(1)
			defer c.Close()
			for n := 0; profiling.Err() == nil; n++ {
				a, err := c.Do(profiling, http.MethodGet, fmt.Sprintf("/debug/pprof/cpu?seconds=%d", profileSeconds),
					"")
				if err == nil && a.Status == http.StatusOK {
					err = os.WriteFile(fmt.Sprintf("%s.%s.%02d", o.profile, path[1:], n), []byte(a.Body), 0o600)
				}
				if err != nil && profiling.Err() == nil {
					_, _ = fmt.Fprintln(os.Stderr, "profile:", err)
					return
				}
			}
		})
	}
	err := do()
	stop()
	nodes.Wait()
	return err
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// settled returns the CPU time of a system once it has flushed all samples.
func (s *system) settled(ctx context.Context) (time.Duration, error) {
	if s.store != nil {
		c := s.store.NewClient(1).WithTimeout(flushMax)
		defer c.Close()
		if a, err := c.Do(ctx, http.MethodPost, "/cluster/flush?timeout="+flushMax.String(), ""); err != nil ||
			a.Status != http.StatusOK {
			return 0, errors.Join(err,
				fmt.Errorf("flush responded %d: %s; the log:\n%s", a.Status, a.Body, s.store.Log()))
		}
	}
	return s.used(), nil
}

func (s *system) used() (used time.Duration) {
	for _, p := range s.processes {
		used += node.CPUOf(p.PID())
	}
	return used
}

// start starts what scrapes, and what stores.
func (o options) start(ctx context.Context, s *system, folder, configuration string) (err error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	begun := func(p *node.Process, err error) (*node.Process, error) {
		if err == nil {
			s.processes = append(s.processes, p)
		}
		return p, err
	}
	environment := []string{"BIND_ADDR=127.0.0.1", "AUTH_TOKEN=" + node.Token, "LOG_LEVEL=warn"}
	switch {
	case s.name == idle:
		s.store, err = begun(node.Start(ctx, s.binary, filepath.Join(folder, "data"), environment...))
	case s.binary != "" && !s.agent:
		file := filepath.Join(folder, "prometheus.yml")
		if err := os.WriteFile(file, []byte(configuration), 0o600); err != nil {
			return err
		}
		s.store, err = begun(node.Start(ctx, s.binary, filepath.Join(folder, "data"),
			append(environment, "PROMETHEUS_CONFIG="+file)...))
	case !s.agent:
		_, err = begun(node.StartPrometheus(ctx, o.prometheus, folder, configuration,
			"--storage.tsdb.path="+filepath.Join(folder, "data")))
	default:
		if s.store, err = begun(node.Start(ctx, s.binary, filepath.Join(folder, "store"), environment...)); err != nil {
			return err
		}
		configuration += fmt.Sprintf("remote_write: [{url: %q, authorization: {credentials: %s}}]\n",
			s.store.URL+"/api/v1/write", node.Token)
		_, err = begun(node.StartPrometheus(ctx, o.prometheus, folder, configuration, "--agent",
			"--storage.agent.path="+filepath.Join(folder, "data")))
	}
	return err
}
