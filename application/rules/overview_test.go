package rules_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// knownReports holds the reports of nodes by name. Other nodes are unreachable.
type knownReports map[string]rule.Report

func (k knownReports) At(id cluster.NodeID) outbound.Node {
	if r, ok := k[id.String()]; ok {
		return localNode{rules: r, job: "of " + id.String()}
	}
	return unreachableNode{}
}

type unreachableNode struct{ outbound.Node }

var errUnreachable = fault.New(fault.Unavailable, "node_unreachable", "node c does not answer")

func (unreachableNode) Rules(context.Context) (rule.Report, error) {
	return rule.Report{}, errUnreachable
}

func (unreachableNode) Targets(context.Context) (target.Report, error) {
	return target.Report{}, errUnreachable
}

// localNode serves the report of one node.
type localNode struct {
	outbound.Node
	rules rule.Report
	job   string
}

func (o localNode) Rules(context.Context) (rule.Report, error) { return o.rules, nil }

func (o localNode) Targets(context.Context) (target.Report, error) {
	return target.Report{Active: []target.Status{{Job: o.job}}}, nil
}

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
	var nodes []cluster.NodeID
	for _, name := range []string{"a", "b", "c"} {
		id, err := cluster.NewNodeID(name)
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, id)
	}
	local := rule.Report{
		Groups:        []rule.GroupStatus{groupStatus("f", "z", "a", 5), groupStatus("f", "own", "a", 5), groupStatus("f", "of-b", "", 0), groupStatus("f", "of-c", "", 0)},
		Alertmanagers: []string{"http://two", "http://one"},
	}
	all := knownReports{"a": local, "b": {
		Groups:        []rule.GroupStatus{groupStatus("f", "z", "b", 9), groupStatus("f", "own", "", 0), groupStatus("f", "of-b", "b", 5), groupStatus("e", "z", "b", 1)},
		Alertmanagers: []string{"http://two"},
	}}
	s := rules.NewOverview(func() []cluster.NodeID { return nodes }, all)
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
	if len(got.Missing) != 1 || got.Missing["c"] != "node c does not answer" {
		t.Errorf("missing %v, want c", got.Missing)
	}
	scraped, err := s.Targets(t.Context())
	if err != nil || len(scraped.Active) != 2 || scraped.Active[0].Job != "of a" || scraped.Active[1].Job != "of b" || scraped.Missing["c"] == "" {
		t.Errorf("targets: %+v, %v, want those of a and b, without c", scraped, err)
	}
}
