package reach

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

const (
	// roundInterval is the time between two rounds.
	roundInterval = 3 * time.Second
	// recheckAfter is when the leader probes a working address again: open links outlive a new firewall rule.
	recheckAfter = 30 * time.Second
	// probeMax bounds one probe, which takes four round trips.
	probeMax = 4 * time.Second
	// statusMax bounds a call for the status of replicas.
	statusMax = 2 * time.Second
	// lastingRounds is how many rounds a node must not respond at its address before the cluster state is changed, or
	// the node gets a warning. A restart is shorter.
	lastingRounds = 5
	// unheardRounds is how many rounds a node may respond without a report. It may be opening its data.
	unheardRounds = 20
)

// Run takes rounds until ctx ends.
func (l *Locator) Run(ctx context.Context) error {
	for {
		l.Round(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-l.Timer.After(roundInterval):
		}
	}
}

// Round looks for the nodes that did not respond. On the meta group's leader it also checks new addresses and
// nodes that do not report, and corrects the addresses in the cluster state.
func (l *Locator) Round(ctx context.Context) {
	leads := l.leader.LeadsMeta()
	var probes sync.WaitGroup
	for id, addresses := range l.targets(leads) {
		probes.Go(func() {
			var failure error
			respondedAt := slices.IndexFunc(addresses, func(address string) bool {
				failure = l.probe(ctx, id, address)
				return failure == nil
			})
			if ctx.Err() == nil {
				l.record(id, addresses, respondedAt, failure)
			}
		})
	}
	probes.Wait()
	l.findSevered(ctx)
	if leads && ctx.Err() == nil {
		l.countUnheard()
		l.correct(ctx)
	}
}

// targets returns the nodes to probe, each with the address in the cluster state and then the learnt ones.
func (l *Locator) targets(leads bool) map[cluster.NodeID][]string {
	targets := map[cluster.NodeID][]string{}
	for _, n := range l.View.State().Nodes() {
		silent := leads && l.leader.Silent(n.ID())
		l.mu.Lock()
		if p := l.place(n.ID()); p != nil && (silent || p.suspect || p.failed > 0 || (leads && l.isUnchecked(p))) {
			targets[n.ID()] = append([]string{p.listed}, p.learnt...)
		}
		l.mu.Unlock()
	}
	return targets
}

func (l *Locator) isUnchecked(p *place) bool {
	return p.contact == nil || l.Clock.Monotonic()-p.contact.since >= recheckAfter
}

func (l *Locator) probe(ctx context.Context, id cluster.NodeID, address string) error {
	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	return l.prober.Probe(ctx, id, address)
}

// record stores at which of the addresses the node responded, -1 for none, and why not at the last one.
func (l *Locator) record(id cluster.NodeID, addresses []string, respondedAt int, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.place(id)
	if p == nil || p.listed != addresses[0] {
		return // the cluster state has changed meanwhile
	}
	if reachable := respondedAt >= 0; reachable || p.contact == nil || p.contact.reachable {
		p.contact = &contact{reachable: reachable, since: l.Clock.Monotonic()}
	}
	if respondedAt >= 0 {
		p.dials = dials{succeeded: l.Clock.Monotonic()}
	}
	p.suspect, p.instead, p.failure = false, "", failure
	p.failed++
	if respondedAt == 0 {
		p.failed = 0
	}
	if respondedAt > 0 {
		p.instead = addresses[respondedAt]
	}
}

// countUnheard finds out whether this leader gets no reports because the others cannot reach it.
func (l *Locator) countUnheard() {
	var silent []cluster.NodeID
	for _, n := range l.View.State().Nodes() {
		if l.leader.Silent(n.ID()) {
			silent = append(silent, n.ID())
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	heard, rounds := false, 0
	for id, p := range l.mu.places {
		if !slices.Contains(silent, id) {
			heard = true
		}
		p.unheard++
		if heard || p.failed > 0 && p.instead == "" {
			p.unheard = 0
		}
		rounds = max(rounds, p.unheard)
	}
	l.mu.unable = !heard && rounds >= unheardRounds
}

// correct changes the addresses in the cluster state of the nodes that have responded only at others for a while.
func (l *Locator) correct(ctx context.Context) {
	moved := map[cluster.NodeID]string{}
	for _, r := range l.Relocations() {
		if r.Lasting {
			moved[r.Node] = r.Address
		}
	}
	l.mu.Lock()
	if l.mu.own != "" {
		moved[l.Self] = l.mu.own
	}
	l.mu.own = ""
	l.mu.Unlock()
	for id, address := range moved {
		node, _ := l.View.State().Node(id)
		if node.Address() == address {
			continue
		}
		at, err := node.WithAddress(address)
		if err == nil {
			err = l.leader.Propose(ctx, meta.Command{Join: &at})
		}
		if err != nil {
			l.Observer.TaskFailed("change the address of node "+id.String(), err)
			continue
		}
		l.Observer.NodeRelocated(node, address)
	}
}
