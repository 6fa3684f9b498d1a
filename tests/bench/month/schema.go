package month

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

const dashboardHosts, dashboardPods = 2, 12

var (
	// hostLabels and podLabels identify a target, and have so many values.
	hostLabels = map[string]int{"cluster": 1, "instance": dashboardHosts, "node": dashboardHosts}
	podLabels  = map[string]int{
		"namespace": 2, "workload": 4, "workload_type": 1, "pod": dashboardPods, "container": 1,
	}
	disks = []string{"sda", "sdb"}
	// patternExamples are tried as values of a label that a regular expression selects.
	patternExamples = slices.Concat(disks, []string{"200", "304", "404", "500", "irq", "softirq"})
	// constantName matches the metrics that describe a target.
	constantName = regexp.MustCompile(`^up$|kube_|_info$|_names$|Total|_(size|speed|capacity)_bytes$|_max|_limit`)
)

// schema is what expressions reveal about metrics, by name.
type schema map[string]*metricSchema

type metricSchema struct {
	isCounter bool
	labels    map[string][]string // with the values that selectors name
}

// learn adds the metrics of an expression, whose result must have some labels.
func (s schema) learn(node parser.Node, needed []string) {
	switch n := node.(type) {
	case *parser.VectorSelector:
		s.of(n.Name).learn(n.LabelMatchers, needed)
	case *parser.MatrixSelector:
		if selector, ok := n.VectorSelector.(*parser.VectorSelector); ok {
			s.of(selector.Name).isCounter = true
		}
	case *parser.Call:
		if n.Func.Name == "histogram_quantile" {
			needed = append(slices.Clone(needed), model.BucketLabel)
		}
	case *parser.AggregateExpr:
		needed = n.Grouping
	case *parser.BinaryExpr:
		if m := n.VectorMatching; m != nil && m.On && m.Card == parser.CardManyToOne {
			own := slices.DeleteFunc(slices.Concat(needed, m.MatchingLabels), func(name string) bool {
				return slices.Contains(m.Include, name)
			})
			s.learn(n.LHS, own)
			s.learn(n.RHS, m.MatchingLabels)
			return
		}
	}
	for child := range parser.ChildrenIter(node) {
		s.learn(child, needed)
	}
}

func (s schema) of(name string) *metricSchema {
	if s[name] == nil {
		s[name] = &metricSchema{labels: map[string][]string{}}
	}
	return s[name]
}

func (m *metricSchema) learn(matchers []*labels.Matcher, needed []string) {
	for _, name := range needed {
		m.addValues(name)
	}
	for _, matcher := range matchers {
		switch {
		case matcher.Name == model.MetricNameLabel || matcher.Matches(""):
		case matcher.Type == labels.MatchEqual:
			m.addValues(matcher.Name, matcher.Value)
		case matcher.Matches(matcher.Name + "-0"):
			m.addValues(matcher.Name)
		default:
			examples := slices.DeleteFunc(slices.Concat(matcher.SetMatches(), patternExamples), func(v string) bool {
				return !matcher.Matches(v)
			})
			m.addValues(matcher.Name, examples[:min(2, len(examples))]...)
		}
	}
}

func (m *metricSchema) addValues(label string, values ...string) {
	m.labels[label] = slices.Compact(slices.Sorted(slices.Values(append(m.labels[label], values...))))
}

// addSeries gives each host or each pod all combinations of a metric's own labels.
func (s schema) addSeries(d *Data) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		m := s[name]
		targets, identifying := dashboardHosts, maps.Clone(hostLabels)
		for label := range m.labels {
			if podLabels[label] > 0 {
				targets = dashboardPods
				maps.Copy(identifying, podLabels)
			}
		}
		for target := range targets {
			var pairs []string
			for label, count := range identifying {
				pairs = append(pairs, label, fmt.Sprintf("%s-%d", label, target%count))
			}
			for _, own := range m.combinations() {
				m.addTo(d, name, slices.Concat(pairs, own))
			}
		}
	}
}

// combinations returns lists of names and values. A label whose values no selector names has two.
func (m *metricSchema) combinations() [][]string {
	all := [][]string{nil}
	for _, label := range slices.Sorted(maps.Keys(m.labels)) {
		if hostLabels[label] > 0 || podLabels[label] > 0 || label == model.BucketLabel {
			continue
		}
		values := m.labels[label]
		switch {
		case len(values) > 0:
		case label == "device": // It must match the metrics whose disks a pattern selects.
			values = disks
		default:
			values = []string{label + "-0", label + "-1"}
		}
		var longer [][]string
		for _, pairs := range all {
			for _, value := range values {
				longer = append(longer, append(slices.Clone(pairs), label, value))
			}
		}
		all = longer
	}
	return all
}

// addTo adds one series, or the buckets of one histogram.
func (m *metricSchema) addTo(d *Data, name string, pairs []string) {
	add := d.target(pairs...)
	size := float64(1 + len(d.series)%97)
	_, isHistogram := m.labels[model.BucketLabel]
	switch {
	case isHistogram:
		for _, b := range buckets {
			add(name, values{kind: bucket, pace: 50 * size, divisor: 1, share: b.share}, model.BucketLabel, b.le)
		}
	case m.isCounter:
		add(name, values{kind: counter, pace: 50 * size, divisor: 100, lifetime: 5 * scrapesPerDay})
	case constantName.MatchString(name):
		add(name, values{kind: gauge, level: size, divisor: 1})
	default:
		add(name, values{kind: gauge, pace: 200, level: 50_000 * size, divisor: 1})
	}
}
