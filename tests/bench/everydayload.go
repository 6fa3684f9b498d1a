package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/bench/scrape"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	everydayInterval = 15 * time.Second // of scrapes and rules
	everydayRefresh  = 2 * everydayInterval
	firstQuery       = everydayInterval / 2
	hostSeries       = 1000
	// everydayMetrics is how many metrics have a recording rule, an alert and a panel.
	everydayMetrics = 10

	recordingRule = `sum by (instance) (rate(app_part%02d_requests_total[5m]))`
	alertingRule  = `max by (instance) (app_part%02d_requests_total) < 0`
	hostPanel     = `sum by (code) (rate(app_part%02d_requests_total{instance="app-0"}[5m]))`
)

// withEverydayFiles writes the configuration of targets and rules, and returns options that make all systems use it.
func (o options) withEverydayFiles(folder string, hosts scrape.Hosts, exporter string) (options, error) {
	var recording, alerting strings.Builder
	for i := range everydayMetrics {
		fmt.Fprintf(&recording, "  - {record: 'part%d:rate5m', expr: '"+recordingRule+"'}\n", i, i)
		fmt.Fprintf(&alerting, "  - {alert: Part%d, for: 5m, expr: '"+alertingRule+"'}\n", i, i)
	}
	const group = "- name: %s\n  interval: %v\n  rules:\n%s"
	rules := "groups:\n" + fmt.Sprintf(group, "recording", everydayInterval, &recording) +
		fmt.Sprintf(group, "alerting", everydayInterval, &alerting)

	file, rulesFile := filepath.Join(folder, "prometheus.yml"), filepath.Join(folder, "rules.yml")
	o.prometheusConfig = hosts.Configuration(exporter, "/metrics") + fmt.Sprintf("rule_files: [%q]\n", rulesFile)
	o.environment = []string{"PROMETHEUS_CONFIG=" + file}
	o.peerFlags = []string{
		"-promscrape.config=" + file, "-promscrape.config.strictParse=false", "-search.latencyOffset=1ms",
	}
	return o, errors.Join(
		os.WriteFile(file, []byte(o.prometheusConfig), 0o600), os.WriteFile(rulesFile, []byte(rules), 0o600))
}

// queryEveryday refreshes a dashboard for a while. VictoriaMetrics evaluates no rules, so it gets their queries too.
func (s *system) queryEveryday(ctx context.Context, span time.Duration) error {
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	began := time.Now()
	for at := firstQuery; at < span; at += everydayInterval {
		if err := fleet.Pause(ctx, time.Until(began.Add(at))); err != nil {
			return err
		}
		if at%everydayRefresh == firstQuery {
			taken, err := repeatRequests(ctx, s, hostPanels(time.Now()))
			if err != nil || taken.rejected != "" {
				return errors.Join(errors.New("a panel failed"), err)
			}
		}
		if !s.peer {
			continue
		}
		for i := range everydayMetrics {
			for _, rule := range []string{recordingRule, alertingRule} {
				if _, err := client.PromQL(ctx, fmt.Sprintf(rule, i), time.Now()); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// hostPanels returns the requests of a dashboard that shows the last hour of one host.
func hostPanels(now time.Time) (paths []string) {
	for i := range everydayMetrics {
		paths = append(paths, "/api/v1/query_range?"+url.Values{
			"query": {fmt.Sprintf(hostPanel, i)}, "step": {everydayInterval.String()},
			"start": {strconv.FormatInt(now.Add(-time.Hour).Unix(), 10)}, "end": {strconv.FormatInt(now.Unix(), 10)},
		}.Encode())
	}
	return paths
}

// checkEveryday verifies that a system has scraped all hosts, and recorded a rule for each, throughout the last span.
func (s *system) checkEveryday(ctx context.Context, hosts int, span time.Duration) error {
	client := node.NewClient(s.urls[0], 1)
	defer client.Close()
	selectors := []string{`app_part00_requests_total{path="/api/v1/things/0"}`}
	if !s.peer {
		selectors = append(selectors, "part0:rate5m")
	}
	for _, selector := range selectors {
		// The newest sample may be under way.
		query := fmt.Sprintf("count_over_time(%s[%.0fs]) >= %d", selector, span.Seconds(), span/everydayInterval-1)
		series, err := client.PromQL(ctx, query, time.Now())
		if err != nil {
			return err
		}
		if len(series) != hosts {
			return fmt.Errorf("%s has %d series, expected %d", query, len(series), hosts)
		}
	}
	return nil
}
