package model

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// setWrongMTU drops a node's large packets. Each node must then serve a large write, or that one be unready.
func (w *world) setWrongMTU() error {
	if err := w.healNodes(); err != nil {
		return err
	}
	w.record(w.strike(pick(w, w.Nodes...), dropLargePackets))
	batch := largeBatch()
	for _, n := range w.Nodes {
		if err := w.await(0, func(ctx context.Context, _ *node.Client) error {
			err := call(http.MethodGet, "/readyz", "")(ctx, n.Client)
			if hasStatus(err, http.StatusServiceUnavailable) && w.isDown(n.Name) {
				return nil
			}
			if err != nil {
				return err
			}
			return call(http.MethodPost, "/metrics", batch, "Content-Type", "application/x-ndjson")(ctx, n.Client)
		}); err != nil {
			return fmt.Errorf("a large write through %s: %w", n.Name, err)
		}
	}
	return nil
}

func dropLargePackets(w *world, n *fleet.Node) fault {
	direction := pick(w, "sent", "received", "both")
	w.notef("%s", direction)
	for _, other := range w.Others(n) {
		if direction != "received" {
			w.Network.Narrow(n.Name, other.Name)
		}
		if direction != "sent" {
			w.Network.Narrow(other.Name, n.Name)
		}
	}
	return fault{down: true, mayVote: true, end: w.Network.Restore}
}

// largeBatch returns samples that fill several jumbo frames. The model does not have their metric.
func largeBatch() string {
	var lines strings.Builder
	for i := range 8000 {
		fmt.Fprintf(&lines, `{"metric_name":"probe","value":%v,"tags":{"series":"%d"}}`+"\n",
			math.Sqrt(float64(i)), i%16)
	}
	return lines.String()
}
