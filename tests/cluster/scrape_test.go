package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	scrapeEvery = 5 * time.Second
	// clockMax is by how much the time of a sample may differ from the exporter's clock.
	clockMax = time.Second
	// seriesOfTarget is the number of series in each response.
	seriesOfTarget = 20
)

// clocks starts an exporter with one path per target, and returns their configuration. Each response contains the
// exporter's clock.
func clocks(t *testing.T, targets int) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		for i := range seriesOfTarget {
			_, _ = fmt.Fprintf(w, "clock_%d %.3f\n", i, float64(time.Now().UnixMilli())/1000)
		}
	}))
	t.Cleanup(server.Close)
	var text strings.Builder
	fmt.Fprintf(&text, "global: {scrape_interval: %s}\nscrape_configs:\n  - job_name: clocks\n    static_configs:\n",
		scrapeEvery)
	for i := range targets {
		fmt.Fprintf(&text, "      - {targets: [%q], labels: {__metrics_path__: /%d, instance: c%d}}\n",
			strings.TrimPrefix(server.URL, "http://"), i, i)
	}
	path := filepath.Join(t.TempDir(), "prometheus.yml")
	must(t, os.WriteFile(path, []byte(text.String()), 0o600))
	return path
}

// TestScrapesWhileNodesFail scrapes targets from three nodes, which are killed, frozen or partitioned in turn. Each
// series still has one sample per interval. With LONG=1 there are 200 targets for an hour, times CASES.
func TestScrapesWhileNodesFail(t *testing.T) {
	t.Parallel()
	targets, length, every := 30, 75*time.Second, 25*time.Second
	if tier.IsLong() {
		targets, length, every = 200, testseed.Cases(t, time.Hour), time.Minute
	}
	ctx, cancel := context.WithTimeout(t.Context(), length+length/4+2*healMax)
	defer cancel()
	config := clocks(t, targets)
	f := form(t, 2, "PROMETHEUS_CONFIG="+config)
	var beside *pair
	if *pairFlag {
		beside = startPair(ctx, t, config)
	}
	awaitTargets(ctx, t, f, targets)
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	began := time.Now()
	breaks := map[string]int{}
	for time.Since(began) < length {
		kind := []string{"kill", "pause", "cut"}[(breaks["kill"]+breaks["pause"]+breaks["cut"])%3]
		failed, n := make(chan error, 1), f.Nodes[random.IntN(len(f.Nodes))]
		go func() { failed <- fail(ctx, f, n, kind, every/2) }()
		if beside != nil {
			beside.fail(ctx, t, random.IntN(len(beside)), kind, every/2)
		}
		must(t, <-failed)
		breaks[kind]++
		must(t,
			fleet.Pause(ctx, time.Until(began.Add(time.Duration(breaks["kill"]+breaks["pause"]+breaks["cut"])*every))))
	}
	ended := time.Now()
	must(t, fleet.Pause(ctx, 2*scrapeEvery))
	t.Logf("%v with %v", ended.Sub(began).Round(time.Second), breaks)
	sum := count(ctx, t, f.Nodes[0].Client.WithTimeout(healMax), scraped(), targets, began, ended, 0)
	t.Log(sum)
	if sum.missing+sum.double > 0 {
		t.Errorf("not each series has one sample in each interval: %s", strings.Join(sum.examples, "\n"))
	}
	if beside != nil {
		beside.check(ctx, t, targets, began, ended)
	}
	found, err := f.Nodes[1].Client.PromQL(ctx,
		fmt.Sprintf("min_over_time(count(clock_0)[%ds:1s])", int(ended.Sub(began).Seconds())), ended)
	must(t, err)
	if least, err := found[0].Number(); err != nil || int(least) != targets {
		t.Errorf("at some time there were %v of %d targets in a query (%v)", least, targets, err)
	}
}

// awaitTargets waits until so many targets were scraped.
func awaitTargets(ctx context.Context, t *testing.T, f *fleet.Fleet, targets int) {
	t.Helper()
	must(t, fleet.Await(ctx, healMax, func(ctx context.Context) error {
		found, err := f.Nodes[0].Client.PromQL(ctx, "up", time.Now())
		if err == nil && len(found) < targets {
			err = fmt.Errorf("%d of %d targets were scraped", len(found), targets)
		}
		return err
	}))
}

// TestScrapesWhileNodesStutter freezes all nodes repeatedly, as on overloaded machines. Leaders change while scrapes
// are late and their writes are in flight. A scrape may then be missing, but none is duplicated.
func TestScrapesWhileNodesStutter(t *testing.T) {
	t.Parallel()
	const targets, length = 100, time.Minute
	ctx, cancel := context.WithTimeout(t.Context(), length+3*healMax)
	defer cancel()
	f := form(t, 2, "PROMETHEUS_CONFIG="+clocks(t, targets))
	awaitTargets(ctx, t, f, targets)
	seed := testseed.Get(t)
	began := time.Now()
	var nodes errgroup.Group
	for i, n := range f.Nodes {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		nodes.Go(func() (err error) {
			for err == nil && time.Since(began) < length {
				err = errors.Join(fail(ctx, f, n, "pause", time.Duration(random.Int64N(2200))*time.Millisecond),
					fleet.Pause(ctx, time.Duration(random.Int64N(3000))*time.Millisecond))
			}
			return err
		})
	}
	must(t, nodes.Wait())
	ended := time.Now()
	awaitWhole(t, f)
	must(t, fleet.Pause(ctx, 4*scrapeEvery)) // for samples that show when each series is due
	sum := count(ctx, t, f.Nodes[0].Client.WithTimeout(healMax), scraped(), targets, began, ended, 0)
	t.Log(sum)
	if sum.double > 0 || sum.missing > sum.due/2 {
		t.Errorf("some series have two samples in an interval, or most have none: %s", strings.Join(sum.examples, "\n"))
	}
}

// fail breaks a node for a while.
func fail(ctx context.Context, f *fleet.Fleet, n *fleet.Node, kind string, d time.Duration) error {
	switch kind {
	case "kill":
		n.Kill()
		return errors.Join(fleet.Pause(ctx, d/4), n.Restart(ctx))
	case "pause":
		return errors.Join(n.Process.Signal(syscall.SIGSTOP), fleet.Pause(ctx, d), n.Process.Signal(syscall.SIGCONT))
	}
	f.CutOff(n)
	defer f.Network.Restore()
	return fleet.Pause(ctx, d)
}

// tally is what a server has of the samples that were due.
type tally struct {
	due, missing, double int
	late                 int // not from the time at which they were due
	apart                int // further than clockMax from the exporter's clock
	worst                time.Duration
	examples             []string // of what is missing or double
}

const examplesMax = 20

func (c *tally) String() string {
	return fmt.Sprintf("%d samples due, %d missing, %d double, %d made up for later, %d over %v from the exporter's "+
		"clock (at most %v)",
		c.due, c.missing, c.double, c.late, c.apart, clockMax, c.worst)
}

// scraped returns the names of all series of a target.
func scraped() []string {
	names := []string{
		"up", "scrape_duration_seconds", "scrape_samples_scraped", "scrape_samples_post_metric_relabeling",
		"scrape_series_added",
	}
	for i := range seriesOfTarget {
		names = append(names, fmt.Sprintf("clock_%d", i))
	}
	return names
}

// count queries a server for some series of each target, and tallies their samples, of which one was due per interval.
// Samples may be early.
func count(
	ctx context.Context, t *testing.T, c *node.Client, names []string, targets int, from, to time.Time,
	early time.Duration,
) *tally {
	t.Helper()
	sum := &tally{}
	step := scrapeEvery.Milliseconds()
	for _, name := range names {
		found, err := c.PromQL(ctx, fmt.Sprintf("%s[%ds]", name, int(time.Since(from).Seconds())+1), time.Now())
		must(t, err)
		if len(found) != targets {
			t.Errorf("%d series of %s, want %d", len(found), name, targets)
		}
		for _, s := range found {
			offset := offsetOf(t, s)
			counts := map[int64]int{}
			for _, v := range s.Values {
				at := millisOf(t, v[0])
				counts[(at-offset+early.Milliseconds())/step]++
				if (at-offset)%step != 0 {
					sum.late++
				}
				if !strings.HasPrefix(name, "clock_") {
					continue
				}
				if d := time.Duration(millisOf(t, v[1])-at) * time.Millisecond; d.Abs() > clockMax {
					sum.apart++
					sum.worst = max(sum.worst, d.Abs())
				}
			}
			for slot := (from.UnixMilli() - offset + step) / step; slot < (to.UnixMilli()-offset)/step; slot++ {
				sum.due++
				if counts[slot] == 1 {
					continue
				}
				if counts[slot] == 0 {
					sum.missing++
				} else {
					sum.double++
				}
				if len(sum.examples) < examplesMax {
					sum.examples = append(sum.examples, fmt.Sprintf("%s%v has %d at %v", name, s.Metric, counts[slot],
						time.UnixMilli(slot*step+offset)))
				}
			}
		}
	}
	return sum
}

func millisOf(t *testing.T, of any) int64 {
	t.Helper()
	seconds, err := strconv.ParseFloat(fmt.Sprint(of), 64)
	must(t, err)
	return int64(seconds*1000 + 0.5)
}

// offsetOf returns when in each interval the series is due: most samples are from then.
func offsetOf(t *testing.T, s node.PromSeries) (offset int64) {
	t.Helper()
	counts := map[int64]int{}
	for _, v := range s.Values {
		at := millisOf(t, v[0]) % scrapeEvery.Milliseconds()
		counts[at]++
		if counts[at] > counts[offset] {
			offset = at
		}
	}
	return offset
}
