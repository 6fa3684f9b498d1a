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
	// phaseMax is by how much the times may differ at which servers end an old series and begin a new one: each has its
	// own offsets within the interval, and each node polls its files and its peers once a second.
	phaseMax = intervalMax + 3*time.Second
	// failoverMax is the interval that docs/prometheus.md calls long enough for a failover.
	failoverMax = 5 * time.Second
)

// period is the time from one agreement of the servers to the next.
type period struct {
	step        int
	from, until time.Time
	editing     time.Duration // that the edits, reloads and faults took
	failover    bool
}

// graph is a series over a period. It is 0 where the series is absent.
type graph struct {
	source string // the labels by which sums are grouped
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
		graphs[s.Metric.String()] = graph{model.Metric{"source": s.Metric["source"]}.String(), values}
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

// checkSums compares the sum of each exporter. If a series spans the period, its sum does not depend on offsets or
// owners, so it may have no hole at all.
func (w *world) checkSums(p period) (err error) {
	const sums = "sum by (source) (sessions)"
	ours := w.nodes[0]
	// Any scrape may time out on a busy machine. If another node then succeeds in its slot, only its up becomes 1.
	failed := w.graphs(ours, "count by (source) (min_over_time(up[3s]) == 0 or "+
		"(time() - timestamp(up) < 0.2 unless on (source) sessions))", p)
	tolerance := w.tolerance(p)
	reference := w.graphs(w.prometheus, sums, p)
	for key, g := range w.graphs(ours, sums, p) {
		below, above := g.excursions()
		belowMax, aboveMax := reference[key].excursions()
		if _, excused := failed[key]; !excused && (below > belowMax+tolerance || above > aboveMax+tolerance) &&
			min(g.values[0], g.values[len(g.values)-1]) > 0 {
			err = errors.Join(err, fmt.Errorf("the sum %s dips for %v and is doubled for %v, in Prometheus %v and %v",
				key, below, above, belowMax, aboveMax))
		}
	}
	spanning := "sessions"
	if p.failover { // The others may pass to a new target, whose first scrape the failover delays.
		spanning = `sessions{instance!=""}`
	}
	reference = w.graphs(w.prometheus, spanning, p)
	for key, g := range w.graphs(ours, spanning, p) {
		hole, _ := g.excursions()
		want, found := reference[key]
		if _, excused := failed[g.source]; !excused && hole > resolution && found && !slices.Contains(want.values, 0) {
			at := p.from.Add(time.Duration(slices.Index(g.values, 0)) * resolution)
			err = errors.Join(err,
				fmt.Errorf("%s has a hole of %v at %s, and none in Prometheus", key, hole, at.Format(timeFormat)))
		}
	}
	return err
}

// tolerance returns for how much longer than in Prometheus a sum may be wrong. It grows by the time in which the
// machine kept the nodes from scraping.
func (w *world) tolerance(p period) time.Duration {
	tolerance := phaseMax + p.editing
	if p.failover {
		tolerance += failoverMax
	}
	const overdue = `group(time() - timestamp(up{job="steady"}) > 2)`
	for _, v := range w.graphs(w.nodes[0], overdue, p)["{}"].values {
		tolerance += time.Duration(v) * resolution
	}
	return tolerance
}
