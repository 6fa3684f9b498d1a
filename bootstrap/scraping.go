package bootstrap

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"
	"time"

	prompromql "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/promql"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/readings"
	"github.com/raftmetrics/raftmetrics/adapters/prometheus/scraping"
	"github.com/raftmetrics/raftmetrics/adapters/prometheus/setup"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/consistency"
	"github.com/raftmetrics/raftmetrics/domain/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// buildScraper builds what scrapes the targets of PROMETHEUS_CONFIG, and the nodes.
func (m *member) buildScraper() error {
	n := m.node
	if m.targets = n.setup; m.targets == nil {
		m.targets = setup.NewSource("", n.slogger())
	}
	storage, err := readings.NewAppendable(m.scrapeRecorder(), func(samples int, why error) {
		n.logger.Warn().Err(why).Int("samples", samples).Msg("scraped samples can't be stored")
	})
	if err != nil {
		return err
	}
	m.scraper = scraping.New(scraping.Config{
		Node: n.self().ID().String(), Setup: m.targets, Appender: storage.Appender, Commit: storage.CommitAll, Nodes: nodeMetrics{m.members}, Logger: n.slogger(),
		Ownership: m.owners,
		Alone:     func() bool { return len(m.view.State().Nodes()) == 1 },
		Slots:     func() bool { return m.view.State().FormatLevel() >= meta.LevelSlots },
		Now:       func() (time.Time, bool) { _, known := m.heartbeat.ClusterTime(); return m.clock.Now(), known },
		Recent:    recentScrapes(promql.New(m.queries, promql.Options{}), m.clock.Now),
		Room: func(cut func()) (scraping.Share, bool) {
			share, free := n.server.Bodies().Admit(0, cut)
			return share, free
		},
	})
	return nil
}

// chooseTargets has the cluster scrape itself while it follows commands.OwnRules. It reports whether there can be targets.
func (m *member) chooseTargets(groups []rule.Group) bool {
	var nodes []string
	if slices.ContainsFunc(groups, func(g rule.Group) bool { return g.File == rule.FileOfAPI(commands.OwnRules) }) {
		for _, id := range m.nodes() {
			nodes = append(nodes, id.String())
		}
	}
	m.targets.ScrapeNodes(nodes)
	return m.node.setup != nil || len(nodes) > 0
}

// nodeMetrics answers requests for the metrics of nodes, over the connections between them: these need no tokens or certificates.
type nodeMetrics struct{ nodes outbound.Peers }

// RoundTrip implements http.RoundTripper.
func (n nodeMetrics) RoundTrip(r *http.Request) (*http.Response, error) {
	id, err := cluster.NewNodeID(r.URL.Host)
	if err != nil {
		return nil, err
	}
	text, err := n.nodes.At(id).Metrics(r.Context())
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"text/plain; version=0.0.4"}}, Body: io.NopCloser(bytes.NewReader(text)), Request: r,
	}, nil
}

// recentScrapes returns a function that asks when each target was scraped last. It waits for no leader: after a failure some shards
// have none yet.
func recentScrapes(engine *promql.Engine, now func() time.Time) func(context.Context) (map[string]time.Time, error) {
	const ifUp = "timestamp(" + target.HealthMetric + ") * " + target.HealthMetric
	return func(ctx context.Context) (map[string]time.Time, error) {
		at := now()
		result, err := engine.Ask(ctx, promql.Question{Text: ifUp, Start: at, End: at, Requirement: consistency.Of(consistency.None)})
		if err != nil {
			return nil, err
		}
		defer result.Close()
		vector, _ := result.Value.(prompromql.Vector)
		found := make(map[string]time.Time, len(vector))
		for _, s := range vector {
			found[s.Metric.String()] = time.UnixMilli(int64(s.F*1000 + 0.5))
		}
		return found, nil
	}
}
