package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// boundType says how scrapes store the bounds of some series. Both bits are set if those series differ, or if the
// evidence is inconclusive.
type boundType uint8

const (
	unknownBounds boundType = iota
	typedBounds             // normalized, because the target declares a histogram or summary
	untypedBounds           // as the target spells them
)

// origin is a metric of one target.
type origin struct{ name, job, instance string }

// anyValue stands for all jobs or instances. It is no valid label value.
const anyValue = "\xff"

func originOf(set map[string]string) origin {
	return origin{name: set[model.MetricNameLabel], job: set[model.JobLabel], instance: set[model.InstanceLabel]}
}

// boundTypes has the types of current series. A history has none, so it follows these.
type boundTypes map[origin]boundType

func (t boundTypes) add(of origin, kind boundType) {
	kind = cmp.Or(kind, typedBounds|untypedBounds)
	t[of] |= kind
	t[origin{of.name, of.job, anyValue}] |= kind
	t[origin{of.name, anyValue, anyValue}] |= kind
}

// find falls back to the job for a target that has ended.
func (t boundTypes) find(of origin) boundType {
	return cmp.Or(t[of], t[origin{of.name, of.job, anyValue}])
}

// seriesTypes has the types of single series whose origin may have both, as when a scraped and a federated series differ
// only in an external label.
type seriesTypes map[uint64]boundType

// withoutBounds identifies a histogram or summary.
func withoutBounds(name string, set map[string]string) uint64 {
	return labels.NewBuilder(labels.FromMap(set)).Set(model.MetricNameLabel, name).Del(boundLabels...).Labels().Hash()
}

var boundLabels = []string{model.BucketLabel, model.QuantileLabel}

func boundsQuery(label string) url.Values {
	return url.Values{"query": {fmt.Sprintf(`group by (__name__, job, instance, %s) ({%[1]s!=""})`, label)}}
}

// loadScrapedTypes adds the types that the cluster's own scrapes show.
func (s *session) loadScrapedTypes(ctx context.Context, n *normalizer) error {
	if scrapes, err := s.hasScrapeJobs(ctx); !scrapes { // Current series then stem from an import.
		return err
	}
	for _, label := range boundLabels {
		grouped, err := s.fetchCurrent(ctx, boundsQuery(label))
		if err != nil {
			return err
		}
		unnormalized := map[string]bool{}
		for _, one := range grouped {
			if bounds.Normalize(one.Metric) {
				unnormalized[one.Metric[model.MetricNameLabel]] = true
			}
		}
		for _, one := range grouped {
			if of := originOf(one.Metric); !unnormalized[of.name] {
				n.types.add(of, typedBounds)
			}
		}
		for name := range unnormalized {
			series, err := s.fetchCurrent(ctx, url.Values{"query": {fmt.Sprintf(`{__name__=%q,%s!=""}`, name, label)}})
			if err != nil {
				return err
			}
			n.addScraped(name, series)
		}
	}
	return nil
}

func (s *session) fetchCurrent(ctx context.Context, query url.Values) ([]rawSeries, error) {
	body, err := s.sendBatch(ctx, client.Request{Path: "/api/v1/query", Query: query})
	if err != nil {
		return nil, err
	}
	var response struct{ Data struct{ Result []rawSeries } }
	err = json.Unmarshal(body, &response)
	return response.Data.Result, err
}

// addScraped adds the types of a metric's current series. Of two spellings of a series, the older stems from an import.
func (n *normalizer) addScraped(name string, series []rawSeries) {
	current := map[uint64]bool{}
	for _, one := range series {
		current[labels.FromMap(one.Metric).Hash()] = true
		n.series[withoutBounds(name, one.Metric)] = typedBounds
	}
	for _, one := range series {
		if bounds.Normalize(one.Metric) && !current[labels.FromMap(one.Metric).Hash()] {
			n.series[withoutBounds(name, one.Metric)] = untypedBounds
		}
	}
	for _, one := range series {
		n.types.add(originOf(one.Metric), n.series[withoutBounds(name, one.Metric)])
	}
}

// hasScrapeJobs reports whether the cluster scrapes anything but itself.
func (s *session) hasScrapeJobs(ctx context.Context) (bool, error) {
	body, err := s.Fetch(ctx, client.Request{Path: "/api/v1/targets", Query: url.Values{"state": {"active"}}})
	if err != nil {
		return false, err
	}
	type target struct{ ScrapePool string }
	var response struct {
		Data struct{ ActiveTargets []target }
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return false, err
	}
	isOther := func(t target) bool { return t.ScrapePool != rule.MonitorName }
	return slices.ContainsFunc(response.Data.ActiveTargets, isOther), nil
}

// normalizer implements --normalize-bounds.
type normalizer struct {
	types         boundTypes
	series        seriesTypes
	kept, guessed map[string]bool // metrics
}

func (o *importOptions) loadNormalizer(ctx context.Context, s *session) error {
	n := &normalizer{types: boundTypes{}, series: seriesTypes{}, kept: map[string]bool{}, guessed: map[string]bool{}}
	o.normalizer = n
	if o.typesFrom != "" {
		prometheus, err := newPrometheusClient("--types-from", client.Server{URL: o.typesFrom, Token: o.typesToken})
		if err != nil {
			return err
		}
		defer prometheus.Close()
		return (&prometheusTypes{client: prometheus, types: n.types, series: n.series}).load(ctx)
	}
	err := s.loadScrapedTypes(ctx, n)
	switch {
	case err != nil && (o.dryRun || fault.KindOf(err) == fault.Forbidden):
		s.notef("cannot tell which metrics are untyped, so all bounds are normalized: %v", err)
	case err != nil:
		return fmt.Errorf("check how scrapes store bounds: %w", err)
	}
	return nil
}

func (n *normalizer) apply(name string, set map[string]string) {
	of := originOf(set)
	of.name = name
	kind := n.types.find(of)
	if kind == typedBounds|untypedBounds {
		kind = n.series[withoutBounds(name, set)]
	}
	if kind == untypedBounds {
		n.kept[name] = true
	} else if changed := bounds.Normalize(set); changed && kind != typedBounds {
		n.guessed[name] = true
	}
}

func (n *normalizer) report(s *session) {
	if len(n.kept) > 0 {
		s.warn([]string{"untyped series keep their bounds, as in scrapes: " + abbreviate(sortedKeys(n.kept))})
	}
	if len(n.guessed) > 0 {
		s.warn([]string{"bounds are normalized without a known type for " + abbreviate(sortedKeys(n.guessed)) +
			". If a target exposes them untyped, as /federate does, its scrapes will not continue these series. " +
			"Types come from --types-from, or else from the targets that the cluster already scrapes"})
	}
}
