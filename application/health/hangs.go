package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// LateSteps is the part of Watchdog that shows what it has found.
type LateSteps interface {
	// Late returns the steps that are overdue or about to be, without blocking.
	Late() hang.Steps
}

// HangMonitor derives from this node's late steps whether it gives up its work, and makes it unready if so.
type HangMonitor struct {
	Detector ownership.HangDetector
	Steps    LateSteps
	Reports  NodeReports
	Reporter *Reporter
	Clock    outbound.Clock
}

// Observe returns what the node reports about its steps, without blocking. Only one goroutine may call it.
func (m *HangMonitor) Observe() (steps hang.Steps, resigned bool) {
	steps = m.Steps.Late()
	resigned = m.Detector.Observe(m.Clock.Monotonic(), steps, m.Reports.View().Reports)
	m.Reporter.resigned.Store(resigned)
	return steps, resigned
}

// HangChecks returns the checks for a Reporter.Watch of their own, because a step may hang while it holds a lock that
// other checks need.
func (i *Inspector) HangChecks() []Check {
	return []Check{
		{Code: "step_overdue", Find: i.ofMember(func(m *Member) string { return StepsOverdue(m.Reports.View()) })},
	}
}

// StepsOverdue names the nodes with overdue steps, and those that have just recovered from some.
func StepsOverdue(v *ownership.View) string {
	hangs := v.Hangs()
	var nodes []string
	for _, r := range v.Live {
		own := slices.DeleteFunc(slices.Clone(hangs), func(h ownership.Hang) bool { return h.Node != r.Node })
		switch {
		case len(own) > 0:
			nodes = append(nodes, describeHangs(v, r.Node, own))
		case r.Resigned:
			nodes = append(nodes, fmt.Sprintf("%s has recovered from a hang, and takes its work back within %v",
				r.Node, ownership.HangHoldDown))
		}
	}
	slices.Sort(nodes)
	return strings.Join(nodes, "; ")
}

// describeHangs says what hangs on one node, what that means, and what to do.
func describeHangs(v *ownership.View, node cluster.NodeID, hangs []ownership.Hang) string {
	effect := "the node keeps serving"
	steps := make([]string, len(hangs))
	for i, h := range hangs {
		steps[i] = h.Step.String()
		if h.Kind.Class() > hang.Maintenance {
			effect = "other nodes have taken over"
		}
	}
	if slices.ContainsFunc(hangs, func(h ownership.Hang) bool { return h.Unreplaced }) {
		effect = "no other node can take over"
	}
	return fmt.Sprintf("on %s, %s; %s; %s", node, strings.Join(steps, ", and "), effect, remedyOfHang(v, node))
}

// remedyOfHang advises a restart, after whatever would make it useless or cost the quorum.
func remedyOfHang(v *ownership.View, node cluster.NodeID) string {
	switch {
	case v.DiskState(node) != ownership.DiskHealthy:
		return fmt.Sprintf("fix its disk_failed or disk_slow first, and restart %s only if this remains", node)
	case len(v.Live) < v.Members():
		return fmt.Sprintf("start the nodes that are down first, and then restart %s", node)
	}
	return fmt.Sprintf("restart %s", node)
}

// HangCheck lets the heartbeat stop while a step hangs whose work no other node has taken over.
type HangCheck struct{ Reports NodeReports }

// CheckDelivery implements notify.DeliveryChecker.
func (c HangCheck) CheckDelivery(context.Context) error {
	v := c.Reports.View()
	for _, h := range v.Hangs() {
		if h.Unreplaced {
			return errors.New(describeHangs(v, h.Node, []ownership.Hang{h}))
		}
	}
	return nil
}
