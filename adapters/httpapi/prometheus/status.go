package prometheus

import (
	"context"
	"net/http"
	"runtime"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// buildInfo serves the version. It lists no "features", because Grafana would then take the node for a Mimir.
func (a *API) buildInfo(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return sendData(x, r, buildInfoData())
}

func buildInfoData() map[string]any {
	return map[string]any{
		"version": version, "revision": "raftmetrics", "branch": "", "buildUser": "", "buildDate": "",
		"goVersion": runtime.Version(),
	}
}

// version is the Prometheus version whose API is implemented. Clients use it to detect features.
const version = "3.16.0"

// statItemsDefault is the default length of the lists in status/tsdb, as in Prometheus.
const statItemsDefault = 10

// stat is an item of a list of status/tsdb.
type stat struct {
	Name  string `json:"name"`
	Value int    `json:"value"`
}

// stats returns the first limit items, those with the greatest count first.
func stats(items []metric.Ranked, limit int) []stat {
	slices.SortStableFunc(items, func(a, b metric.Ranked) int { return b.Count - a.Count })
	stats := make([]stat, min(limit, len(items)))
	for i := range stats {
		stats[i] = stat{Name: items[i].Name, Value: items[i].Count}
	}
	return stats
}

// tsdb serves the metrics and labels with the highest cardinality. Prometheus' other statistics are omitted, because
// they have no counterpart here or would be slow to compute.
func (a *API) tsdb(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	limit, err := p.PositiveInt("limit", metric.RankedMax)
	if err != nil {
		return err
	}
	if limit == 0 {
		limit = statItemsDefault
	}
	requirement, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.BeginRead(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	ranked, err := a.listed(ctx, metric.ListingSpec{Kind: metric.RankMetrics, Limit: metric.RankedMax}, requirement)
	if err != nil {
		return err
	}
	metrics := slices.DeleteFunc(ranked.Ranked(), isReserved)
	labels, err := a.countValues(ctx, limit, requirement)
	if err != nil {
		return err
	}
	data := map[string]any{
		"seriesCountByMetricName":    stats(metrics, limit),
		"labelValueCountByLabelName": stats(labels, limit),
	}
	if !ranked.Truncated {
		series := 0
		for _, of := range metrics {
			series += of.Count
		}
		data["headStats"] = map[string]int{"numSeries": series}
	}
	return sendData(x, r, data)
}

// isReserved reports whether a ranked metric is one that PromQL does not list.
func isReserved(item metric.Ranked) bool {
	name, err := metric.New(item.Name)
	return err == nil && !metric.Listing{}.Covers(name)
}

// countValues returns the number of distinct values of the metric name and of up to limit labels: those with the most
// values in a single shard.
func (a *API) countValues(
	ctx context.Context, limit int, requirement consistency.Requirement,
) ([]metric.Ranked, error) {
	names, err := a.countListed(ctx, metric.ListingSpec{Kind: metric.ListMetrics}, requirement)
	if err != nil {
		return nil, err
	}
	labels := []metric.Ranked{{Name: model.MetricNameLabel, Count: names}}
	ranked, err := a.listed(ctx, metric.ListingSpec{Kind: metric.RankTags, Limit: metric.RankedMax}, requirement)
	if err != nil {
		return nil, err
	}
	for _, item := range ranked.Ranked() {
		if len(labels) > limit {
			break
		}
		// Shards may share values, so the counts of shards do not add up.
		values, err := a.countListed(ctx, metric.ListingSpec{Kind: metric.ListTagValues, Key: item.Name}, requirement)
		if err != nil {
			return nil, err
		}
		if values > 0 { // otherwise only reserved metrics have it
			labels = append(labels, metric.Ranked{Name: item.Name, Count: values})
		}
	}
	return labels, nil
}

// countListed returns how many items a listing has, at most metric.ListingMax.
func (a *API) countListed(
	ctx context.Context, spec metric.ListingSpec, requirement consistency.Requirement,
) (int, error) {
	ctx, release := context.WithCancel(ctx) // canceling releases the items' memory
	defer release()
	spec.Limit = metric.ListingMax
	listed, err := a.listed(ctx, spec, requirement)
	return len(listed.Items), err
}

func (a *API) listed(
	ctx context.Context, spec metric.ListingSpec, requirement consistency.Requirement,
) (inbound.Listed, error) {
	listing, err := metric.NewListing(spec)
	if err != nil {
		return inbound.Listed{}, err
	}
	return a.ports.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: requirement})
}
