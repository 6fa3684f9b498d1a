package model

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// onFirewall returns the step that drops some of a node's connections. If no other node is broken, each must then serve
// requests, or stop being ready.
func onFirewall(inject nodeFault) func(*world) error {
	return func(w *world) error {
		if err := onNode(inject)(w); err != nil {
			return err
		}
		if len(w.soundNodes()) < len(w.Nodes)-1 {
			return nil
		}
		for _, n := range w.Nodes {
			if err := w.awaitServingOrUnready(n); err != nil {
				return err
			}
		}
		return nil
	}
}

var blocked = []string{"link_down", "unreachable", "nodes_silent"}

func blockOutgoing(w *world, n *fleet.Node) fault {
	for _, other := range w.Others(n) {
		w.Network.Block(n.Name, other.Name)
	}
	return fault{down: true, mayVote: true, problems: blocked, end: w.Network.Restore}
}

func blockIncoming(w *world, n *fleet.Node) fault {
	for _, other := range w.Others(n) {
		w.Network.Block(other.Name, n.Name)
	}
	return fault{down: true, mayVote: true, problems: blocked, end: w.Network.Restore}
}

func blockLink(w *world, n *fleet.Node) fault {
	other := pick(w, w.Others(n)...)
	w.notef("to %s", other.Name)
	w.Network.Block(n.Name, other.Name)
	return fault{cutFrom: other.Name, problems: blocked, end: w.Network.Restore}
}

// awaitServingOrUnready lets only a node that is down withdraw from the load balancer.
func (w *world) awaitServingOrUnready(n *fleet.Node) error {
	return w.await(0, func(ctx context.Context, _ *node.Client) error {
		err := call(http.MethodGet, "/readyz", "")(ctx, n.Client)
		if hasStatus(err, http.StatusServiceUnavailable) && w.isDown(n.Name) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
		if err := w.probe(ctx, n); err != nil {
			return fmt.Errorf("%s is ready, but does not serve: %w", n.Name, err)
		}
		return nil
	})
}

// probe writes to and reads from all shards through one node. The model does not have its metric.
func (w *world) probe(ctx context.Context, n *fleet.Node) error {
	var lines strings.Builder
	for i := range 16 {
		fmt.Fprintf(&lines, "probe,series=%d value=1\n", i)
	}
	if err := call(http.MethodPost, "/write", lines.String(), "Content-Type", "text/plain")(ctx, n.Client); err != nil {
		return err
	}
	return w.readAllShards(ctx, n.Client)
}
