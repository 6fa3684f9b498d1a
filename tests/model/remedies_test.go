package model

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// applyRemedies does what the manual says about nodes that run on outdated directories, until the cluster is whole.
// Each either carries on, or asks to be replaced.
func (w *world) applyRemedies(outdated []*fleet.Node) error {
	for len(outdated) > 0 {
		rejected, err := w.awaitVerdict(outdated)
		if rejected == nil {
			return err
		}
		w.notef("(replaces %s)", rejected.Name)
		w.kill(rejected)
		kept := filepath.Join(w.dir, w.unique("kept"))
		w.copyDirectory(rejected.Dir, kept)
		w.kept = append(w.kept, kept)
		must(w.t, rejected.Wipe())
		w.launch(rejected)
		if err := w.await(0, w.readAllShards); err != nil {
			return fmt.Errorf("%s was told to give up its replicas, which the cluster needs: %w", rejected.Name, err)
		}
		outdated = slices.DeleteFunc(outdated, func(n *fleet.Node) bool { return n == rejected })
	}
	return nil
}

// awaitVerdict returns one of the nodes that asks to be replaced, or nil once all carry on.
func (w *world) awaitVerdict(nodes []*fleet.Node) (rejected *fleet.Node, err error) {
	err = w.await(0, func(ctx context.Context, c *node.Client) error {
		errWhole := w.checkWhole(ctx, c) // first, since a replica may be set aside on the way to that
		for _, n := range nodes {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			if h.asksForReplacement() {
				rejected = n
				return nil
			}
			if errWhole == nil {
				errWhole = call(http.MethodGet, "/readyz", "")(ctx, n.Client)
			}
		}
		if errWhole != nil {
			return errWhole
		}
		return w.checkReplicas(ctx, c)
	})
	return rejected, err
}

// divergenceReportMax is how long the manual says to run reverted nodes before their /health counts.
const divergenceReportMax = 15 * time.Second

// countDiverged returns how many nodes report a diverged replica at a time.
func (w *world) countDiverged(at time.Time) (count int, err error) {
	err = w.await(0, func(ctx context.Context, _ *node.Client) error {
		if time.Now().Before(at) {
			return errNotYet
		}
		count = 0
		for _, n := range w.Nodes {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			if h.hasDiverged() {
				count++
			}
		}
		return nil
	})
	return count, err
}

func (h health) asksForReplacement() bool { return h.shows("not_a_member") || h.hasDiverged() }

func (h health) hasDiverged() bool {
	isDiverged := func(p problem) bool {
		return p.Code == "replica_corrupt" && strings.Contains(p.Message, "acknowledged")
	}
	return h.shows("quarantine_kept") || slices.ContainsFunc(h.Problems, isDiverged)
}

// recoverSamples makes a single node of directories, and reads from it.
func (w *world) recoverSamples(q oracle.Query, from ...string) (samples []oracle.Sample, err error) {
	dir := filepath.Join(w.dir, w.unique("recovered"))
	defer func() { must(w.t, os.RemoveAll(dir)) }()
	args := []string{"recover", "--to", dir, "--allow-missing-shards"}
	for _, source := range from {
		args = append(args, "--from", source)
	}
	if err := command(args...)(w.ctx, w.Nodes[0].Client); err != nil {
		return nil, err
	}
	recovered, err := node.Start(w.ctx, nodetest.Binary(), dir, w.options...)
	if err != nil {
		return nil, err
	}
	defer recovered.Kill()
	client := recovered.NewClient(1)
	defer client.Close()
	err = w.await(0, func(ctx context.Context, _ *node.Client) (err error) {
		samples, err = export(ctx, client, q)
		if hasStatus(err, http.StatusNotFound) { // A fourth node has no shard.
			return nil
		}
		return err
	})
	return samples, err
}
