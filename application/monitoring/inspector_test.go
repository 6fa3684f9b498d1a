package monitoring_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// known is what the other use cases of a node know.
type known struct {
	groups []rule.GroupStatus
	stalls []rule.Stall
	live   []ownership.Report
}

func (k known) Local() []rule.GroupStatus { return k.groups }
func (k known) Stalled() []rule.Stall     { return k.stalls }
func (k known) View() *ownership.View {
	return ownership.NewView(ownership.Reports{Live: k.live})
}

// inspect returns the inspector of node a, whose only source of failures is the scraper.
func inspect(t *testing.T, k known) (*monitoring.Inspector, *outboundmock.MockScraperMockRecorder) {
	t.Helper()
	scraper := outboundmock.NewMockScraper(gomock.NewController(t))
	return &monitoring.Inspector{
		Self: states.ID(t, "a"), Evaluator: k, Owners: k, Scraper: scraper,
		Sources: []outbound.FailureSource{scraper},
	}, scraper.EXPECT()
}

func report(t *testing.T, node, option, digest string) ownership.Report {
	t.Helper()
	return ownership.Report{
		Node: states.ID(t, node), Status: ownership.Status{Settings: map[string]string{option: digest}},
	}
}

func TestClusterFailuresHaveTheCurrentOnesOfThisNode(t *testing.T) {
	i, scraper := inspect(t, known{live: []ownership.Report{
		report(t, "a", monitoring.OptionPrometheus, "1"), report(t, "b", monitoring.OptionPrometheus, ""),
	}})
	scraper.Failures().Return(slices.Repeat([]target.Failure{{Part: target.PartJob}}, 100)).Times(2)
	got := i.ClusterFailures()
	if len(got) != 2 || len(got[0].Failures) != 32 || !got[0].Configured || len(got[1].Failures) != 0 ||
		got[1].Configured {
		t.Errorf("ClusterFailures = %+v, want 32 of a, and none of b", got)
	}
	if counts := i.FailuresByPart(); len(counts) != 4 || counts[target.PartJob] != 32 {
		t.Errorf("FailuresByPart = %v, want all parts, and 32 of jobs", counts)
	}
}

func TestStalledGroupIsAProblemOnEveryNode(t *testing.T) {
	owner, _ := inspect(t, known{stalls: []rule.Stall{{Group: rule.Key{File: "f", Name: "g"}, Reason: "why"}}})
	if got := owner.RulesStalled(); !strings.HasSuffix(got, "g in f: why (on a)") || owner.StalledGroups() != 1 {
		t.Errorf("the owner reports %q and %v groups, want the one group", got, owner.StalledGroups())
	}
	peer := report(t, "b", monitoring.OptionPrometheus, "")
	peer.Failures = append(owner.Stalls(), target.Failure{Part: target.PartJob})
	other, _ := inspect(t, known{live: []ownership.Report{peer}})
	if got := other.RulesStalled(); !strings.HasSuffix(got, "g in f: why (on b)") {
		t.Errorf("another node reports %q, want only the group, with its owner", got)
	}
	if got := other.ClusterFailures()[0].Failures; len(got) != 1 || got[0].Part != target.PartJob {
		t.Errorf("ClusterFailures = %v, want only the job", got)
	}
}

func TestDifferingSettings(t *testing.T) {
	f := func(k known, prometheus, receivers bool, gauge float64) {
		t.Helper()
		i, _ := inspect(t, k)
		if (i.PrometheusDiffers() != "") != prometheus || (i.ReceiversDiffer() != "") != receivers ||
			i.SettingsDiffer() != gauge {
			t.Errorf("got %q, %q, %v; want %v, %v, %v",
				i.PrometheusDiffers(), i.ReceiversDiffer(), i.SettingsDiffer(), prometheus, receivers, gauge)
		}
	}
	pair := func(option, a, b string) known {
		return known{live: []ownership.Report{report(t, "a", option, a), report(t, "b", option, b)}}
	}
	f(pair(monitoring.OptionPrometheus, "1", "1"), false, false, 0)
	f(pair(monitoring.OptionPrometheus, "1", "2"), true, false, 1)
	for _, option := range []string{monitoring.OptionWebhook, monitoring.OptionTemplate, monitoring.OptionHeartbeat} {
		f(pair(option, "1", ""), false, true, 1)
	}
}

func TestGauges(t *testing.T) {
	i, scraper := inspect(t,
		known{groups: []rule.GroupStatus{{Node: "a", Missing: 2}, {Node: "a", Missing: 1}, {Missing: 9}}})
	if got := i.OverdueEvaluations(); got != 3 {
		t.Errorf("OverdueEvaluations = %v, want the 3 of this node's groups", got)
	}
	scraper.Targets().Return(target.Report{Active: []target.Status{{Health: target.Up}, {Health: target.Up}}})
	want := map[target.Health]int{target.Up: 2, target.Down: 0, target.Unknown: 0}
	if got := i.TargetsByHealth(); !maps.Equal(got, want) {
		t.Errorf("TargetsByHealth = %v, want %v", got, want)
	}
}
