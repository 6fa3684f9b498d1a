package differential

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

var (
	sendForFlag   = flag.Duration("send-for", 0, "how long TestSendingUnderFaults kills nodes; 0 skips it")
	receiversFlag = flag.String("receivers", "prometheus1,prometheus2", "its receivers, see newReceiver")
	victoriaFlag  = flag.String("victoria", "", "the binary of the receiver victoria1")
)

const (
	sendingTargets = 50
	scrapeEvery    = 5 * time.Second // also the interval of rules
	killEvery      = 30 * time.Second
)

// sendingRun is three nodes that scrape, evaluate rules and send.
type sendingRun struct {
	*fleet.Fleet
	t         *testing.T
	receivers []*receiver
}

// TestSendingUnderFaults kills a node again and again, stops the receivers for the middle of the run, and replaces a
// node in the middle of that. Afterwards each receiver must have exactly the cluster's samples.
func TestSendingUnderFaults(t *testing.T) {
	needReference(t)
	if *sendForFlag == 0 {
		t.Skip("needs -send-for: DESIGN.md has the command")
	}
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	s := newSendingRun(t)
	type event struct {
		at time.Duration
		do func()
	}
	middle := *sendForFlag / 2
	outage := *sendForFlag / 3
	events := []event{
		{middle - outage/2, s.stopReceivers},
		{middle, s.replaceNode},
		{middle + outage/2, func() { s.endOutage(outage) }},
		{*sendForFlag, s.awaitWhole},
	}
	kills := 0
	for at := killEvery / 2; at < *sendForFlag; at += killEvery {
		kills++
		jitter := time.Duration(random.Int64N(int64(killEvery / 4))) // against the phase of scrapes and batches
		events = append(events, event{at + jitter, func() {
			s.kill(s.Nodes[random.IntN(len(s.Nodes))], time.Duration(random.Int64N(int64(killEvery/3))))
		}})
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	began := time.Now()
	for _, e := range events {
		must(t, fleet.Pause(t.Context(), e.at-time.Since(began)))
		s.checkNoLoss() // A node's counts end with its process.
		e.do()
	}
	ended := time.Now()
	t.Logf("%d kills, a replaced node and an outage of %v in %v", kills, outage, ended.Sub(began).Round(time.Second))
	must(t, fleet.Pause(t.Context(), scrapeEvery)) // The last scrapes belong to the comparison.
	for _, r := range s.receivers {
		s.compare(r, began, ended)
	}
	s.checkNoLoss()
}

func newSendingRun(t *testing.T) *sendingRun {
	t.Helper()
	s := &sendingRun{t: t}
	exporter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		now := time.Now().UnixMilli()
		for i := range int64(10) {
			_, _ = fmt.Fprintf(w, "work{kind=\"%d\"} %d\n", i, now%1e8+i)
		}
		_, _ = fmt.Fprintf(w, "changing{phase=\"%d\"} 1\n", now/scrapeEvery.Milliseconds()/4%3)
	}))
	t.Cleanup(exporter.Close)
	var config strings.Builder
	fmt.Fprintf(&config, "global: {scrape_interval: %v, evaluation_interval: %[1]v}\n", scrapeEvery)
	config.WriteString("rule_files: [rules.yml]\nscrape_configs:\n- job_name: hosts\n  static_configs:\n")
	for i := range sendingTargets {
		fmt.Fprintf(&config, "  - {targets: [%q], labels: {instance: host%d}}\n", exporter.Listener.Addr(), i)
	}
	config.WriteString("remote_write:\n")
	for name := range strings.SplitSeq(*receiversFlag, ",") {
		r := newReceiver(t, name)
		s.receivers = append(s.receivers, r)
		config.WriteString(r.entry())
	}
	folder := t.TempDir()
	writeFile(t, folder, "rules.yml", `groups:
- name: hosts
  rules:
  - {record: "instance:work:sum", expr: "sum by (instance) (work)"}
  - {alert: Working, expr: "count by (instance) (work)"}
`)
	var err error
	s.Fleet, err = fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Workers: 2, Direct: true, Environment: []string{
			"PROMETHEUS_CONFIG=" + writeFile(t, folder, mainFile, config.String()), sendingFeature, "SHARDS=3",
			"DUCKDB_THREADS=1", "FLUSH_EVERY=20s",
		},
	})
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			s.Logs(t.Output())
		}
		must(t, s.Close())
	})
	ctx, cancel := context.WithTimeout(t.Context(), startMax)
	defer cancel()
	must(t, s.Start(ctx))
	for _, r := range s.receivers { // Sending has then begun in every shard.
		must(t, fleet.Await(ctx, *patienceFlag, func(ctx context.Context) error {
			found, err := r.PromQL(ctx, "up", time.Now())
			if err == nil && len(found) != sendingTargets {
				err = fmt.Errorf("%s has %d targets", r.name, len(found))
			}
			return err
		}))
	}
	return s
}

func (s *sendingRun) kill(n *fleet.Node, down time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), startMax)
	defer cancel()
	s.t.Logf("%s kill %s for %v", time.Now().Format(timeFormat), n.Name, down.Round(time.Millisecond))
	n.Kill()
	must(s.t, errors.Join(fleet.Pause(ctx, down), n.Restart(ctx)))
}

func (s *sendingRun) stopReceivers() {
	for _, r := range s.receivers {
		_, err := r.process.Stop()
		must(s.t, err)
	}
}

// endOutage starts the receivers, once every node reports a long outage.
func (s *sendingRun) endOutage(outage time.Duration) {
	if outage > time.Minute {
		for _, n := range s.Nodes {
			awaitText(s.t, n.Client, "/health", "remote_write_behind")
		}
	}
	for _, r := range s.receivers {
		r.start(s.t)
	}
}

// replaceNode loses a worker for good, and adds an empty one.
func (s *sendingRun) replaceNode() {
	ctx, cancel := context.WithTimeout(s.t.Context(), startMax)
	defer cancel()
	lost := s.Node("w2")
	lost.Kill()
	lost.Client.Close()
	s.Nodes = s.Others(lost)
	added, err := s.AddWorker(ctx, "w3")
	must(s.t, err)
	must(s.t, added.Launch(ctx))
	c := s.Nodes[0].Client
	awaitStatus(s.t, c, http.MethodPost, "/cluster/nodes", fmt.Sprintf(`{"address":%q}`, added.Peers),
		http.StatusCreated, http.StatusOK)
	awaitStatus(s.t, c, http.MethodDelete, "/cluster/nodes/w2", "", http.StatusNoContent, http.StatusNotFound)
	must(s.t, added.AwaitReady(ctx))
	s.awaitWhole()
	s.t.Logf("%s w3 has replaced w2", time.Now().Format(timeFormat))
}

func (s *sendingRun) awaitWhole() {
	const replicas, lagMax = 3, 1000
	must(s.t, fleet.Await(s.t.Context(), *patienceFlag, func(ctx context.Context) error {
		view, err := s.Nodes[0].View(ctx)
		if err != nil {
			return err
		}
		return view.Whole(replicas, lagMax)
	}))
}

func (s *sendingRun) checkNoLoss() {
	must(s.t, fleet.Await(s.t.Context(), *patienceFlag, func(ctx context.Context) error {
		all, err := destinationsOf(ctx, s.Nodes[0].Client)
		for _, d := range all {
			if d.LastLoss != "" {
				s.t.Errorf("the cluster reports a loss: %+v", d)
			}
		}
		return err
	}))
}

// compare waits until a receiver has the cluster's samples of a period, and no others.
func (s *sendingRun) compare(r *receiver, from, to time.Time) {
	window := to.Sub(from).Milliseconds()
	compared, replaced := 0, 0
	check := func(query string) (samples int) {
		must(s.t, fleet.Await(s.t.Context(), *patienceFlag, func(ctx context.Context) error {
			want, ourErr := pointsOf(ctx, s.Nodes[0].Client, query, to)
			got, theirErr := pointsOf(ctx, r.Client, query, to)
			differing, err := comparePoints(got, want)
			if err := cmp.Or(ourErr, theirErr, err); err != nil {
				return fmt.Errorf("%s in %s: %w", query, r.name, err)
			}
			samples = len(want)
			replaced += differing
			return nil
		}))
		return samples
	}
	for i := range sendingTargets {
		compared += check(fmt.Sprintf(`{instance="host%d",__name__!~"__.*"}[%dms]`, i, window))
	}
	if r.name != "victoria1" { // It has its own rules for the end of a series.
		check(fmt.Sprintf("count by (phase) (changing)[%dms:1s]", window)) // shows the stale markers
	}
	s.t.Logf("%s has all %d samples and no others; %d of them are reports of a repeated scrape with their first value",
		r.name, compared, replaced)
}

type pointKey struct {
	name, labels string
	millis       int64
}

// pointsOf returns the result of a query for a range vector, without NaNs: VictoriaMetrics' stale markers.
func pointsOf(ctx context.Context, c *node.Client, query string, at time.Time) (map[pointKey]float64, error) {
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
	}
	err := c.Get(ctx, "/api/v1/query", &response, "query", query, "time", fmt.Sprint(at.Unix(), ".123"))
	points := map[pointKey]float64{}
	for _, series := range response.Data.Result {
		labels := fmt.Sprint(series.Metric)
		for _, pair := range series.Values {
			seconds, _ := pair[0].(float64)
			value, invalid := strconv.ParseFloat(fmt.Sprint(pair[1]), 64)
			err = cmp.Or(err, invalid)
			if !math.IsNaN(value) {
				points[pointKey{series.Metric["__name__"], labels, int64(math.Round(seconds * 1000))}] = value
			}
		}
	}
	return points, err
}

// comparePoints allows one difference, which it counts: a second scrape in one interval replaces the values of the
// report series in the cluster, which remote write cannot do.
func comparePoints(got, want map[pointKey]float64) (replaced int, err error) {
	const precision = 1e-11 // of VictoriaMetrics
	for key, value := range want {
		switch received, found := got[key]; {
		case !found:
			return 0, fmt.Errorf("%v is missing; it has %d of %d samples", key, len(got), len(want))
		case math.Abs(received-value) <= precision*math.Abs(value):
		case key.name == "up" || strings.HasPrefix(key.name, "scrape_"):
			replaced++
		default:
			return 0, fmt.Errorf("%v is %v, want %v", key, received, value)
		}
	}
	if len(got) != len(want) || len(want) == 0 {
		return 0, fmt.Errorf("it has %d samples, and the cluster %d", len(got), len(want))
	}
	return replaced, nil
}
