package prometheus

import (
	"context"
	"net/http"
	"runtime"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/cardinality"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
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
const version = "3.17.0"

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
	ctx, end, err := a.ports.Reads.Begin(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	counter := cardinality.Counter{Queries: a.ports.Queries, Requirement: requirement}
	ranked, err := counter.List(ctx, metric.ListingSpec{Kind: metric.RankMetrics, Limit: metric.ListingMax})
	if err != nil {
		return err
	}
	metrics := slices.DeleteFunc(ranked.Ranked(), isReserved)
	labels, err := countValues(ctx, counter, len(metrics), limit)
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

// countValues returns the number of distinct values of the metric name, and of the labels with the most values.
func countValues(ctx context.Context, counter cardinality.Counter, metrics, limit int) ([]metric.Ranked, error) {
	tags, _, err := counter.Top(ctx, metric.ListingSpec{Active: true, Limit: limit})
	if err != nil {
		return nil, err
	}
	labels := []metric.Ranked{{Name: model.MetricNameLabel, Count: metrics}}
	for _, tag := range tags {
		labels = append(labels, metric.Ranked{Name: tag.Key, Count: tag.Values})
	}
	return labels, nil
}
