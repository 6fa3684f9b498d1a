package scraping

import (
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/scrape"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// job is a job of the configuration, with the clients of its targets.
type job struct {
	config  *config.ScrapeConfig
	client  *http.Client
	sockets map[string]*http.Client // by path
	failure error                   // why there is no client
}

// newJob returns a job. It returns before if that has the same configuration, so that its scrapes go on.
func newJob(c *config.ScrapeConfig, before *job) *job {
	if before != nil && before.failure == nil && reflect.DeepEqual(c, before.config) {
		return before
	}
	j := &job{config: c, sockets: map[string]*http.Client{}}
	j.client, j.failure = newClient(c, "")
	return j
}

// clientOf returns the client of a target. Only one goroutine may call it.
func (j *job) clientOf(t *scrape.Target) *http.Client {
	path := t.GetValue(scrape.UnixSocketLabel)
	if path == "" {
		return j.client
	}
	if j.sockets[path] == nil {
		if client, err := newClient(j.config, path); err == nil { // as for client
			j.sockets[path] = client
		}
	}
	return j.sockets[path]
}

func (j *job) close() {
	if j.client != nil {
		j.client.CloseIdleConnections()
	}
	for _, client := range j.sockets {
		client.CloseIdleConnections()
	}
}

// found is a target that is to be scraped, by whatever node.
type found struct {
	job      *job
	target   *scrape.Target
	key      string // job, labels and URL
	url      string // without a password
	health   string // the labels of its health
	hash     uint64
	interval time.Duration
	timeout  time.Duration
	failure  error // why it is not even asked
}

// findTargets returns the targets of a job by key, after relabeling, and adds those that it drops to the report.
func findTargets(j *job, groups []*targetgroup.Group, into map[string]*found, report *target.Report, logger *slog.Logger) {
	b := labels.NewBuilder(labels.EmptyLabels())
	name := j.config.JobName
	own := map[string]*found{}
	for _, g := range groups {
		all, failures := scrape.TargetsFromGroup(g, j.config, nil, b)
		for _, err := range failures {
			logger.Error("a target cannot be scraped", "job", name, "err", err)
		}
		for _, t := range all {
			public := t.Labels(b)
			if public.IsEmpty() && t.GetValue(model.AddressLabel) == "" {
				report.DroppedCount[name]++
				if most := j.config.KeepDroppedTargets; most == 0 || report.DroppedCount[name] <= int(most) {
					report.Dropped = append(report.Dropped, target.Dropped{Job: name, Discovered: t.DiscoveredLabels(b).Map()})
				}
				continue
			}
			f := &found{job: j, target: t, url: t.URL().Redacted(), health: public.String()}
			f.key = name + "\x00" + f.health + "\x00" + t.URL().String()
			f.hash = hashOf(name, f.health, t.URL().String())
			f.interval, f.timeout = durationOf(t, model.ScrapeIntervalLabel, j.config.ScrapeInterval), durationOf(t, model.ScrapeTimeoutLabel, j.config.ScrapeTimeout)
			own[f.key] = f
		}
	}
	most := int(j.config.TargetLimit)
	for key, f := range own {
		if most > 0 && len(own) > most {
			f.failure = fmt.Errorf("target_limit exceeded (number of targets: %d, limit: %d)", len(own), most)
		}
		into[key] = f
	}
}

// durationOf returns a duration that relabeling may have changed. Prometheus has checked it.
func durationOf(t *scrape.Target, label string, of model.Duration) time.Duration {
	if d, err := model.ParseDuration(t.GetValue(label)); err == nil && d > 0 {
		return time.Duration(d)
	}
	return time.Duration(of)
}
