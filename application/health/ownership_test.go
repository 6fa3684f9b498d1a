package health

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestOwnershipProblems(t *testing.T) {
	f := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	a, b, c := states.ID(t, "a"), states.ID(t, "b"), states.ID(t, "c")

	f(Unassigned(nil), "")
	f(Unassigned([]ownership.Gap{{Tasks: [ownership.Kinds]int{3, 0, 1}, Nodes: []cluster.NodeID{b, a}}}),
		"no node that is up has 3 targets and 1 rule group, configured only on a, b;")

	settings := map[cluster.NodeID]map[string]string{a: {"X": "1", "Y": "1"}, b: {"Y": "1"}, c: {"X": "2", "Y": "1"}}
	f(SettingsDiffer(settings, "Y"), "")
	f(SettingsDiffer(settings, "X", "Y"), "nodes differ in X (a; b without any; c);")

	tokens := func(fingerprints ...string) string {
		live := make([]ownership.Report, len(fingerprints))
		for i, id := range []cluster.NodeID{a, b, c} {
			live[i].Node = id
			live[i].Settings = map[string]string{OptionToken: fingerprints[i]}
		}
		return TokensDiffer(ownership.NewView(ownership.Reports{Live: live}))
	}
	f(tokens("x", "x", "x"), "")
	f(tokens("x", "", "x"), "")
	f(tokens("x", "y", "x"), "one value on a, c and another on b,")
	f(tokens("z", "w", "z"), tokens("x", "y", "x"))

	f(LinksDown(nil), "")
	f(LinksDown([]ownership.Link{{a, c}}), "between a and c is down")

	webhooks := func(of ...ownership.Delivery) *ownership.View {
		live := make([]ownership.Report, len(of))
		for i, delivery := range of {
			live[i].Node, live[i].Delivery[ownership.Webhook] = []cluster.NodeID{a, b}[i], delivery
		}
		return ownership.NewView(ownership.Reports{Live: live})
	}
	f(Undeliverable(webhooks(ownership.Failing)), "")
	f(Undeliverable(webhooks(ownership.Failing, ownership.Working)), "")
	f(Undeliverable(webhooks(ownership.Failing, ownership.Unconfigured)), "to the webhook: it failed from a;")
	f(Rerouted(webhooks(ownership.Failing, ownership.Failing)), "")
	f(Rerouted(webhooks(ownership.Failing, ownership.Working)), "failed from a, so alerting rules move to b")
}
