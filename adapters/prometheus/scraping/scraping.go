// Package scraping fetches samples from the targets that a configuration file of Prometheus names.
//
// Every node finds all targets, and scrapes those that it owns, at times that depend on the target only. So another node can go on where
// one has stopped. What an answer means, its labels and its limits are Prometheus'.
package scraping

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/prometheus/finder"
	"github.com/raftmetrics/raftmetrics/adapters/prometheus/setup"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// lookInterval is how often a node looks which targets it owns.
	lookInterval = 250 * time.Millisecond
	// recentMax bounds how long the start of scrapes waits for what other nodes have scraped.
	recentMax = 500 * time.Millisecond
	// partingMax is how long scrapes may still be stored when the scraper stops.
	partingMax = time.Second
	// bodyKeptMax bounds the memory that is used for the next answer, perhaps of another target.
	bodyKeptMax = 1 << 20
)

// Config is what a Scraper needs.
type Config struct {
	Node  string
	Setup *setup.Source
	// Ownership says which targets this node scrapes. nil: all.
	Ownership outbound.Ownership
	// Alone reports, at once, whether there is no other node that could take a target over. nil: there may be one.
	Alone func() bool
	// Now returns the cluster's time, or false while it is unknown.
	Now func() (time.Time, bool)
	// Recent returns the targets that any node has scraped in the last minutes, by the labels of their health: with the time of the last
	// scrape, or 1970 if that failed. It may lack the newest scrapes.
	Recent func(context.Context) (map[string]time.Time, error)
	// Appender returns what stores the samples of a scrape in a slot, which may be none.
	Appender func(context.Context, target.Slot) storage.AppenderV2
	// Commit commits some of those, and returns the error of each. nil: one after the other.
	Commit func([]storage.AppenderV2) []error
	// Slots reports, at once, whether all nodes read writes with slots. nil: they do.
	Slots func() bool
	// Nodes answers for the targets of the job by which the cluster scrapes itself.
	Nodes http.RoundTripper
	// Room returns the memory for one body, or false if there is none. cut ends the reading of that body.
	Room   func(cut func()) (Share, bool)
	Logger *slog.Logger
}

// Scraper scrapes the targets that this node owns. Run must run.
type Scraper struct {
	c     Config
	jobs  map[string]*job
	found map[string]*found // by key
	loops map[string]*owned // likewise

	running sync.WaitGroup // loops, and scrapes that are being stored
	rounds  rounds
	bodies  sync.Pool // of *bytes.Buffer

	mu struct {
		sync.Mutex
		loops  []*loop
		report target.Report // without those that are scraped
	}
}

// owned is a loop that runs.
type owned struct {
	*loop
	stop context.CancelFunc
}

// New returns a scraper.
func New(c Config) *Scraper {
	if c.Alone == nil {
		c.Alone = func() bool { return false }
	}
	if c.Commit == nil {
		c.Commit = commitEach
	}
	if c.Slots == nil {
		c.Slots = func() bool { return true }
	}
	return &Scraper{c: c, jobs: map[string]*job{}, found: map[string]*found{}, loops: map[string]*owned{}}
}

func (s *Scraper) takeBody() *bytes.Buffer {
	if body, ok := s.bodies.Get().(*bytes.Buffer); ok {
		return body
	}
	return &bytes.Buffer{}
}

func (s *Scraper) returnBody(body *bytes.Buffer) {
	if body.Cap() <= bodyKeptMax {
		body.Reset()
		s.bodies.Put(body)
	}
}

// now returns the cluster's time. It is known while a loop runs.
func (s *Scraper) now() time.Time {
	now, _ := s.c.Now()
	return now
}

// untilLook returns the time until the next look, which is when the process wakes up for scrapes, too.
func (s *Scraper) untilLook() time.Duration {
	every := lookInterval
	if s.c.Alone() {
		every = time.Second
	}
	now := time.Now()
	return now.Truncate(every).Add(every).Sub(now)
}

// Run scrapes until ctx ends.
func (s *Scraper) Run(ctx context.Context) error {
	targets, err := finder.New(s.c.Logger)
	if err != nil {
		return err
	}
	defer targets.Close()
	store, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer func() {
		defer time.AfterFunc(partingMax, cancel).Stop()
		s.running.Wait()
	}()
	var groups map[string][]*targetgroup.Group
	for {
		changed := s.c.Setup.Changed()
		if err := s.configure(ctx, targets); err != nil {
			s.c.Logger.Error("some targets cannot be found", "err", err)
		}
		s.find(groups)
		for again := true; again; {
			s.share(ctx, store)
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
				again = false
			case <-targets.News():
				groups = targets.Groups()
				s.find(groups)
			case <-time.After(s.untilLook()):
			}
		}
	}
}

// configure uses the jobs of the current setup.
func (s *Scraper) configure(ctx context.Context, targets *finder.Finder) error {
	before := s.jobs
	s.jobs = map[string]*job{}
	where := map[string]discovery.Configs{}
	var errs []error
	current := s.c.Setup.Current()
	for _, c := range current.Config.ScrapeConfigs {
		j := newJob(c, before[c.JobName])
		if c == current.Own {
			j.client = &http.Client{Transport: s.c.Nodes}
		}
		if j.failure != nil {
			errs = append(errs, j.failure)
			continue
		}
		s.jobs[c.JobName], where[c.JobName] = j, c.ServiceDiscoveryConfigs
	}
	for name, j := range before {
		if s.jobs[name] != j {
			j.close()
		}
	}
	return errors.Join(append(errs, targets.Use(ctx, where))...)
}

// find notes the targets that there are now.
func (s *Scraper) find(groups map[string][]*targetgroup.Group) {
	report := target.Report{DroppedCount: map[string]int{}}
	s.found = map[string]*found{}
	for name, j := range s.jobs {
		report.DroppedCount[name] = 0 // as Prometheus lists jobs that drop nothing
		findTargets(j, groups[name], s.found, &report, s.c.Logger)
	}
	s.offer()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.report = report
}

// Targets returns what this node knows of targets.
func (s *Scraper) Targets() target.Report {
	s.mu.Lock()
	report, loops := s.mu.report, s.mu.loops
	s.mu.Unlock()
	report.DroppedCount = maps.Clone(report.DroppedCount)
	for _, l := range loops {
		report.Active = append(report.Active, l.status())
	}
	return report
}
