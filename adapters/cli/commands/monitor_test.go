package commands

import (
	"strings"
	"testing"
)

func TestMonitor(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /rules":                `{"files":[]}`,
		"PUT /rules/raftmetrics":    `{"name":"raftmetrics","groups":[{"name":"g","interval":15,"rules":2}]}`,
		"DELETE /rules/raftmetrics": "204 ",
	}}
	f.expect("monitor", 0,
		"the cluster scrapes its nodes, and evaluates 2 rules; `raftmetrics alerts test` shows who gets the alerts",
		"GET /rules", "PUT /rules/raftmetrics groups: []")
	// A changed file is kept.
	f.results["GET /rules"] = `{"files":[{"name":"other"},{"name":"raftmetrics","groups":[{"name":"g","interval":15,"rules":1}]}]}`
	f.expect("monitor", 0,
		"the cluster scrapes its nodes, and evaluates 1 rule; `raftmetrics alerts test` shows who gets the alerts",
		"GET /rules")
	if _, _, notes := f.run("monitor"); !strings.Contains(notes, "is unchanged; --replace installs") {
		t.Errorf("the notes are %q", notes)
	}
	f.expect("monitor --replace", 0,
		"the cluster scrapes its nodes, and evaluates 2 rules; `raftmetrics alerts test` shows who gets the alerts",
		"GET /rules", "PUT /rules/raftmetrics groups: []")
	f.expect("monitor --off", 0, "the cluster does not scrape itself", "DELETE /rules/raftmetrics")
	f.results["DELETE /rules/raftmetrics"] = `404 {"error":{"code":"document_unknown","message":"none"}}`
	f.expect("monitor --off", 0, "the cluster does not scrape itself", "DELETE /rules/raftmetrics")
}
