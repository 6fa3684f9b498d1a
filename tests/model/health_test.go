package model

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// pageDelay is how long a node that has just started may take to send the page of last resort.
	pageDelay = 6 * time.Minute
	// reportDelay is how long /health may take to show a fault: four attempts of a request to a store that hangs.
	reportDelay = 2 * time.Minute
	// backoffFactor is how many times longer than a fault the pause before the next retry may be.
	backoffFactor = 10
)

// inOrder runs functions until one fails.
func inOrder(functions ...func() error) error {
	for _, f := range functions {
		if err := f(); err != nil && !errors.Is(err, errSkip) {
			return err
		}
	}
	return nil
}

// endure keeps using the cluster under a new fault. The fault must be reported, and the rest must keep working.
func (w *world) endure(f fault) error {
	if w.mayLackQuorum() {
		return w.awaitPage()
	}
	use := w.keepWriting
	if w.mayRejectWrites() {
		use = w.awaitLeaders
	}
	return inOrder(use, w.checkMonitoring, func() error { return w.awaitReport(f) }, w.writeThroughFullNode)
}

// writeThroughFullNode expects a node with a full disk or memory to pass a write on, if the others have space.
func (w *world) writeThroughFullNode() error {
	for _, n := range w.writableNodes() {
		if w.faultOf(n.Name).full && !runsRelease(n) {
			return w.writeUntimed(n.Client)
		}
	}
	return nil
}

// awaitLeaders expects a linearizable read of all shards, which needs leaders that have committed an entry.
func (w *world) awaitLeaders() error {
	if err := fleet.Pause(w.ctx, 3*time.Second); err != nil { // Some faults strike with a delay.
		return err
	}
	return w.await(0, w.readAllShards)
}

func (w *world) readAllShards(ctx context.Context, c *node.Client) error {
	_, err := c.PromQL(ctx, `count({host="a"})`, w.now())
	return err
}

func (w *world) keepWriting() error {
	for end := time.Now().Add(pick(w, time.Second, time.Second, 10*time.Second, 90*time.Second)); ; {
		if err := inOrder(w.raise, func() error { return w.writeUntimed(nil) }); err != nil {
			return err
		}
		if time.Now().After(end) || w.total.isOver() || fleet.Pause(w.ctx, 3*time.Second) != nil {
			return nil //nolint:nilerr // the run has ended
		}
	}
}

// awaitReport expects a fault in /health.
func (w *world) awaitReport(f fault) error {
	if f.problems == nil {
		return nil
	}
	return w.await(reportDelay+w.backoff, func(ctx context.Context, _ *node.Client) error {
		var shown []problem
		for _, n := range w.responsiveNodes() {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			shown = append(shown, h.Problems...)
		}
		if !slices.ContainsFunc(shown, func(p problem) bool { return slices.Contains(f.problems, p.Code) }) {
			return fmt.Errorf("/health %w shows none of %v, but %v", errNotYet, f.problems, shown)
		}
		return nil
	})
}

func (w *world) responsiveNodes() []*fleet.Node {
	return w.nodesWithout(func(name string) bool { return w.faultOf(name).mute })
}

// awaitPage expects the nodes that are left without a quorum to say so, in /health and to every receiver.
func (w *world) awaitPage() error {
	if !w.lacksQuorum() || w.isDown(theReceiver) || len(w.channels()) == 0 {
		return nil
	}
	return w.await(pageDelay, func(ctx context.Context, _ *node.Client) error {
		for _, n := range w.responsiveNodes() {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			for _, channel := range w.channels() {
				if last := w.inbox.last(subject{channel: channel, node: n.Name}); !last.firing || h.isHealthy() {
					return fmt.Errorf("%s %w has not paged by %s, or is healthy: %v", n.Name, errNotYet, channel, h)
				}
			}
		}
		return nil
	})
}

type problem struct{ Code, Message string }

type health struct {
	Status   string
	Problems []problem
}

func (h health) isHealthy() bool { return h.Status == "healthy" }

func (h health) shows(code string) bool {
	return slices.ContainsFunc(h.Problems, func(p problem) bool { return p.Code == code })
}

func healthOf(ctx context.Context, n *fleet.Node) (h health, err error) {
	response, err := n.Client.Do(ctx, http.MethodGet, "/health", "")
	if err == nil {
		err = json.Unmarshal([]byte(response.Body), &h)
	}
	return h, err
}

func (w *world) endFaultOf(part string) {
	f := w.faultOf(part)
	if f.end == nil {
		return
	}
	w.notef("(ends %s)", f.name)
	f.end()
	if f.down && (part == theStore || part == theReceiver) {
		w.backoff = max(w.backoff, backoffFactor*time.Since(f.since))
	}
	w.faults = slices.DeleteFunc(w.faults, func(f fault) bool { return f.part == part })
}

// healNodes ends the faults of nodes, and starts those that do not run.
func (w *world) healNodes() error {
	wasDamaged := w.hasDamage()
	outdated := w.nodesWithout(func(name string) bool { return !w.faultOf(name).outdated })
	var stopped []*fleet.Node
	for _, n := range w.Nodes {
		w.endFaultOf(n.Name)
		if n.Process == nil {
			stopped = append(stopped, n)
		}
	}
	if len(stopped) > 0 {
		if err := w.start(stopped...); err != nil {
			return err
		}
	}
	if err := w.applyRemedies(outdated); err != nil {
		return err
	}
	if wasDamaged { // Damage that no read has met must be found before another replica is lost.
		return inOrder(w.awaitScrubbed, w.awaitWhole, w.verifyReplicas, w.awaitWhole)
	}
	return w.awaitWhole()
}

// heal ends all faults.
func (w *world) heal() error {
	for _, part := range []string{theStore, theReceiver, theRules, theClients, theDestination} {
		w.endFaultOf(part)
	}
	return inOrder(w.healNodes, w.removeBadRules)
}

func (w *world) healAndAudit() error {
	return inOrder(w.heal, func() error { return w.audit(allKinds...) })
}

// settle ends all faults, and expects that no trace of them is left.
func (w *world) settle() error {
	return inOrder(w.heal, w.checkMonitoring, w.checkSent, w.awaitArchived, w.awaitHealthy, w.verifyReplicas,
		w.healAndAudit)
}

func (w *world) awaitHealthy() error {
	return w.await(time.Minute+w.backoff, func(ctx context.Context, _ *node.Client) error {
		for _, n := range w.Nodes {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			if !h.isHealthy() {
				return fmt.Errorf("%s is %w %v", n.Name, errNotYet, h)
			}
			for _, channel := range w.channels() {
				last := w.inbox.last(subject{channel: channel, node: n.Name})
				if last.firing && last.at.After(w.wiped) && !w.mayBeUnrecorded(last) {
					return fmt.Errorf("the page of %s by %s is %w not resolved", n.Name, channel, errNotYet)
				}
			}
		}
		return nil
	})
}

func (w *world) verifyReplicas() error { return w.await(0, w.checkReplicas) }

func (w *world) checkReplicas(ctx context.Context, _ *node.Client) error {
	err := w.Nodes[0].Verify(ctx)
	if errors.Is(err, fleet.ErrMissing) {
		return fmt.Errorf("%w: %w", errNotYet, err)
	}
	return err
}
