package differential

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// varying are the metrics whose values depend on when a server scrapes.
var varying = []model.LabelValue{
	"work_total", "scrape_duration_seconds", "scrape_series_added", "scrape_body_size_bytes", "ALERTS_FOR_STATE",
}

type activeTarget struct {
	Labels, DiscoveredLabels      model.LabelSet
	ScrapeURL, Health             string
	ScrapeInterval, ScrapeTimeout model.Duration
	LastScrape                    time.Time
}

func (w *world) targetsOf(c *node.Client) ([]activeTarget, error) {
	var data struct{ ActiveTargets []activeTarget }
	err := w.get(c, "targets", &data, "state", "active")
	return data.ActiveTargets, err
}

// timing is how an exporter is scraped.
type timing struct{ interval, timeout time.Duration }

// timings returns those of Prometheus, by exporter.
func (w *world) timings() map[string]timing {
	all := map[string]timing{}
	w.await(func() error {
		targets, err := w.targetsOf(w.prometheus)
		for _, t := range targets {
			all[string(t.Labels["source"])] = timing{time.Duration(t.ScrapeInterval), time.Duration(t.ScrapeTimeout)}
		}
		return err
	})
	return all
}

// settle waits until both servers have acted on the files, and then until they agree.
func (w *world) settle() {
	ours := w.nodes[w.steps%len(w.nodes)]
	w.await(func() error { return errors.Join(w.checkVersions(w.prometheus), w.checkVersions(ours)) })
	applied := time.Now()
	w.agree(ours, func(c *node.Client) ([]string, error) { return w.health(c, applied) })
	w.agree(ours, func(c *node.Client) ([]string, error) {
		w.settled = time.Now()
		if c == ours {
			return w.liveSeries(c)
		}
		// Series from before the step must not agree merely because both servers have yet to end them.
		lookback := min(time.Since(applied), referenceLookback)
		return w.liveSeries(c, "lookback_delta", fmt.Sprintf("%.3f", lookback.Seconds()))
	})
	w.agree(ours, w.firingAlerts)
}

// agree waits until a node and Prometheus are described by the same lines. On a busy machine some scrape may
// always be timing out, so after strictFor it is enough that each line agrees at some time.
func (w *world) agree(ours *node.Client, describe func(*node.Client) ([]string, error)) {
	const strictFor = 20 * time.Second
	began, rounds, seen := time.Now(), 0, map[string]int{}
	w.await(func() error {
		want, err := describe(w.prometheus)
		if err != nil {
			return fmt.Errorf("in Prometheus: %w", err)
		}
		got, err := describe(ours)
		if err != nil {
			return err
		}
		differences := slices.Concat(surplus("RaftMetrics", got, want), surplus("Prometheus", want, got))
		if time.Since(began) > strictFor {
			rounds++
			for _, d := range differences {
				seen[d]++
			}
			differences = slices.DeleteFunc(differences, func(d string) bool { return seen[d] < rounds })
		}
		if len(differences) == 0 {
			return nil
		}
		return errors.New(strings.Join(differences, "\n"))
	})
}

func surplus(server string, lines, others []string) (differences []string) {
	for _, line := range lines {
		if !slices.Contains(others, line) {
			differences = append(differences, "only "+server+" has "+line)
		}
	}
	slices.Sort(differences)
	return differences
}

func (w *world) checkVersions(c *node.Client) error {
	targets, err := w.targetsOf(c)
	current := 0
	for _, t := range targets {
		if string(t.DiscoveredLabels["__meta_config"]) == strconv.Itoa(w.configVersion) ||
			string(t.DiscoveredLabels["__meta_discovery"]) == strconv.Itoa(w.discoveryVersion) {
			current++
		}
	}
	if err == nil && current != steadyTargets {
		err = fmt.Errorf("%s has %d of the %d steady targets in their current version", c.URL(), current, steadyTargets)
	}
	return err
}

// health describes the targets, all of which must have been scraped since a time.
func (w *world) health(c *node.Client, since time.Time) (lines []string, err error) {
	targets, err := w.targetsOf(c)
	for _, t := range targets {
		if t.LastScrape.Before(since) {
			return nil, fmt.Errorf("the target %v is not scraped", t.Labels)
		}
		lines = append(lines, fmt.Sprintf("target %v at %s, interval %s, timeout %s: %s",
			t.Labels, t.ScrapeURL, t.ScrapeInterval, t.ScrapeTimeout, t.Health))
	}
	return lines, err
}

func (w *world) liveSeries(c *node.Client, parameters ...string) (lines []string, err error) {
	var data struct{ Result model.Vector }
	err = w.get(c, "query", &data, append(parameters, "query", `{__name__=~".+"}`)...)
	for _, s := range data.Result {
		line := "series " + s.Metric.String()
		if !slices.Contains(varying, s.Metric[model.MetricNameLabel]) {
			line += " " + s.Value.String()
		}
		lines = append(lines, line)
	}
	return lines, err
}

func (w *world) firingAlerts(c *node.Client) (lines []string, err error) {
	var data struct {
		Alerts []struct {
			Labels model.LabelSet
			State  string
		}
	}
	err = w.get(c, "alerts", &data)
	for _, a := range data.Alerts {
		if a.State != "firing" {
			return nil, fmt.Errorf("the alert %v is still %s", a.Labels, a.State)
		}
		lines = append(lines, "alert "+a.Labels.String())
	}
	return lines, err
}
