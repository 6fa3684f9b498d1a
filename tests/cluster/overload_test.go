package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	soakMinutes = 9
	soakCores   = 0.1
	soakGroups  = 64 // On schedule they need about soakCores, which leaves nothing for catching up.
	// soakFlush is how often a sender sends the samples that it has buffered, one for each second.
	soakFlush = 15 * time.Second
	// soakInterval is the interval of the groups, and the range of their recording rules.
	soakInterval   = 5 * time.Second
	soakFaultLasts = 15 * time.Second
	soakSettlesMax = 2 * healMax // Groups may be minutes behind at the end.
)

const soakGroup = `- name: g%[1]d
  interval: %[2]v
  rules:
  - {record: "orders:g%[1]d", expr: 'sum(sum_over_time(orders{group="%[1]d"}[%[2]v]))'}
  - {alert: Pushed, expr: 'pushed_broken{group="%[1]d"} > 0'}
  - {alert: Scraped, expr: 'scraped_broken{group="%[1]d"} > 0'}
`

const soakConfig = `global: {scrape_interval: %v}
rule_files: [rules.yml]
scrape_configs: [{job_name: site, static_configs: [{targets: [%q]}]}]
`

const soakRoutes = `route: {receiver: r, group_by: ["..."], group_wait: 10s, group_interval: 10s}
receivers: [{name: r, webhook_configs: [{url: %q}]}]
`

// TestOverloadedClusterPages gives each of three nodes a tenth of a core, and injects a fault each minute. Each
// incident of three minutes must reach the webhook and the router's receiver. The goal is that it does so within that
// time; the pages that miss it are only counted, since that depends on the machine. Without the limit, all incidents
// must be paged in time, and all recorded totals must be right. The last release gets the same incidents and faults,
// and is only measured.
func TestOverloadedClusterPages(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	seed := testseed.Get(t)
	t.Run("overloaded", func(t *testing.T) {
		t.Parallel()
		got := runSoak(t, seed, nodetest.Binary(), soakCores)
		for receiver, pages := range got.pages {
			if pages.missed+pages.premature+pages.unresolved > 0 {
				t.Errorf("%s: want each long incident paged, and each page right and resolved", receiver)
			}
		}
	})
	t.Run("unlimited", func(t *testing.T) {
		t.Parallel()
		got := runSoak(t, seed, nodetest.Binary(), 0)
		for receiver, pages := range got.pages {
			if pages.missed+pages.missedShort+pages.late+pages.premature+pages.unresolved > 0 {
				t.Errorf("%s: want each incident paged in time, and each page right and resolved", receiver)
			}
			if pages.repeated > got.faults { // A node can fail between sending a page and recording that.
				t.Errorf("%s: want at most one repeated page for each fault", receiver)
			}
		}
		if got.results.wrong+got.results.missing > 0 {
			t.Error("want every recorded result, and none wrong")
		}
	})
	t.Run("last release overloaded", func(t *testing.T) {
		if *releaseFlag == "" {
			t.Skip("needs the last release: .ci/long operations runs it")
		}
		t.Parallel()
		runSoak(t, seed, *releaseFlag, soakCores)
	})
}

// soakOutcome is what a soak has found.
type soakOutcome struct {
	faults  int
	pages   map[string]pageTally // by receiver
	results resultTally
}

// runSoak runs a cluster with so many cores for each node, or 0 for no limit, and logs and returns the outcome.
func runSoak(t *testing.T, seed uint64, binary string, cores float64) (got soakOutcome) {
	t.Helper()
	site := &soakSite{}
	m := startSoakCluster(t, site, binary)
	random, length := rand.New(rand.NewPCG(seed, 0)), time.Duration(testseed.Cases(t, soakMinutes))*time.Minute
	began := time.Now().Add(2 * soakFlush).Truncate(time.Second) // By then the rules have seen all series.
	end := began.Add(length)
	site.planIncidents(random, began, end)

	ctx, cancel := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	defer senders.Wait()
	defer cancel()
	for group := range soakGroups {
		senders.Go(func() { site.push(ctx, m.Fleet, group) })
	}
	lags := watchLags(t, m.Fleet)
	wait(t, time.Until(began))

	got.faults = m.overload(random, cores, end)

	// A group may still wait for senders, and then has to catch up and revise. The tallies say what is left after that.
	_ = fleet.Await(ctx, soakSettlesMax, func(ctx context.Context) error {
		results, err := site.tallyResults(ctx, m.Nodes[0], began, end)
		if err == nil && results.wrong+results.missing == 0 && site.isResolved() {
			return nil
		}
		_ = fleet.Pause(ctx, soakInterval) // Await looks at ctx.
		return errors.New("not settled")
	})
	t.Log(lags.stop())
	got.pages = map[string]pageTally{}
	for _, receiver := range soakReceivers {
		got.pages[receiver] = site.tallyPages(receiver)
		t.Logf("%s: %v", receiver, got.pages[receiver])
	}
	must(t, fleet.Await(ctx, healMax, func(ctx context.Context) (err error) {
		got.results, err = site.tallyResults(ctx, m.Nodes[0], began, end)
		return err
	}))
	t.Logf("recorded results: %v", got.results)
	return got
}

// overload limits the nodes until a time, and injects a fault each minute. It returns their number. It logs the CPU
// time that the nodes got, which is less than their limit on a busy machine.
func (m *monitored) overload(random *rand.Rand, cores float64, end time.Time) (faults int) {
	m.t.Helper()
	began := time.Now()
	var used time.Duration
	for _, n := range m.Nodes {
		used -= n.CPU()
		n.LimitCPU(cores)
	}
	for next := began; next.Before(end) && time.Now().Before(end); next = next.Add(time.Minute) {
		wait(m.t, time.Until(next))
		kind, order := faultKinds[faults%len(faultKinds)], random.Perm(len(m.Nodes))
		n, other := m.Nodes[order[0]], m.Nodes[order[1]]
		m.t.Logf("%s: %s %s (%s)", time.Now().Format(time.TimeOnly), kind, n.Name, other.Name)
		if kind == "kill" {
			used += n.CPU()
		}
		m.inject(kind, n, other, soakFaultLasts)
		faults++
	}
	wait(m.t, time.Until(end))
	for _, n := range m.Nodes {
		used += n.CPU()
		n.LimitCPU(0)
	}
	perNode := used / time.Duration(len(m.Nodes))
	m.t.Logf("%d faults; a node used %.3f cores", faults, perNode.Seconds()/time.Since(began).Seconds())
	return faults
}

// startSoakCluster returns three nodes that scrape a site, evaluate its rules, and notify its receivers.
func startSoakCluster(t *testing.T, site *soakSite, binary string) *monitored {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", site.expose)
	mux.HandleFunc("POST /{receiver}", site.receive)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	var rules strings.Builder
	for group := range soakGroups {
		fmt.Fprintf(&rules, soakGroup, group, soakInterval)
	}
	folder := t.TempDir()
	for name, text := range map[string]string{
		"rules.yml":        "groups:\n" + rules.String(),
		"prometheus.yml":   fmt.Sprintf(soakConfig, scrapeEvery, server.Listener.Addr()),
		"alertmanager.yml": fmt.Sprintf(soakRoutes, server.URL+"/router"),
	} {
		must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
	}
	m := &monitored{t: t, Fleet: prepare(t, 2,
		"PROMETHEUS_CONFIG="+filepath.Join(folder, "prometheus.yml"),
		"ALERTMANAGER_CONFIG="+filepath.Join(folder, "alertmanager.yml"),
		"ALERT_WEBHOOK_URL="+server.URL+"/webhook",
	)}
	for _, n := range m.Nodes {
		n.Binary = binary
	}
	must(t, m.Start(t.Context()))
	m.awaitWorkersLead()
	return m
}
