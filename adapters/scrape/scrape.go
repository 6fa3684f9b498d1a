// Package scrape fetches samples from the targets that a configuration file of Prometheus names.
//
// Every node finds all targets, and scrapes those that it owns, at times that depend on the target only. So another node can go on where
// one has stopped. What an answer means, its labels and its limits are Prometheus'.
package scrape

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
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
	// clientRetry is the time between two attempts to build the client of a job, as when its ca_file is missing.
	clientRetry = 5 * time.Second
	// bodyKeptMax bounds the memory that is used for the next answer, perhaps of another target.
	bodyKeptMax = 1 << 20
)

// Config is what a Scraper needs.
type Config struct {
	Node  string
	Setup *promconfig.Source
	// Ownership says which targets this node scrapes. nil: all.
	Ownership outbound.Ownership
	Cluster   Cluster
	// Clock stamps the samples. Nothing is scraped until it is synchronized.
	Clock outbound.ClusterClock
	// History has what was stored of the targets that this node takes over.
	History History
	Storage Storage
	// Nodes answers for the targets that are nodes of the cluster. nil: no target is.
	Nodes Nodes
	// SeriesBytesMax is the memory for the series of all targets, see budget. 0: no limit.
	SeriesBytesMax int64
	// Room returns the memory for one body, or false if there is none. cut ends the reading of that body.
	Room   func(cut func()) (Share, bool)
	Logger *slog.Logger
}

// Cluster is what the scraper needs to know of the cluster state.
type Cluster interface {
	outbound.Features
	// IsAlone reports, at once, whether there is no other node that could take a target over.
	IsAlone() bool
}

// Storage stores the samples of scrapes.
type Storage interface {
	// Appender returns an appender for one scrape in a slot, which may be none. Its Commit returns a
	// *target.RejectedError if it has stored all samples except some that can never be stored.
	Appender(ctx context.Context, slot target.Slot) storage.AppenderV2
	// CommitAll commits appenders that were made for one context, and returns the error of each.
	CommitAll(appenders []storage.AppenderV2) []error
}

var _ outbound.Scraper = (*Scraper)(nil)

// Nodes are the nodes of the cluster, whose metrics need neither a token nor a certificate.
type Nodes interface {
	// RoundTripper answers a request whose host is the name of a node with that node's metrics.
	http.RoundTripper
	// NodeAt returns the name of the node that listens at a host and port, if there is one. It may resolve names.
	NodeAt(ctx context.Context, host, port string) (name string, found bool)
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
	budget  budget
	dropped atomic.Int64 // samples

	mu struct {
		sync.Mutex
		loops  []*loop
		report target.Report // without those that are scraped

		failures []target.Failure
		empty    []string // jobs
	}
}

// owned is a loop that runs.
type owned struct {
	*loop
	stop context.CancelFunc
}

// New returns a scraper.
func New(c Config) *Scraper {
	return &Scraper{
		c: c, jobs: map[string]*job{}, found: map[string]*found{}, loops: map[string]*owned{},
		budget: budget{bytesMax: c.SeriesBytesMax},
	}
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
func (s *Scraper) now() time.Time { return s.c.Clock.Now() }

// untilLook returns the time until the next look, which is when the process wakes up for scrapes, too.
func (s *Scraper) untilLook() time.Duration {
	every := lookInterval
	if s.c.Cluster.IsAlone() {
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
		s.configure(ctx, targets)
		retry := s.find(groups, targets.Failures())
		for again := true; again; {
			s.share(ctx, store)
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
				again = false
			case <-targets.News():
				groups = targets.Groups()
				retry = s.find(groups, targets.Failures())
			case <-retry:
				retry = s.noteFailures(targets.Failures())
			case <-time.After(s.untilLook()):
			}
		}
	}
}

// configure uses the jobs of the current setup.
func (s *Scraper) configure(ctx context.Context, targets *finder.Finder) {
	before := s.jobs
	s.jobs = map[string]*job{}
	where := map[string]discovery.Configs{}
	current := s.c.Setup.Current()
	for _, c := range current.Config.ScrapeConfigs {
		j := before[c.JobName]
		if j == nil || !reflect.DeepEqual(c, j.config) { // The scrapes of an unchanged job go on.
			j = &job{config: c, ofNodes: c == current.Own}
		}
		s.jobs[c.JobName], where[c.JobName] = j, c.ServiceDiscoveryConfigs
	}
	for name, j := range before {
		if s.jobs[name] != j {
			j.close()
		}
	}
	targets.Use(ctx, where)
}

// find notes the targets that there are now, and returns what noteFailures does.
func (s *Scraper) find(groups map[string][]*targetgroup.Group, discoveries map[string]error) <-chan time.Time {
	report := target.Report{DroppedCount: map[string]int{}}
	s.found = map[string]*found{}
	var empty []string
	for name, j := range s.jobs {
		report.DroppedCount[name] = 0 // as Prometheus lists jobs that drop nothing
		before := len(s.found)
		j.invalid = findTargets(j, groups[name], s.found, &report)
		explained := j.invalid != nil || discoveries[name] != nil
		if len(s.found) == before && !explained && promconfig.WantsTargets(j.config.ServiceDiscoveryConfigs) {
			empty = append(empty, name)
		}
	}
	slices.Sort(empty)
	s.mu.Lock()
	s.mu.report, s.mu.empty = report, empty
	s.mu.Unlock()
	return s.noteFailures(discoveries)
}

// noteFailures notes which jobs fail, given the errors of their discoveries, and offers the targets of those that have
// a client. If a job has none, it returns a channel that says when to call it again.
func (s *Scraper) noteFailures(discoveries map[string]error) (retry <-chan time.Time) {
	var failures []target.Failure
	before := s.Failures()
	for _, name := range slices.Sorted(maps.Keys(s.jobs)) {
		j := s.jobs[name]
		_, err := j.client("")
		j.usable = err == nil
		if err != nil {
			retry = time.After(clientRetry)
		}
		if err = cmp.Or(err, discoveries[name], j.invalid); err == nil {
			continue
		}
		failure := target.NewFailure(target.PartJob, name, "job %q: %v", name, err)
		if !slices.Contains(before, failure) {
			s.c.Logger.Error("a job fails", "err", failure.Reason)
		}
		failures = append(failures, failure)
	}
	s.offer()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.failures = failures
	return retry
}

// ScrapeNodes implements outbound.Scraper.
func (s *Scraper) ScrapeNodes(nodes []string) { s.c.Setup.ScrapeNodes(nodes) }

// Failures returns the jobs whose client or discovery fails on this node, or that have invalid targets.
func (s *Scraper) Failures() []target.Failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failures
}

// EmptyJobs returns the jobs that have no target after discovery and relabeling, although nothing fails.
func (s *Scraper) EmptyJobs() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.empty
}

// DroppedSamples returns how many samples of successful scrapes this node has not stored since its start.
func (s *Scraper) DroppedSamples() int64 { return s.dropped.Load() }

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
