package bootstrap

import (
	"context"
	"runtime/debug"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	prompromql "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/scrape"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// buildScraper builds what scrapes the targets of PROMETHEUS_CONFIG, and the nodes.
func (m *member) buildScraper() error {
	n := m.node
	if m.targets = n.setup; m.targets == nil {
		m.targets = promconfig.NewSource("", n.slogger())
	}
	memory := scrapeMemoryOf(config.MemoryBytes(), debug.SetMemoryLimit(-1))
	bodies := admission.NewBodies(memory.bodies)
	storage, err := appender.NewAppendable(m.scrapeRecorder(), memory.refs)
	if err != nil {
		return err
	}
	m.scraper = scrape.New(scrape.Config{
		Node: n.self().ID().String(), Setup: m.targets, Appender: storage.Appender, Commit: storage.CommitAll,
		Nodes: nodeMetrics{m}, SeriesBytesMax: memory.series, Logger: n.slogger(),
		Ownership: m.owners,
		Alone:     func() bool { return len(m.view.State().Nodes()) == 1 },
		Features:  m.view,
		Now:       func() (time.Time, bool) { _, known := m.heartbeat.ClusterTime(); return m.clock.Now(), known },
		History:   scrapeHistory{engine: promql.New(m.queries, promql.Options{}), book: n.ruleBook},
		Room: func(cut func()) (scrape.Share, bool) {
			share, free := bodies.Admit(0, cut)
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

// scrapeMemory is what scrapes may take of a node's memory, in bytes.
type scrapeMemory struct {
	bodies int64 // while they are read; not shared with writes, which a target must not crowd out
	series int64 // see scraping.Config.SeriesBytesMax
	refs   int64 // see readings.NewAppendable
}

// scrapeMemoryOf divides the memory of the machine, or the soft limit of Go's memory if that is lower.
func scrapeMemoryOf(machine, goLimit int64) scrapeMemory {
	series := min(machine, goLimit)
	return scrapeMemory{bodies: min(machine/4, httpapi.BodyBytesInFlightMaxDefault), series: series, refs: series / 3}
}

// scrapeHistory implements scraping.History.
type scrapeHistory struct {
	engine *promql.Engine
	book   *rules.Registry
}

// LastScrapes waits for no leader: after a failure some shards have none yet.
func (h scrapeHistory) LastScrapes(
	ctx context.Context, at time.Time, lookback time.Duration,
) (map[string]time.Time, error) {
	const ifUp = "timestamp(" + target.HealthMetric + ") * " + target.HealthMetric
	q := promql.Query{
		Text: ifUp, Start: at, End: at, Lookback: lookback, Requirement: consistency.Of(consistency.None),
	}
	found := map[string]time.Time{}
	err := h.each(ctx, q, func(s prompromql.Sample) {
		found[s.Metric.String()] = time.UnixMilli(int64(s.F*1000 + 0.5))
	})
	return found, err
}

// SamplesAt looks back one millisecond, the resolution of scrapes.
func (h scrapeHistory) SamplesAt(ctx context.Context, selector string, at time.Time) (prompromql.Vector, error) {
	ofRules := map[string]bool{"ALERTS": true, "ALERTS_FOR_STATE": true}
	groups, _ := h.book.Groups()
	for _, g := range groups {
		for _, r := range g.Rules {
			ofRules[r.Record] = true
		}
	}
	q := promql.Query{Text: selector, Start: at, End: at, Lookback: time.Millisecond}
	var found prompromql.Vector
	err := h.each(ctx, q, func(s prompromql.Sample) {
		if !ofRules[s.Metric.Get(model.MetricNameLabel)] {
			found = append(found, prompromql.Sample{Metric: s.Metric, F: s.F})
		}
	})
	return found, err
}

func (h scrapeHistory) each(ctx context.Context, q promql.Query, use func(prompromql.Sample)) error {
	result, err := h.engine.Exec(ctx, q)
	if err != nil {
		return err
	}
	defer result.Close()
	vector, _ := result.Value.(prompromql.Vector)
	for _, s := range vector {
		use(s)
	}
	return nil
}
