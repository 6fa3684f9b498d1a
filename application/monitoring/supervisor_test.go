package monitoring_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// supervised is a running supervisor of the nodes a and b. Use it in a synctest bubble.
type supervised struct {
	t                  *testing.T
	registry           *rules.Registry
	scraper            *outboundmock.MockScraperMockRecorder
	documents          *outboundmock.MockDocumentsMockRecorder
	changed            chan struct{}
	scraping, alerting atomic.Bool
}

// supervise starts a supervisor without stored files. A file that is stored later has one group.
func supervise(t *testing.T, c monitoring.SupervisorConfig) *supervised {
	t.Helper()
	ctrl := gomock.NewController(t)
	documents, parser := outboundmock.NewMockDocuments(ctrl), outboundmock.NewMockRuleParser(ctrl)
	scraper := outboundmock.NewMockScraper(ctrl)
	s := &supervised{
		t: t, registry: rules.NewRegistry(), scraper: scraper.EXPECT(), documents: documents.EXPECT(),
		changed: make(chan struct{}),
	}
	parser.EXPECT().Parse(gomock.Any(), gomock.Any()).AnyTimes().
		DoAndReturn(func(file string, _ []byte) ([]rule.Group, error) { return []rule.Group{{File: file}}, nil })
	s.documents.Changed().Return(s.changed).AnyTimes()
	s.documents.List(gomock.Any())
	s.scraper.ScrapeNodes(gomock.Len(0))
	files := rulefiles.New(documents, parser, nil)
	c.Loader = rulefiles.NewLoader(files, s.registry, outboundmock.NewMockObserver(ctrl))
	c.Registry, c.View, c.Scraper = s.registry, meta.NewView(states.New(t, "a", "b")), scraper
	supervisor := monitoring.NewSupervisor(c)
	mark := func(started *atomic.Bool) monitoring.Task {
		return func(context.Context) error { started.Store(true); return nil }
	}
	for _, task := range []monitoring.Task{
		supervisor.Run, supervisor.WhenScraping(mark(&s.scraping)), supervisor.WhenAlerting(mark(&s.alerting)),
	} {
		go func() { _ = task(t.Context()) }()
	}
	synctest.Wait()
	return s
}

// store makes a file the only stored one, and expects the cluster to scrape these nodes.
func (s *supervised) store(name string, nodes []string) {
	s.documents.List(gomock.Any()).Return([]outbound.Document{{Name: name}}, nil)
	s.scraper.ScrapeNodes(nodes)
	s.changed <- struct{}{}
	synctest.Wait()
}

func (s *supervised) wantStarted(scraping, alerting bool) {
	s.t.Helper()
	if s.scraping.Load() != scraping || s.alerting.Load() != alerting {
		s.t.Errorf("scraping %v, alerting %v; want %v, %v", s.scraping.Load(), s.alerting.Load(), scraping, alerting)
	}
}

func TestTasksStartOnceTheyHaveWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := supervise(t, monitoring.SupervisorConfig{})
		s.wantStarted(false, false)
		s.store("app", nil)
		s.wantStarted(false, true)
		s.store(rule.MonitorName, []string{"a", "b"})
		s.wantStarted(true, true)
		s.store("app", nil)
	})
}

func TestConfiguredTasksStartWithoutRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		supervise(t, monitoring.SupervisorConfig{HasPrometheusConfig: true}).wantStarted(true, true)
		supervise(t, monitoring.SupervisorConfig{HasReceivers: true}).wantStarted(false, true)
	})
}
