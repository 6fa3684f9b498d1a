package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// grow starts the first node alone, then grows it into a cluster as in docs/operations/membership.md. It returns when
// the first node had restarted.
func (m *monitored) grow() (restarted time.Time) {
	t, first := m.t, m.Nodes[0]
	t.Helper()
	asControl := first.Environment
	first.Role, first.Environment = "", nil
	m.configure(first)
	must(t, first.Restart(t.Context()))
	awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
	for _, worker := range m.Nodes[1:] {
		must(t, worker.Launch(t.Context()))
	}
	_, err := first.Stop(t.Context())
	must(t, err)
	first.Role, first.Environment = "control", asControl
	m.configure(first)
	must(t, first.Restart(t.Context()))
	restarted = time.Now()
	m.awaitWorkersLead()
	return restarted
}

// TestGrownClusterSurvivesCutLinks grows a monitoring node into three, and then cuts one link at a time. With LONG=1 it
// cuts each link for two minutes in each direction and in both, also in a cluster whose workers were not given the
// monitoring options.
func TestGrownClusterSurvivesCutLinks(t *testing.T) {
	t.Parallel()
	type cut struct {
		from, to string
		both     bool
	}
	cuts, length := []cut{{"w1", "w2", true}, {"c1", "w1", false}}, 15*time.Second
	variants := []string{"as documented"}
	if tier.IsLong() {
		cuts, length, variants = nil, 2*time.Minute, append(variants, "workers without options")
		for _, link := range [][2]string{{"w1", "w2"}, {"c1", "w1"}, {"c1", "w2"}} {
			cuts = append(cuts, cut{link[0], link[1], false}, cut{link[1], link[0], false}, cut{link[0], link[1], true})
		}
	}
	for i, variant := range variants {
		t.Run(variant, func(t *testing.T) {
			t.Parallel()
			m := newMonitored(t)
			if i == 0 {
				m.configure(m.Node("w1"))
				m.configure(m.Node("w2"))
			}
			since := m.grow()
			for _, c := range cuts {
				began := time.Now()
				m.Network.FreezeLink(c.from, c.to)
				if c.both {
					m.Network.FreezeLink(c.to, c.from)
				}
				m.awaitProblem("link_down", min(c.from, c.to)+" and "+max(c.from, c.to))
				t.Logf("cut %+v: named on every node after %v", c, time.Since(began).Round(time.Second))
				wait(t, length-time.Since(began))
				m.awaitWritable()
				m.Network.Restore()
				m.awaitWorkersLead()
			}
			m.check(since, 0)
		})
	}
}

// TestNodeWithoutWebhook has a worker that leads half of the shards and lacks the webhook. Every alert is delivered,
// and so is a test alert that is requested from that worker.
func TestNodeWithoutWebhook(t *testing.T) {
	t.Parallel()
	m := newMonitored(t)
	m.configure(m.Node("c1"))
	m.configure(m.Node("w1"), "ALERT_WEBHOOK_URL=")
	m.configure(m.Node("w2"))
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	const groups = 12
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i := range groups {
		fmt.Fprintf(&rules, "- {name: n%[1]d, rules: [{alert: New, expr: vector(1), labels: {group: n%[1]d}}]}\n", i)
	}
	m.setRules(rules.String())
	must(t, fleet.Await(t.Context(), notificationMax, func(context.Context) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		delivered := 0
		for n, times := range m.mu.delivered {
			if strings.HasPrefix(n.group, "n") {
				delivered += len(times)
			}
		}
		if delivered != groups {
			return fmt.Errorf("%d notifications for %d alerts", delivered, groups)
		}
		return nil
	}))
	response, err := m.Node("w1").Client.Do(t.Context(), http.MethodPost, "/alerts/test", "")
	if err != nil || !strings.Contains(response.Body, `"accepted":true`) {
		t.Errorf("test alert through w1: %v, %v", response, err)
	}
	if tier.IsLong() {
		since := time.Now()
		m.awaitProblem("receivers_differ", "ALERT_WEBHOOK_URL (c1, w2; w1 without any)")
		wait(t, 4*alertPeriod)
		m.check(since, 0)
	}
}

// TestWorkThatNoNodeCanDo kills the only node that has PROMETHEUS_CONFIG. The others say so and stop the heartbeat,
// although the rules that they have themselves are evaluated.
func TestWorkThatNoNodeCanDo(t *testing.T) {
	t.Parallel()
	m := newMonitored(t)
	m.configure(m.Node("c1"))
	m.configure(m.Node("w1"), "PROMETHEUS_CONFIG=")
	m.configure(m.Node("w2"), "PROMETHEUS_CONFIG=")
	must(t, m.Start(t.Context()))
	m.setRules("groups: [{name: own, interval: 1s, rules: [{record: one, expr: vector(1)}]}]")
	awaitHeartbeat := func() {
		t.Helper()
		before := m.heartbeats.Load()
		must(t, fleet.Await(t.Context(), healMax, func(context.Context) error {
			if m.heartbeats.Load() == before {
				return fmt.Errorf("no heartbeat after the first %d", before)
			}
			return nil
		}))
	}
	awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
	if tier.IsLong() {
		awaitHeartbeat()
		m.awaitProblem("prometheus_differs", "(c1; w1, w2 without any)")
	}
	m.Node("c1").Kill()
	m.awaitProblem("monitoring_unassigned", "16 targets and 8 rule groups, configured only on c1")
	if !tier.IsLong() {
		return // the heartbeat is a minute apart
	}
	before := m.heartbeats.Load()
	wait(t, 75*time.Second)
	if calls := m.heartbeats.Load() - before; calls > 0 {
		t.Errorf("%d heartbeats while nobody scrapes", calls)
	}
	must(t, m.Node("c1").Restart(t.Context()))
	awaitHeartbeat()
}

// TestMonitoringUnderRandomFaults has one misconfigured node at all times, and meanwhile breaks nodes and links at
// random. With LONG=1 it goes through every misconfiguration with every fault.
func TestMonitoringUnderRandomFaults(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	m := newMonitored(t)
	invalid := filepath.Join(t.TempDir(), "invalid.yml")
	must(t, os.WriteFile(invalid, []byte("scrape_configs: ["), 0o600))
	mistakes := []string{
		"ALERT_WEBHOOK_URL=", "ALERT_WEBHOOK_URL=" + m.receiver + "/unreachable",
		"PROMETHEUS_CONFIG=", "PROMETHEUS_CONFIG=" + invalid,
	}
	rounds, faultsPerRound := 1, 2
	if tier.IsLong() {
		rounds, faultsPerRound = len(mistakes), len(faultKinds)
	}
	for _, n := range m.Nodes {
		m.configure(n)
	}
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
	restart := func(n *fleet.Node, overrides ...string) {
		_, err := n.Stop(t.Context())
		must(t, err)
		m.configure(n, overrides...)
		must(t, n.Restart(t.Context()))
		m.awaitWorkersLead()
	}
	m.lags = watchLags(t, m.Fleet)
	since := time.Now()
	for _, i := range random.Perm(len(mistakes))[:rounds] {
		wrong := m.Nodes[random.IntN(len(m.Nodes))]
		t.Logf("%s: %s gets %s", time.Now().Format(time.TimeOnly), wrong.Name, mistakes[i])
		restart(wrong, mistakes[i])
		for _, k := range random.Perm(len(faultKinds))[:faultsPerRound] {
			order := random.Perm(len(m.Nodes))
			n, other := m.Nodes[order[0]], m.Nodes[order[1]]
			t.Logf("%s: %s %s (%s)", time.Now().Format(time.TimeOnly), faultKinds[k], n.Name, other.Name)
			m.inject(faultKinds[k], n, other, alertPeriod/2)
			m.awaitWorkersLead()
		}
		if rounds > 1 {
			restart(wrong)
		}
	}
	m.check(since, rounds*faultsPerRound)
}

// TestUpgradeKeepsMonitoring has one worker of the last release, and one of this version that lacks the webhook.
func TestUpgradeKeepsMonitoring(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("needs two versions of the server: run make test-upgrade")
	}
	t.Parallel()
	m := newMonitored(t)
	for _, n := range m.Nodes {
		n.Binary = *releaseFlag
		m.configure(n)
	}
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	awaitTargets(t.Context(), t, m.Fleet, monitoredTargets)
	since := time.Now()
	replace(t, m.Fleet, m.Node("c1"), nodetest.Binary())
	m.configure(m.Node("w1"), "ALERT_WEBHOOK_URL=")
	replace(t, m.Fleet, m.Node("w1"), nodetest.Binary())
	m.awaitWorkersLead()
	wait(t, alertPeriod)
	m.check(since, 2) // the release hands over without a pause
}

// faultKinds are the faults that inject knows.
var faultKinds = []string{"kill", "pause", "cut", "link", "one way"}

// inject breaks a node, or its link to another one, for a while.
func (m *monitored) inject(fault string, n, other *fleet.Node, d time.Duration) {
	m.t.Helper()
	switch fault {
	case "link":
		m.Network.Cut(n.Name, other.Name)
	case "one way":
		m.Network.FreezeLink(n.Name, other.Name)
	default:
		must(m.t, fail(m.t.Context(), m.Fleet, n, fault, d))
		return
	}
	wait(m.t, d)
	m.Network.Restore()
}

// TestProblemsOfPeers has a rule fail, which only its owner lists in /health.
func TestProblemsOfPeers(t *testing.T) {
	t.Parallel()
	m := newMonitored(t)
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	m.setRules("groups: [{name: g, interval: 1s, rules: [{record: r, expr: 'topk(NaN, vector(1))'}]}]")
	must(t, fleet.Await(t.Context(), notificationMax, func(ctx context.Context) error {
		response, err := m.Node("c1").Client.Do(ctx, http.MethodGet, "/cluster", "")
		if err == nil && !strings.Contains(response.Body, `"rules_failing":`) {
			return fmt.Errorf("no failing rule in %s", response.Body)
		}
		return err
	}))
}
