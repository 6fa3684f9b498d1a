package bootstrap

import (
	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/adapters/telemetry"
)

// gates admit the reads of clients. A read passes them in this order, and holds the earlier ones while it waits at a
// later one. So they must be separate.
type gates struct{ requests, statements, peers *admit.Gate }

func newGates(limits admit.Limits) gates {
	ofPeers := limits
	ofPeers.Read = 0 // the gateway has admitted the read
	return gates{requests: admit.NewGate(limits), statements: admit.NewGate(limits), peers: admit.NewGate(ofPeers)}
}

func (g gates) stats() (total admit.Stats) {
	for _, gate := range []*admit.Gate{g.requests, g.statements, g.peers} {
		s := gate.Stats()
		total.Waiting += s.Waiting
		total.Delayed += s.Delayed
		total.Rejected += s.Rejected
	}
	return total
}

func (g gates) registerMetrics(t *telemetry.Telemetry) {
	t.Watch(telemetry.AdmissionWaiting, func() float64 { return float64(g.stats().Waiting) })
	t.WatchTotal(telemetry.AdmissionDelayed, func() float64 { return float64(g.stats().Delayed) })
	t.WatchTotal(telemetry.AdmissionRejected, func() float64 { return float64(g.stats().Rejected) })
}
