package bootstrap

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/promql/ruleengine"
	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/application/ingest/reserve"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// monitoring is what a node does of the work of a Prometheus server besides storing and answering.
type monitoring struct {
	book      *rules.Registry
	evaluator *rules.Evaluator
	notifying *notifying
	// unloaded is why rule files that were set over the API are missing from book, or nil.
	unloaded atomic.Pointer[error]
}

// buildMonitoring builds what evaluates rules. It begins when there are any.
func (m *member) buildMonitoring() error {
	mon := &monitoring{book: m.node.ruleBook}
	m.monitoring = mon
	var err error
	if mon.notifying, err = m.buildNotifying(mon.book); err != nil {
		return err
	}
	engine := ruleengine.New(ruleengine.Config{
		Query: m.queriesOfRules(promql.New(m.queries, m.node.config.PromQLOptions())),
		Range: promql.New(m.queries, m.node.config.PromQLOptions()).Matrix,
		Histogram: func(values []float64, h *histogram.FloatHistogram) ([]float64, error) {
			of := writev2.FromFloatHistogram(0, 0, h)
			return payload.AppendHistogram(values, &of)
		},
		TemplateEnv: m.surroundings, TextBytesMax: int(config.MemoryBytes() / alertTextsDivisor),
	})
	mon.evaluator = rules.New(rules.Config{
		Node: m.node.self().ID().String(), Registry: mon.book, Engine: engine, Shards: m.view.State().Blueprint().Shards, Ownership: m.owners,
		Recorder: m.ownRecorder(), Queries: m.queries, Notifier: mon.notifying.notifier, Clock: m.clock, Timer: m.node.clock,
		Timed: func() bool { _, known := m.heartbeat.ClusterTime(); return known }, Report: m.problem,
		Evaluated: m.countEvaluation,
	})
	m.buildHistorian(engine)
	return nil
}

// alertTextsDivisor: long labels and annotations of alerts may take this fraction of the memory.
const alertTextsDivisor = 32

// ruleQueryMax bounds the time of a query. The evaluator bounds that of a rule, which is shorter.
const ruleQueryMax = 30 * time.Second

// queriesOfRules returns what evaluates the expressions of rules. They are listed with the queries of clients, and can be ended like those.
func (m *member) queriesOfRules(engine *promql.Engine) template.QueryFunc {
	var last atomic.Int64
	return func(ctx context.Context, text string, at time.Time) (prom.Vector, error) {
		shown := text[:min(len(text), running.TextBytesMax)]
		ctx, done := m.node.journal.Watch(ctx, ruleQueryMax, running.Query{
			ID: "rule-" + strconv.FormatInt(last.Add(1), 10), Route: "rule", Text: strings.ToValidUTF8(shown, ""), Span: at.Format(time.RFC3339),
		})
		found, samplesRead, err := engine.Vector(ctx, text, at)
		return found, done(samplesRead, err)
	}
}

// surroundings returns what templates of rules know of the cluster.
func (m *member) surroundings() (s ruleengine.TemplateEnv) {
	if address, err := url.Parse(m.node.externalURL()); err == nil {
		s.ExternalURL = address
	}
	if m.node.setup != nil {
		s.ExternalLabels = m.node.setup.Current().Config.GlobalConfig.ExternalLabels.Map()
	}
	return s
}

// watchRules reads the rule files that are set over the API whenever they change. It starts to evaluate rules and to scrape targets once
// there are any, and returns these tasks when ctx ends.
func (m *member) watchRules(ctx context.Context, fail context.CancelCauseFunc) (started []*task) {
	files := m.ruleFiles.Reader()
	evaluating, scraping := false, false
	for {
		changed := m.documents.Changed()
		m.loadStoredRules(files)
		all, more := m.monitoring.book.Groups()
		if m.chooseTargets(all) && !scraping {
			scraping = true
			started = append(started, startTask(ctx, "scraping", m.scraper.Run, fail))
		}
		configured := m.node.setup != nil || m.node.webhook != nil || m.monitoring.notifying.pulse != nil
		if !evaluating && (len(all) > 0 || configured) {
			evaluating = true
			started = append(started,
				startTask(ctx, "alertmanagers", m.runManagers, fail),
				startTask(ctx, "notifications", m.monitoring.notifying.notifier.Run, fail),
				startTask(ctx, "alert heartbeat", m.runPulse, fail),
				startTask(ctx, "rules", m.monitoring.evaluator.Run, fail),
			)
		}
		select {
		case <-ctx.Done():
			return started
		case <-changed:
		case <-more:
		}
	}
}

// loadStoredRules puts the rule files that were set over the API into the book. unloaded is set before groups leave the
// book and cleared after they are back, so that they do not count as removed in between.
func (m *member) loadStoredRules(files *rulefiles.Reader) {
	groups, changed, err := files.Read()
	if err != nil {
		previous := m.monitoring.unloaded.Swap(&err)
		if changed || previous == nil {
			m.node.logger.Error().Err(err).Msg("a rule file of the cluster cannot be read")
		}
	}
	if changed {
		m.monitoring.book.Set("api", groups)
	}
	if err == nil {
		m.monitoring.unloaded.Store(nil)
	}
}

// ownRecorder returns what stores samples that the cluster makes itself. They say nothing about whether its clocks are right, so nobody
// looks at their times.
func (m *member) ownRecorder() *intake.Filter {
	return m.ownFilter(reserve.Series{Recorder: m.writer, OwnJob: promconfig.OwnJob})
}

// scrapeRecorder is ownRecorder for scraped samples.
func (m *member) scrapeRecorder() *intake.Filter {
	next := reserve.Series{Recorder: m.writer, OwnJob: promconfig.OwnJob}
	return m.ownFilter(reserve.Scrapes{Recorder: next, OwnJob: promconfig.OwnJob}, intake.ClusterState)
}

func (m *member) ownFilter(next inbound.Recorder, more ...intake.Check) *intake.Filter {
	return intake.New(intake.Config{
		Next: next, Features: m.view, Heartbeat: m.heartbeat,
		Checks: append([]intake.Check{intake.Expired(m.view)}, more...),
	})
}
