package relabel

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/bounds"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// boundType says how scrapes store the bounds of some series. Both bits are set if those series differ, or if the
// evidence is inconclusive.
type boundType uint8

const (
	unknownBounds boundType = iota
	typedBounds             // normalized, because the target declares a histogram or summary
	untypedBounds           // as the target spells them
)

func (t boundType) isKnown() bool { return t == typedBounds || t == untypedBounds }

// origin is a metric of one target.
type origin struct{ name, job, instance string }

// anyValue stands for all instances. It is no valid label value.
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
}

// find falls back to the job for a target that has ended.
func (t boundTypes) find(of origin) boundType {
	return cmp.Or(t[of], t[origin{of.name, of.job, anyValue}])
}

// seriesTypes has the types of single series whose origin may have both, as when a scraped and a federated series
// differ only in an external label.
type seriesTypes map[uint64]boundType

// withoutBounds identifies a histogram or summary.
func withoutBounds(name string, set map[string]string) uint64 {
	return labels.NewBuilder(labels.FromMap(set)).Set(model.MetricNameLabel, name).Del(BoundLabels...).Labels().Hash()
}

// BoundLabels are the labels whose values are bounds.
var BoundLabels = []string{model.BucketLabel, model.QuantileLabel}

func boundsQuery(label string) url.Values {
	return url.Values{"query": {fmt.Sprintf(`group by (__name__, job, instance, %s) ({%[1]s!=""})`, label)}}
}

// LoadScrapedTypes adds the types that the cluster's own scrapes show.
func (n *Normalizer) LoadScrapedTypes(ctx context.Context, cluster *client.Client) error {
	if scrapes, err := hasScrapeJobs(ctx, cluster); !scrapes { // Current series then stem from an import.
		return err
	}
	for _, label := range BoundLabels {
		grouped, err := fetchCurrent(ctx, cluster, boundsQuery(label))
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
			query := url.Values{"query": {fmt.Sprintf(`{__name__=%q,%s!=""}`, name, label)}}
			series, err := fetchCurrent(ctx, cluster, query)
			if err != nil {
				return err
			}
			n.addScraped(name, series)
		}
	}
	return nil
}

// currentSeries is a series in the result of an instant query.
type currentSeries struct{ Metric map[string]string }

func fetchCurrent(ctx context.Context, cluster *client.Client, query url.Values) ([]currentSeries, error) {
	body, err := cluster.FetchWithRetries(ctx, client.Request{Path: "/api/v1/query", Query: query})
	if err != nil {
		return nil, err
	}
	var response struct {
		Data struct{ Result []currentSeries }
	}
	err = json.Unmarshal(body, &response)
	return response.Data.Result, err
}

// addScraped adds the types of a metric's current series. Of two spellings of a series, the older stems from an import.
func (n *Normalizer) addScraped(name string, series []currentSeries) {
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
func hasScrapeJobs(ctx context.Context, cluster *client.Client) (bool, error) {
	body, err := cluster.Fetch(ctx, client.Request{Path: "/api/v1/targets", Query: url.Values{"state": {"active"}}})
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

// Normalizer spells bounds as scrapes do, which depends on the type that a target declares.
type Normalizer struct {
	types         boundTypes
	series        seriesTypes
	kept, guessed map[string]bool // metrics
	// wasKept, unless nil, reports whether the cluster already has a series with a bound that is not normalized.
	wasKept func(name string, set map[string]string) (bool, error)
}

// NewNormalizer returns a Normalizer that knows no types yet, and so normalizes all bounds.
func NewNormalizer() *Normalizer {
	return &Normalizer{types: boundTypes{}, series: seriesTypes{}, kept: map[string]bool{}, guessed: map[string]bool{}}
}

// TypeSource is a Prometheus that scrapes the targets of the cluster into which its history is imported.
type TypeSource struct {
	Prometheus, Cluster *client.Client
	DryRun              bool // it does without a cluster that cannot be read
}

// LoadPrometheusTypes adds the types of the current series of a Prometheus.
func (n *Normalizer) LoadPrometheusTypes(ctx context.Context, from TypeSource) error {
	n.wasKept = from.keptBounds(ctx)
	return (&prometheusTypes{client: from.Prometheus, types: n.types, series: n.series}).load(ctx)
}

// Kept returns the metrics with untyped series, whose bounds have stayed as they were.
func (n *Normalizer) Kept() []string { return slices.Sorted(maps.Keys(n.kept)) }

// Guessed returns the metrics whose bounds were normalized without a known type.
func (n *Normalizer) Guessed() []string { return slices.Sorted(maps.Keys(n.guessed)) }

// keptBounds returns a Normalizer's wasKept. Prometheus forgets the type of a series that ends, and the next import
// must not store it again in another spelling.
func (s TypeSource) keptBounds(ctx context.Context) func(string, map[string]string) (bool, error) {
	fetched, kept := map[string]bool{}, map[uint64]bool{}
	return func(name string, set map[string]string) (bool, error) {
		if !fetched[name] {
			fetched[name] = true
			query := url.Values{}
			for _, label := range BoundLabels { // no decimal point, or a trailing zero
				query.Add("match[]", fmt.Sprintf(`{__name__=%q,%s=~"-?[0-9]+([.][0-9]+0)?"}`, name, label))
			}
			var stored struct{ Data []map[string]string }
			request := client.Request{Path: "/api/v1/series", Query: query}
			_, err := s.Cluster.Do(ctx, request, client.DecodeInto(&stored))
			if err != nil && !s.DryRun && client.MissingScope(err) == "" {
				return false, fmt.Errorf("check how the bounds of %s are stored: %w", name, err)
			}
			for _, one := range stored.Data {
				kept[withoutBounds(name, one)] = true
			}
		}
		return kept[withoutBounds(name, set)], nil
	}
}

func (n *Normalizer) find(name string, set map[string]string) boundType {
	of := originOf(set)
	of.name = name
	if kind := n.types.find(of); kind != typedBounds|untypedBounds {
		return kind
	}
	return n.series[withoutBounds(name, set)]
}

// apply normalizes the final labels of a series. kind is what find returns for its original ones.
func (n *Normalizer) apply(name string, set map[string]string, kind boundType) error {
	if final := n.find(name, set); final.isKnown() {
		kind = final
	}
	hasBounds := set[model.BucketLabel]+set[model.QuantileLabel] != ""
	if !kind.isKnown() && hasBounds && n.wasKept != nil {
		if kept, err := n.wasKept(name, set); err != nil || kept {
			n.kept[name] = true
			return err
		}
	}
	if kind == untypedBounds {
		n.kept[name] = true
	} else if changed := bounds.Normalize(set); changed && kind != typedBounds {
		n.guessed[name] = true
	}
	return nil
}
