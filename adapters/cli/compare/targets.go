package compare

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

// lookback is Prometheus' default for the time after which a series without samples has ended.
const lookback = 5 * time.Minute

type target struct {
	Labels            map[string]string
	Health, LastError string
	ScrapeInterval    model.Duration // 0 before Prometheus 2.30
}

var selfMonitoring = Difference{
	Kind: "target", Subject: "self-monitoring", Prometheus: absent, Cluster: "on",
	Explanation: "raftmetrics monitor adds a job and rules of its own",
}

// isOwnJob reports whether a job is the one by which the cluster monitors itself.
func (r *round) isOwnJob(job string) bool {
	return job == promconfig.OwnJob && !r.theirs.scrapes(job)
}

func (s *server) scrapes(job string) bool {
	return slices.ContainsFunc(s.targets, func(t target) bool { return t.Labels[model.JobLabel] == job })
}

func (r *round) compareTargets() {
	index := func(s *server) map[string]target {
		targets := map[string]target{}
		for _, t := range s.targets {
			if r.isOwnJob(t.Labels[model.JobLabel]) {
				r.addKnown(selfMonitoring)
				continue
			}
			targets[labels.FromMap(t.Labels).String()] = t
		}
		return targets
	}
	theirs, ours := index(r.theirs), index(r.ours)
	for _, key := range keysOf(theirs, ours) {
		a, b := theirs[key], ours[key]
		d := Difference{
			Kind: "target", Subject: key, Prometheus: cmp.Or(a.Health, absent), Cluster: cmp.Or(b.Health, absent),
			Explanation: cmp.Or(b.LastError, a.LastError),
		}
		instance := a.Labels[model.InstanceLabel]
		switch {
		case a.Health == b.Health && a.ScrapeInterval != 0:
			d.Prometheus = "every " + a.ScrapeInterval.String()
			d.Cluster = "every " + b.ScrapeInterval.String()
		case !r.isVersion2():
		case strings.Contains(b.LastError, "Content-Type"):
			d.Explanation = "only Prometheus 2 guesses the format of a response without a valid Content-Type; " +
				"give the job fallback_scrape_protocol: PrometheusText0.0.4"
		case b.Health == "" && (strings.HasSuffix(instance, ":80") || strings.HasSuffix(instance, ":443")):
			d.Explanation = "only Prometheus 2 adds the default port to instance; write it into the target's address"
		}
		r.add(d)
	}
}

// checkLoopback reports the targets that agree only while the node on Prometheus' machine scrapes them.
func (r *round) checkLoopback(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var health struct {
		Problems []struct{ Code, Message string }
	}
	body, err := r.ours.client.Fetch(ctx, client.Request{Path: "/health", Accept: http.StatusServiceUnavailable})
	if err == nil {
		err = json.Unmarshal(body, &health)
	}
	for _, p := range health.Problems {
		if p.Code == "targets_loopback" {
			r.add(Difference{
				Kind: "target", Subject: "loopback", Prometheus: "one host", Cluster: "several", Explanation: p.Message,
			})
		}
	}
	return err
}

// compareSeries compares the number of series of each job and metric. What rules write is left to compareRules.
func (r *round) compareSeries(ctx context.Context) error {
	jobs := []string{""}
	ofRules := map[string]bool{"ALERTS": true, "ALERTS_FOR_STATE": true}
	intervals := map[string]model.Duration{}
	for _, s := range []*server{r.theirs, r.ours} {
		var found []string
		query := url.Values{"start": {formatTime(r.at.Add(-lookback))}, "end": {formatTime(r.at)}}
		if err := s.fetch(ctx, client.Request{Path: "label/job/values", Query: query}, &found); err != nil {
			return err
		}
		jobs = append(jobs, found...)
		for _, one := range s.rules {
			ofRules[one.Name] = ofRules[one.Name] || one.Type == "recording"
		}
		for _, t := range s.targets {
			job := t.Labels[model.JobLabel]
			jobs = append(jobs, job)
			intervals[job] = max(intervals[job], t.ScrapeInterval)
		}
	}
	slices.Sort(jobs)
	for _, job := range slices.DeleteFunc(slices.Compact(jobs), r.isOwnJob) {
		selector := fmt.Sprintf(`{__name__=~".+",job=%q}`, job)
		if interval := intervals[job]; interval > 0 { // The lookback would also find imported series that have ended.
			selector = fmt.Sprintf("last_over_time(%s[%v])", selector, windowSteps*interval)
		}
		counts := [2]map[string]int{{}, {}}
		for i, s := range []*server{r.theirs, r.ours} {
			found, err := r.query(ctx, s, "count by (__name__) ("+selector+")", 0)
			if err != nil {
				return err
			}
			for _, series := range found {
				if name := string(series.Metric[model.MetricNameLabel]); !ofRules[name] && len(series.Values) > 0 {
					counts[i][name] = int(series.Values[0].Value)
				}
			}
		}
		r.compareCounts(job, counts[0], counts[1])
	}
	return nil
}

func (r *round) compareCounts(job string, theirs, ours map[string]int) {
	isScraped := r.theirs.scrapes(job) || r.ours.scrapes(job)
	for _, name := range keysOf(theirs, ours) {
		r.Series += theirs[name]
		d := Difference{
			Kind: "series", Subject: fmt.Sprintf("%s{job=%q}", name, job),
			Prometheus: strconv.Itoa(theirs[name]), Cluster: strconv.Itoa(ours[name]),
		}
		if !isScraped && theirs[name] == 0 {
			d.Known = true
			d.Explanation = "no target has this job; Prometheus does not get what clients push to RaftMetrics"
		}
		r.add(d)
	}
}
