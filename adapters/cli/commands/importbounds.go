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

var boundLabels = []string{model.BucketLabel, model.QuantileLabel}

func boundsQuery(label string) url.Values {
	return url.Values{"query": {fmt.Sprintf(`group by (__name__, job, instance, %s) ({%[1]s!=""})`, label)}}
}

// loadScrapedTypes adds the types that the cluster's own scrapes show.
func (s *session) loadScrapedTypes(ctx context.Context, types boundTypes) error {
	if scrapes, err := s.hasScrapeJobs(ctx); !scrapes { // Current series then stem from an import.
		return err
	}
	for _, label := range boundLabels {
		body, err := s.sendBatch(ctx, client.Request{Path: "/api/v1/query", Query: boundsQuery(label)})
		if err != nil {
			return err
		}
		var response struct{ Data struct{ Result []rawSeries } }
		if err := json.Unmarshal(body, &response); err != nil {
			return err
		}
		current := map[string]bool{}
		kinds := map[origin]boundType{}
		for _, one := range response.Data.Result {
			current[labels.FromMap(one.Metric).String()] = true
			kinds[originOf(one.Metric)] = typedBounds
		}
		for _, one := range response.Data.Result {
			bounds.Normalize(one.Metric)
			if !current[labels.FromMap(one.Metric).String()] {
				kinds[originOf(one.Metric)] = untypedBounds
			}
		}
		for of, kind := range kinds {
			types.add(of, kind)
		}
	}
	return nil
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
	kept, guessed map[string]bool // metrics
}

func (o *importOptions) loadNormalizer(ctx context.Context, s *session) error {
	types := boundTypes{}
	o.normalizer = &normalizer{types: types, kept: map[string]bool{}, guessed: map[string]bool{}}
	if o.typesFrom != "" {
		prometheus, err := newPrometheusClient("--types-from", client.Server{URL: o.typesFrom, Token: o.typesToken})
		if err != nil {
			return err
		}
		defer prometheus.Close()
		return (&prometheusTypes{client: prometheus, types: types}).load(ctx)
	}
	err := s.loadScrapedTypes(ctx, types)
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
