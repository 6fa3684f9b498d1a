package relabel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/compare"
)

// prometheusTypes predicts from a running Prometheus which bounds the cluster's scrapes and rules will normalize.
type prometheusTypes struct {
	client *client.Client
	types  boundTypes
	series seriesTypes

	rules        map[string][]prometheusRule // by the metric that they write
	targets      map[origin]bool             // without names
	targetLabels map[uint64]bool
	renames      bool // relabeling changes names, which metadata does not reflect
	metrics      map[string]*boundedMetric
}

// boundedMetric is a metric whose current series have bounds.
type boundedMetric struct {
	series   []*boundedSeries
	declared boundTypes // by target
	relayed  boundType  // as declared by the targets that pass it on with honor_labels
	resolved bool
}

// boundedSeries is a histogram or summary.
type boundedSeries struct {
	labels map[string]string // without name and bounds
	isOwn  bool              // it has the timestamp of the last scrape of its job and instance
	kind   boundType
}

type prometheusRule struct {
	Type, Name, Query string
	Labels            map[string]string

	results map[uint64]bool // by inherited labels; nil if it was not evaluated
}

func (p *prometheusTypes) fetch(ctx context.Context, path string, query url.Values, data any) error {
	return compare.FetchPrometheus(ctx, p.client, client.Request{Path: path, Query: query}, data)
}

// load adds the current series of Prometheus to p.types.
func (p *prometheusTypes) load(ctx context.Context) error {
	if err := p.loadSetup(ctx); err != nil {
		return err
	}
	p.metrics = map[string]*boundedMetric{}
	for _, label := range BoundLabels {
		var current struct{ Result []currentSeries }
		query := fmt.Sprintf(`group by (__name__) ({%s!=""})`, label)
		if err := p.fetch(ctx, "query", url.Values{"query": {query}}, &current); err != nil {
			return err
		}
		for _, one := range current.Result {
			if err := p.loadMetric(ctx, one.Metric[model.MetricNameLabel], label); err != nil {
				return err
			}
		}
	}
	for name, m := range p.metrics {
		if err := p.loadResults(ctx, m, p.rules[name]); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.metrics)) {
		for _, one := range p.resolve(name) {
			target := originOf(one.labels)
			p.series[withoutBounds(name, one.labels)] = one.kind
			kind := one.kind
			if p.targets[target] && !one.isOwn && kind == p.metrics[name].relayed {
				kind = unknownBounds // It says nothing about that target's ended series.
			}
			p.types.add(origin{name, target.job, target.instance}, kind)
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

// loadMetric reads the types that targets declare for a metric with this bound label, and its series.
func (p *prometheusTypes) loadMetric(ctx context.Context, name, label string) error {
	found := cmp.Or(p.metrics[name], &boundedMetric{declared: boundTypes{}})
	p.metrics[name] = found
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
			found.declared[originOf(m.Target)] |= kind
		}
	}
	series, err := p.fetchSeries(ctx, name, label)
	found.series = append(found.series, series...)
	return err
}

// fetchSeries returns the current series of a metric. One query reads their timestamps and those of up, so that no
// scrape comes between.
func (p *prometheusTypes) fetchSeries(ctx context.Context, name, label string) (series []*boundedSeries, _ error) {
	var current struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	query := fmt.Sprintf(`max without (le, quantile) (timestamp(%s))`+
		` or label_replace(timestamp(up) and on (job, instance) %[1]s, "le", "up", "", "")`,
		fmt.Sprintf(`{__name__=%q,%s!=""}`, name, label))
	if err := p.fetch(ctx, "query", url.Values{"query": {query}}, &current); err != nil {
		return nil, err
	}
	scrapes := map[string]bool{}
	for _, one := range current.Result {
		if one.Metric[model.BucketLabel] == "up" && p.targetLabels[withoutBounds("", one.Metric)] { // not federated
			scrapes[fmt.Sprint(originOf(one.Metric), one.Value[1])] = true
		}
	}
	for _, one := range current.Result {
		if one.Metric[model.BucketLabel] != "up" {
			isOwn := scrapes[fmt.Sprint(originOf(one.Metric), one.Value[1])]
			series = append(series, &boundedSeries{labels: one.Metric, isOwn: isOwn})
		}
	}
	return series, nil
}

// resolve returns the series of a metric with their types.
func (p *prometheusTypes) resolve(name string) []*boundedSeries {
	m := p.metrics[name]
	if m == nil {
		return nil
	}
	if m.resolved { // or being resolved, for a rule that reads its own results
		return m.series
	}
	m.resolved = true
	hasOwn := map[origin]bool{}
	for _, one := range m.series {
		hasOwn[originOf(one.labels)] = hasOwn[originOf(one.labels)] || one.isOwn
	}
	for target, kind := range m.declared {
		// A federated series without job and instance gets those of the target, but not its timestamp.
		if own, hasSeries := hasOwn[target]; p.targets[target] && (!hasSeries || !own && kind == untypedBounds) {
			m.relayed |= kind
		}
	}
	if rules := p.rules[name]; rules != nil {
		p.resolveResults(m, rules)
		return m.series
	}
	for _, one := range m.series {
		target := originOf(one.labels)
		switch declared := m.declared[target]; {
		case one.isOwn && !p.renames:
			one.kind = cmp.Or(declared, untypedBounds)
		case one.isOwn:
			one.kind = declared
		case hasOwn[target]:
			one.kind = m.relayed
		default: // If its target declares it, that sets timestamps itself, and may not be its only source.
			one.kind = declared | m.relayed
		}
	}
	return m.series
}
