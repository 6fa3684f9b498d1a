package rules_test

import (
	"slices"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// groupStatus returns a group as a node sees it; evaluated is 0 on nodes that do not evaluate it.
func groupStatus(file, name, node string, evaluated int64) rule.GroupStatus {
	g := rule.GroupStatus{Group: rule.Group{File: file, Name: name}}
	if evaluated != 0 {
		g.Node, g.LastEvaluation = node, time.Unix(evaluated, 0)
	}
	return g
}

// TestEachGroupIsShownOnce has groups that another node evaluates, that two nodes have evaluated, and whose node is
// unreachable.
func TestEachGroupIsShownOnce(t *testing.T) {
	local := rule.Report{
		Groups: []rule.GroupStatus{groupStatus("f", "z", "a", 5), groupStatus("f", "own", "a",
			5), groupStatus("f", "of-b", "", 0), groupStatus("f", "of-c", "", 0)},
		Alertmanagers: []string{"http://two", "http://one"},
	}
	remote := rule.Report{
		Groups: []rule.GroupStatus{groupStatus("f", "z", "b", 9), groupStatus("f", "own", "",
			0), groupStatus("f", "of-b", "b", 5), groupStatus("e", "z", "b", 1)},
		Alertmanagers: []string{"http://two"},
	}
	ctrl := gomock.NewController(t)
	peers := outboundmock.NewMockPeers(ctrl)
	serve := func(name string, report rule.Report, err error) {
		node := outboundmock.NewMockNode(ctrl)
		node.EXPECT().Rules(gomock.Any()).Return(report, err)
		node.EXPECT().Targets(gomock.Any()).Return(target.Report{Active: []target.Status{{Job: "of " + name}}}, err)
		peers.EXPECT().At(states.ID(t, name)).Return(node).Times(2)
	}
	serve("a", local, nil)
	serve("b", remote, nil)
	serve("c", rule.Report{}, fault.New(fault.Unavailable, "node_unreachable", "node c is unreachable"))
	s := rules.NewOverview(meta.NewView(states.New(t, "a", "b", "c")), peers, ownerReports{})
	got, err := s.Groups(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var shown []string
	for _, g := range got.Groups {
		shown = append(shown, g.File+" "+g.Name+" "+g.Node)
	}
	if want := []string{"e z b", "f of-b b", "f of-c ", "f own a", "f z b"}; !slices.Equal(shown, want) {
		t.Errorf("groups %q, want %q", shown, want)
	}
	if want := []string{"http://one", "http://two"}; !slices.Equal(got.Alertmanagers, want) {
		t.Errorf("Alertmanagers %q, want %q", got.Alertmanagers, want)
	}
	if len(got.Missing) != 1 || got.Missing["c"] != "node c is unreachable" {
		t.Errorf("missing %v, want c", got.Missing)
	}
	scraped, err := s.Targets(t.Context())
	if err != nil || len(scraped.Active) != 2 || scraped.Active[0].Job != "of a" || scraped.Active[1].Job != "of b" ||
		scraped.Missing["c"] == "" {
		t.Errorf("targets: %+v, %v, want those of a and b, without c", scraped, err)
	}
}

type ownerReports ownership.Reports

func (r ownerReports) View() *ownership.View { return ownership.NewView(ownership.Reports(r)) }

func TestOnlyWorkWithoutOwnerIsMissing(t *testing.T) {
	tasks := func(id uint64) ownership.Inventory {
		return ownership.Inventory{}.With(ownership.Target, []uint64{id}).With(ownership.AlertingGroup, []uint64{id})
	}
	a, b := states.ID(t, "a"), states.ID(t, "b")
	// evaluated is 0 until a has started its target and its group.
	f := func(name string, evaluated int64, down []ownership.Report, want int) {
		t.Helper()
		ctrl := gomock.NewController(t)
		live, dead := outboundmock.NewMockNode(ctrl), outboundmock.NewMockNode(ctrl)
		groups := []rule.GroupStatus{groupStatus("f", "g", "a", evaluated)}
		live.EXPECT().Rules(gomock.Any()).Return(rule.Report{Groups: groups}, nil)
		live.EXPECT().Targets(gomock.Any()).Return(target.Report{Active: make([]target.Status, evaluated)}, nil)
		unreachable := fault.New(fault.Unavailable, "node_unreachable", "node b is unreachable")
		dead.EXPECT().Rules(gomock.Any()).Return(rule.Report{}, unreachable)
		dead.EXPECT().Targets(gomock.Any()).Return(target.Report{}, unreachable)
		peers := outboundmock.NewMockPeers(ctrl)
		peers.EXPECT().At(a).Return(live).Times(2)
		peers.EXPECT().At(b).Return(dead).Times(2)
		s := rules.NewOverview(meta.NewView(states.New(t, "a", "b")), peers,
			ownerReports{Live: []ownership.Report{{Node: a, Inventory: tasks(1)}}, Down: down})
		if got, err := s.Groups(t.Context()); err != nil || len(got.Missing) != want {
			t.Errorf("%s: groups of %v are missing (%v), want %d nodes", name, got.Missing, err, want)
		}
		if got, err := s.Targets(t.Context()); err != nil || len(got.Missing) != want || len(got.TakenOver) != 1-want {
			t.Errorf("%s: targets %+v (%v), want %d missing nodes", name, got, err, want)
		}
	}
	f("taken over", 1, []ownership.Report{{Node: b}}, 0)
	f("not started yet", 0, []ownership.Report{{Node: b}}, 1)
	f("configured only there", 1, []ownership.Report{{Node: b, Inventory: tasks(2)}}, 1)
	f("unknown configuration", 1, nil, 1)
}
