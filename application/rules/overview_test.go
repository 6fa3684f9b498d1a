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
	s := rules.NewOverview(meta.NewView(states.New(t, "a", "b", "c")), peers)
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
