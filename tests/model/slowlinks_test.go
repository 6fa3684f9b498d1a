package model

import (
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// onSlowLink returns the step that slows down a node's links. Every node must then be ready and serve requests.
func onSlowLink(inject nodeFault) func(*world) error {
	return func(w *world) error {
		if err := w.healNodes(); err != nil {
			return err
		}
		w.record(w.strike(pick(w, w.Nodes...), inject))
		for _, n := range w.Nodes {
			if err := w.awaitServingOrUnready(n); err != nil {
				return err
			}
		}
		return nil
	}
}

func moveFarAway(w *world, n *fleet.Node) fault {
	roundTrip := pick(w, 300*time.Millisecond, 600*time.Millisecond)
	w.notef("by %v", roundTrip)
	w.Network.Delay(n.Name, roundTrip)
	return fault{late: true, end: w.Network.Restore}
}

func narrowLink(w *world, n *fleet.Node) fault {
	mbit := pick(w, 2, 10)
	w.notef("to %d Mbit/s", mbit)
	w.Network.Throttle(n.Name, mbit*1_000_000/8)
	return fault{late: true, end: w.Network.Restore}
}
