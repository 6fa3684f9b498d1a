package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/compare"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
)

// prometheusTypes predicts from a running Prometheus which bounds the cluster's scrapes and rules will normalize.
type prometheusTypes struct {
	client *client.Client
	types  boundTypes
	series seriesTypes

	rules    map[string][]prometheusRule // by the metric that they write
	targets  map[origin]bool             // without names
	current  map[origin]bool             // of the series with bounds
	renames  bool                        // relabeling changes names, which metadata does not reflect
	declared map[string]boundTypes       // by metric

	targetLabels map[uint64]bool
}

type prometheusRule struct {
	Type, Name, Query string
	Labels            map[string]string
}

var metricNameSyntax = regexp.MustCompile(`[a-zA-Z_:][\w:]*`)

func (p *prometheusTypes) fetch(ctx context.Context, path string, query url.Values, data any) error {
	return compare.FetchPrometheus(ctx, p.client, client.Request{Path: path, Query: query}, data)
}

// load adds the current series of Prometheus to p.types.
func (p *prometheusTypes) load(ctx context.Context) error {
	if err := p.loadSetup(ctx); err != nil {
		return err
	}
	p.current = map[origin]bool{}
	for _, label := range boundLabels {
		var current struct{ Result []rawSeries }
		if err := p.fetch(ctx, "query", boundsQuery(label), &current); err != nil {
			return err
		}
		for _, one := range current.Result {
			of := originOf(one.Metric)
			p.current[of] = true
			if err := p.loadMetadata(ctx, of.name, label); err != nil {
				return err
			}
		}
	}
	for of := range p.current {
		if p.rules[of.name] == nil {
			p.types.add(of, p.ofScraped(of))
		}
	}
	for name, declared := range p.declared {
		if declared[origin{"", anyValue, anyValue}] == typedBounds|untypedBounds {
			if err := p.separateRelayed(ctx, name); err != nil {
				return err
			}
		}
	}
	for of := range p.current {
		if p.rules[of.name] != nil {
			p.types.add(of, p.ofRecorded(of, map[string]bool{}))
		}
	}
	return nil
}

func (p *prometheusTypes) loadSetup(ctx context.Context) error {
	var (
		config struct{ YAML string }
		rules  struct {
			Groups []struct{ Rules []prometheusRule }
		}
		targets struct {
			ActiveTargets []struct{ Labels map[string]string }
		}
	)
	if err := p.fetch(ctx, "status/config", nil, &config); err != nil {
		return err
	}
	err := errors.Join(p.fetch(ctx, "rules", nil, &rules), p.fetch(ctx, "targets?state=active", nil, &targets))
	p.renames = strings.Contains(config.YAML, "target_label: __name__")
	p.declared = map[string]boundTypes{}
	p.rules = map[string][]prometheusRule{}
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			written := []string{r.Name}
			if r.Type == "alerting" {
				written = []string{"ALERTS", "ALERTS_FOR_STATE"}
			}
			for _, name := range written {
				p.rules[name] = append(p.rules[name], r)
			}
		}
	}
	p.targets, p.targetLabels = map[origin]bool{}, map[uint64]bool{}
	for _, t := range targets.ActiveTargets {
		p.targets[originOf(t.Labels)] = true
		p.targetLabels[withoutBounds("", t.Labels)] = true
	}
	return err
}

// loadMetadata reads the types that targets declare for a metric with this bound label.
func (p *prometheusTypes) loadMetadata(ctx context.Context, name, label string) error {
	if p.declared[name] != nil {
		return nil
	}
	p.declared[name] = boundTypes{}
	normalizing := model.MetricTypeSummary
	if label == model.BucketLabel {
		normalizing = model.MetricTypeHistogram
	}
	for _, family := range slices.Compact([]string{name, strings.TrimSuffix(name, "_bucket")}) {
		var metadata []struct {
			Target map[string]string
			Type   model.MetricType
		}
		if err := p.fetch(ctx, "targets/metadata", url.Values{"metric": {family}}, &metadata); err != nil {
			return err
		}
		for _, m := range metadata {
			kind := untypedBounds
			if m.Type == normalizing {
				kind = typedBounds
			}
			p.declared[name].add(originOf(m.Target), kind)
		}
	}
	return nil
}

// separateRelayed finds the series of a metric that have the job and instance of a target, but come from another one
// with honor_labels. A target's own samples have the timestamp of its series up. One query reads both, so that no
// scrape comes between.
func (p *prometheusTypes) separateRelayed(ctx context.Context, name string) error {
	var current struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	query := fmt.Sprintf(`max without (le, quantile) (timestamp({__name__=%q}))`+
		` or label_replace(timestamp(up), "le", "up", "", "")`, name)
	if err := p.fetch(ctx, "query", url.Values{"query": {query}}, &current); err != nil {
		return err
	}
	type scrape struct {
		target origin
		at     string
	}
	scrapes := map[scrape]bool{}
	series := map[scrape][]uint64{}
	for _, one := range current.Result {
		from := scrape{originOf(one.Metric), fmt.Sprint(one.Value[1])}
		if one.Metric[model.BucketLabel] != "up" {
			series[from] = append(series[from], withoutBounds(name, one.Metric))
		} else if p.targetLabels[withoutBounds("", one.Metric)] { // not a federated up
			scrapes[from] = true
		}
	}
	stamped := map[origin]bool{} // Other targets set timestamps themselves, or lack the metric.
	for from := range scrapes {
		stamped[from.target] = stamped[from.target] || len(series[from]) > 0
	}
	relayed := p.ofRelayed(name)
	for from, list := range series {
		if !stamped[from.target] {
			continue
		}
		of := origin{name, from.target.job, from.target.instance}
		kind := relayed
		if scrapes[from] {
			kind = p.ofScraped(of)
		}
		p.types.add(of, kind)
		for _, id := range list {
			p.series[id] = kind
		}
	}
	return nil
}

// ofRelayed returns the type of a metric in the targets that declare it, but have no series of it under their own job
// and instance, because of honor_labels.
func (p *prometheusTypes) ofRelayed(name string) (kind boundType) {
	for target, declares := range p.declared[name] {
		if p.targets[target] && !p.current[origin{name, target.job, target.instance}] {
			kind |= declares
		}
	}
	return kind
}

func (p *prometheusTypes) ofScraped(of origin) boundType {
	declared := p.declared[of.name]
	target := origin{job: of.job, instance: of.instance}
	switch {
	case !p.targets[target]:
		return p.ofRelayed(of.name)
	case declared[target] == unknownBounds && !p.renames:
		return untypedBounds
	default:
		return declared[target]
	}
}

// ofRecorded returns the type of the metrics from which rules take the bounds of a result.
func (p *prometheusTypes) ofRecorded(of origin, visited map[string]bool) (kind boundType) {
	if visited[of.name] {
		return unknownBounds
	}
	visited[of.name] = true
	if p.rules[of.name] == nil {
		return cmp.Or(p.types.find(of), p.types[origin{of.name, anyValue, anyValue}])
	}
	for _, r := range p.rules[of.name] {
		if bounds.Normalize(maps.Clone(r.Labels)) { // The rule sets the bound itself.
			kind |= untypedBounds
			continue
		}
		for _, name := range metricNameSyntax.FindAllString(r.Query, -1) {
			kind |= p.ofRecorded(origin{name, of.job, of.instance}, visited)
		}
	}
	return kind
}
