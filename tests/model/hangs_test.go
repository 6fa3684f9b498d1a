package model

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// triggerMax bounds a request that only makes a step begin, and then waits for it.
const triggerMax = time.Second

// onStep returns the model's step that blocks one of a node's steps.
func onStep(kind string) func(*world) error {
	return func(w *world) error {
		if w.runsRelease() || !nodetest.HasHangs() {
			return errSkip
		}
		if err := inOrder(w.healNodes, w.awaitNoHang); err != nil {
			return err
		}
		n := pick(w, w.Nodes...)
		hang, err := n.Hang(kind, "")
		must(w.t, err)
		f := w.strike(n, func(*world, *fleet.Node) fault {
			return fault{down: true, mayVote: true, problems: []string{"step_overdue"}, end: hang.Release}
		})
		if w.trigger(n, hang) != nil { // The node may have no replica.
			hang.Release()
			return errSkip
		}
		return w.begin(f)
	}
}

// awaitNoHang waits until no node reports an earlier hang, which would pass for the next one.
func (w *world) awaitNoHang() error {
	return w.await(time.Minute, func(ctx context.Context, _ *node.Client) error {
		for _, n := range w.Nodes {
			h, err := healthOf(ctx, n)
			if err != nil {
				return err
			}
			if h.shows("step_overdue") {
				return fmt.Errorf("%s %w shows %v", n.Name, errNotYet, h)
			}
		}
		return nil
	})
}

// trigger writes to a metric that the model does not read, and flushes, until a step has blocked.
func (w *world) trigger(n *fleet.Node, hang fleet.Hang) (err error) {
	var lines strings.Builder
	for i := range 16 {
		fmt.Fprintf(&lines, "ballast,n=%d value=1\n", i)
	}
	post := func(path, body string) {
		ctx, cancel := context.WithTimeout(w.ctx, triggerMax)
		defer cancel()
		_ = call(http.MethodPost, path, body)(ctx, n.Client) // It may wait for the step.
	}
	for range 5 {
		post("/write", lines.String())
		post("/cluster/flush", "")
		if err = hang.Await(w.ctx, triggerMax); err == nil {
			return nil
		}
	}
	return err
}
