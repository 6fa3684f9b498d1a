package model

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// reversion is a restore of all machines from snapshots of different moments. It is the only fault that may lose
// acknowledged samples: those that were written after the first snapshot.
type reversion struct {
	w        *world
	recent   oracle.Query    // selects the samples of this step
	started  time.Time       // when all nodes listened again
	series   []string        // that began during this step
	doubtful []oracle.Sample // some snapshot lacks them
	held     []oracle.Sample // those of them that are in the shard files of a snapshot
}

// revertAll takes snapshots while series begin, reverts all nodes, and often starts one after the others.
func (w *world) revertAll() error {
	// What the archive and the receivers have got is not reverted, so nothing may be due.
	if err := inOrder(w.heal, w.checkMonitoring, w.awaitArchived); err != nil {
		return err
	}
	r := &reversion{
		w:      w,
		recent: oracle.Query{Kind: untimed, From: w.now().Truncate(time.Second), Until: w.daysAgo(-2)},
	}
	order := w.shuffledNodes()
	if err := r.takeSnapshots(order); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		w.kill(n)
		w.revert(n)
	}
	clear(w.snapshots) // They are of a history that may end here.
	w.kept = nil
	var late *fleet.Node
	if len(order) > 1 {
		late = pick(w, nil, pick(w, order...), order[len(order)-1], order[len(order)-1])
	}
	for _, n := range w.Nodes {
		w.record(fault{part: n.Name, down: n == late, damaged: true, outdated: true, end: func() {}})
	}
	w.launch(w.Others(late)...)
	if err := inOrder(r.adoptSurvivors, func() error { return r.write(w.gateway(), r.newSeries()) }); err != nil {
		return err
	}
	if late != nil {
		w.notef("(%s is late)", late.Name)
		w.launch(late)
	}
	return inOrder(
		r.writeThroughAll, func() error { return w.audit(untimed) },
		r.recoverIfSeveralDiverge, w.healAndAudit, r.checkRecoverable,
	)
}

// recoverIfSeveralDiverge follows the manual: it watches /health, and gives the cluster up if several nodes have
// diverged, each in another Raft group. Their directories must then yield the samples of this step.
func (r *reversion) recoverIfSeveralDiverge() error {
	w := r.w
	diverged, err := w.countDiverged(r.started.Add(divergenceReportMax))
	if err != nil || diverged < 2 {
		return err
	}
	w.notef("(%d have diverged; recovers)", diverged)
	for _, n := range w.Nodes {
		w.kill(n)
		w.kept = append(w.kept, n.Dir)
	}
	recovered, err := w.recoverSamples(r.recent, w.kept...)
	if err != nil {
		return err
	}
	acknowledged := slices.DeleteFunc(slices.Clone(w.samples[r.recent.Kind]), func(s oracle.Sample) bool {
		return s.At.Before(r.recent.From)
	})
	return cmp.Or(r.checkKept(without(slices.Concat(acknowledged, r.held), recovered)), errClusterEnded)
}

func (w *world) shuffledNodes() (nodes []*fleet.Node) {
	for _, i := range w.rand.Perm(len(w.Nodes)) {
		nodes = append(nodes, w.Nodes[i])
	}
	return nodes
}

// takeSnapshots follows each snapshot by a write, and sometimes by a flush. Only after a flush is it certain that every
// replica knows the write to be committed.
func (r *reversion) takeSnapshots(order []*fleet.Node) error {
	w := r.w
	var flushed []oracle.Sample
	for _, n := range order {
		w.notef("%s", n.Name)
		w.takeSnapshot(n)
		if w.hasEveryShard(n) {
			r.held = flushed
		}
		if w.oneIn(3) { // The later snapshots then have later terms.
			w.notef("restart")
			if err := r.restartAll(); err != nil {
				return err
			}
		}
		samples, do := r.request(r.newSeries())
		if err := w.change(local, do); err != nil {
			return err
		}
		r.doubtful = append(r.doubtful, samples...)
		if w.oneIn(2) {
			w.notef("flush")
			if err := inOrder(w.verifyReplicas, w.flush); err != nil {
				return err
			}
			flushed = slices.Clone(r.doubtful)
		}
	}
	return nil
}

// restartAll writes nothing, unlike world.start, whose samples the model would expect to survive.
func (r *reversion) restartAll() error {
	for _, n := range r.w.Nodes {
		r.w.kill(n)
	}
	r.w.launch(r.w.Nodes...)
	return r.w.awaitWhole()
}

func (r *reversion) newSeries() (names []string) {
	for range pick(r.w, 2, 8, 16) {
		names = append(names, r.w.unique("m"))
	}
	r.series = append(r.series, names...)
	return names
}

// request draws a sample for each series.
func (r *reversion) request(series []string) (samples []oracle.Sample, do request) {
	p := events
	p.kind = r.recent.Kind
	for _, host := range series {
		samples = append(samples, oracle.Sample{Host: host, At: r.w.now().Truncate(p.unit), Value: r.w.value()})
	}
	return samples, p.request(r.w, samples)
}

// write tries one node, whether it is ready or not, as an agent with one URL does. Then it tries the others.
func (r *reversion) write(through *fleet.Node, series []string) error {
	samples, do := r.request(series)
	err := r.w.attempt(through, do)
	if isTransient(err) {
		err = r.w.change(local, do)
	}
	r.w.samples.Add(r.recent.Kind, samples)
	return err
}

func (r *reversion) writeThroughAll() error {
	for _, n := range r.w.Nodes {
		if err := r.w.awaitListening(n); err != nil {
			return err
		}
	}
	r.started = time.Now()
	for range 3 {
		for _, n := range r.w.Nodes {
			if err := r.write(n, r.series); err != nil {
				return fmt.Errorf("a write through %s: %w", n.Name, err)
			}
		}
		r.w.linger(3 * time.Second)
	}
	return nil
}

// adoptSurvivors adds the doubtful samples that the cluster has to the model. The others must not return later.
func (r *reversion) adoptSurvivors() error {
	return r.w.await(0, func(ctx context.Context, c *node.Client) error {
		stored, err := export(ctx, c, r.recent)
		if err != nil {
			return err
		}
		lost := without(r.doubtful, stored)
		r.w.notef("(%d of %d lost)", len(lost), len(r.doubtful))
		r.w.samples.Add(r.recent.Kind, without(r.doubtful, lost))
		return compare(r.w.samples, r.recent, stored)
	})
}

// checkRecoverable expects what a snapshot held in the cluster, or in a directory that /health has said to keep.
func (r *reversion) checkRecoverable() error {
	return r.checkKept(without(r.held, r.w.samples[r.recent.Kind]))
}

// checkKept expects each missing sample in one of the kept directories.
func (r *reversion) checkKept(missing []oracle.Sample) error {
	stored := r.w.samples[r.recent.Kind]
	for _, dir := range r.w.kept {
		recovered, err := r.w.recoverSamples(r.recent, dir)
		if err != nil {
			return err
		}
		if alien := without(recovered, slices.Concat(stored, r.doubtful)); len(alien) > 0 {
			return fmt.Errorf("recover yields samples that nobody wrote: %v", describe(alien))
		}
		missing = without(missing, recovered)
	}
	if len(missing) > 0 {
		return fmt.Errorf("neither the cluster nor %v has these samples of a snapshot: %v", r.w.kept, describe(missing))
	}
	return nil
}

// without returns the samples that are not among the others.
func without(samples, others []oracle.Sample) []oracle.Sample {
	known := cellsOf(others)
	return slices.DeleteFunc(slices.Clone(samples), func(s oracle.Sample) bool {
		return slices.Contains(known[cellOf(s)], entry{s.ID, s.Value})
	})
}
