package differential

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	resolution = 100 * time.Millisecond
	timeFormat = "15:04:05.000"
	// updateMax is how long a node may take to pass a change from discovery to its loops.
	updateMax = 500 * time.Millisecond
	// nodePoll is how often a node polls its files, and its peers.
	nodePoll = time.Second
	// failoverMax is the interval that docs/prometheus.md calls long enough for a failover.
	failoverMax = 5 * time.Second
)

// period is the time from one agreement of the servers to the next.
type period struct {
	step             int
	from, until      time.Time
	editing          time.Duration // that the edits, reloads and faults took
	failover, polled bool
	before, after    map[string]timing // by exporter
	paused, resumed  time.Time
}

// isInterrupted reports whether a scrape of an exporter began before a node's pause, and had its deadline within it.
func (p period) isInterrupted(source string, began time.Time) bool {
	const margin = 3 * resolution
	before, after := p.before[source].timeout, p.after[source].timeout
	return began.Before(p.paused) && began.Add(min(before, after)-margin).After(p.paused) &&
		began.Add(max(before, after)+margin).Before(p.resumed)
}

// graph is a series over a period. It is 0 where the series is absent.
type graph struct {
	source string // the name of its exporter
	values []float64
}

// excursions returns for how long the graph is below both of its ends, and for how long above both.
func (g graph) excursions() (below, above time.Duration) {
	for _, v := range g.values {
		switch first, last := g.values[0], g.values[len(g.values)-1]; {
		case v < min(first, last):
			below += resolution
		case v > max(first, last):
			above += resolution
		}
	}
	return below, above
}

// graphs evaluates an expression over a period, and returns the series by their labels.
func (w *world) graphs(c *node.Client, expression string, p period) map[string]graph {
	from, until := model.Time(p.from.UnixMilli()), model.Time(p.until.UnixMilli())
	var data struct{ Result model.Matrix }
	w.await(func() error {
		return w.get(c, "query_range", &data,
			"query", expression, "start", from.String(), "end", until.String(), "step", resolution.String())
	})
	graphs := map[string]graph{}
	for _, s := range data.Result {
		values := make([]float64, until.Sub(from)/resolution+1)
		for _, v := range s.Values {
			values[v.Timestamp.Sub(from).Round(resolution)/resolution] = float64(v.Value)
		}
		graphs[s.Metric.String()] = graph{string(s.Metric["source"]), values}
	}
	return graphs
}

// checkHistory checks what is stored for the steps since its last call, and for the one before them, which late writes
// may have changed.
func (w *world) checkHistory() {
	for _, p := range w.periods {
		if err := errors.Join(w.checkCounters(p), w.checkSums(p)); err != nil {
			w.must(fmt.Errorf("in step %d: %w", p.step, err))
		}
	}
	w.periods = w.periods[len(w.periods)-1:]
}

func (w *world) checkCounters(p period) (err error) {
	var data struct{ Result model.Matrix }
	w.await(func() error {
		return w.get(w.nodes[0], "query", &data,
			"query", fmt.Sprintf("work_total[%.0fs]", (time.Since(p.from)+failoverMax).Seconds()))
	})
	for _, s := range data.Result {
		for i, v := range s.Values[1:] {
			if v.Value < s.Values[i].Value {
				err = errors.Join(err, fmt.Errorf("%v goes backwards from %v to %v", s.Metric, s.Values[i], v))
			}
		}
	}
	return err
}

// failedExporters returns those with a failed scrape, as any may have on a busy machine. A scrape that has failed
// because of a pause does not count.
func (w *world) failedExporters(p period) map[string]bool {
	failed := map[string]bool{}
	down := fmt.Sprint("up == 0 unless scrape_duration_seconds > ", (intervalMax + 2*resolution).Seconds())
	for _, g := range w.graphs(w.nodes[0], down, p) {
		failed[g.source] = true
	}
	// If another node succeeds later in the slot, the reports keep their timestamp and get its values.
	const repeated = "timestamp(up) > time() - 0.2 and up == 1 unless on (source) sessions"
	for _, g := range w.graphs(w.nodes[0], repeated, p) {
		for _, at := range g.values {
			if at > 0 && !p.isInterrupted(g.source, time.UnixMilli(int64(at*1000))) {
				failed[g.source] = true
			}
		}
	}
	return failed
}

// checkSums checks the sum of each exporter. Prometheus ends a replaced series when its next scrape is due, and begins
// the new one within its interval. So, depending on the offsets, a sum dips or is doubled for less than an
// interval. If a series spans the period, it may have no hole at all.
func (w *world) checkSums(p period) (err error) {
	const sums = "sum by (source) (sessions)"
	ours := w.nodes[0]
	failed := w.failedExporters(p)
	overdue := w.overdue(p)
	dipDelay, doublingDelay := w.delays(p, overdue)
	// Nodes that stall again and again store failures, and may lose the up that shows them.
	isStarved := overdue > failoverMax || (overdue > nodePoll && !p.failover)
	reference := w.graphs(w.prometheus, sums, p)
	for key, g := range w.graphs(ours, sums, p) {
		if min(g.values[0], g.values[len(g.values)-1]) == 0 {
			continue
		}
		below, above := g.excursions()
		belowReference, _ := reference[key].excursions()
		interval := max(p.before[g.source].interval, p.after[g.source].interval)
		belowMax := max(belowReference, interval) + dipDelay
		aboveMax := interval + doublingDelay
		mayDip := failed[g.source] || isStarved
		w.comparisons.count(mayDip)
		if (below > belowMax && !mayDip) || above > aboveMax {
			err = errors.Join(err, fmt.Errorf("the sum %s dips for %v and is doubled for %v, want at most %v and %v",
				key, below, above, belowMax, aboveMax))
		}
	}
	spanning := "sessions"
	if p.failover { // The others may pass to a new target, whose first scrape the failover delays.
		spanning = `sessions{instance!=""}`
	}
	reference = w.graphs(w.prometheus, spanning, p)
	for key, g := range w.graphs(ours, spanning, p) {
		if want, found := reference[key]; !found || slices.Contains(want.values, 0) {
			continue
		}
		w.comparisons.count(failed[g.source] || isStarved)
		if hole, _ := g.excursions(); hole > resolution && !failed[g.source] {
			at := p.from.Add(time.Duration(slices.Index(g.values, 0)) * resolution)
			finding := fmt.Errorf("%s has a hole of %v at %s, and none in Prometheus:\n%v",
				key, hole, at.Format(timeFormat), w.scrapesAround(g.source, at))
			if isStarved {
				w.t.Logf("excused, since scrapes were overdue for %v: %v", overdue, finding)
				continue
			}
			err = errors.Join(err, finding)
		}
	}
	return err
}

// scrapesAround returns what the nodes have stored of an exporter around a time.
func (w *world) scrapesAround(source string, at time.Time) model.Matrix {
	var data struct{ Result model.Matrix }
	query := fmt.Sprintf(`{__name__=~"up|sessions|scrape_duration_seconds",source=%q}[12s] @ %d`, source, at.Unix()+6)
	w.await(func() error { return w.get(w.nodes[0], "query", &data, "query", query) })
	return data.Result
}

// overdue returns for how long the machine or a failover has kept the nodes from scraping.
func (w *world) overdue(p period) (total time.Duration) {
	for _, v := range w.graphs(w.nodes[0], `group(time() - timestamp(up{job="steady"}) > 2)`, p)["{}"].values {
		total += time.Duration(v) * resolution
	}
	return total
}

// delays returns for how much longer than an interval a sum may dip or be doubled.
func (w *world) delays(p period, overdue time.Duration) (dip, doubling time.Duration) {
	delay := updateMax + overdue
	if w.cluster != nil { // The nodes read the files at different times.
		delay += p.editing
		if p.polled {
			delay += nodePoll
		}
	}
	dip = delay + nodePoll // A new loop waits for the offers of peers, and for the time of the last scrape.
	if p.failover {
		dip += failoverMax
	}
	return dip, delay
}
