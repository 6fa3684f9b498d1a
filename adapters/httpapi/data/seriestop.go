package data

import (
	"cmp"
	"context"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/cardinality"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// rankingDefault is the default number of items in a ranking.
const rankingDefault = 20

// rankings maps the by parameter of GET /series/top to what is ranked.
var rankings = map[string]struct {
	kind       metric.ListingKind
	list, name string // field names in the response
}{
	"metric": {metric.RankMetrics, "metrics", "metric_name"},
	"tag":    {metric.RankTags, "tags", "tag"},
	"value":  {metric.RankTagValues, "values", "value"},
}

// getSeriesTop serves the metrics with the most series, the tags with the most values, or a tag's values with the most
// series.
func (a *API) getSeriesTop(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "by", "metric", "key", "ended", "limit", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	by, given := p.Get("by")
	if !given {
		by = "metric"
	}
	ranking, known := rankings[by]
	if !known {
		return fault.Field("by", "is "+fault.Quote(by), "metric, tag or value")
	}
	spec, err := rankingSpec(p, ranking.kind)
	if err != nil {
		return err
	}
	counter := cardinality.Counter{Queries: a.ports.Queries}
	if counter.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, counter.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	if spec.Kind == metric.RankTags {
		tags, truncated, err := counter.Top(ctx, spec)
		if err != nil {
			return err
		}
		return x.SendValue(r, http.StatusOK, map[string]any{
			ranking.list: tags[:min(len(tags), spec.Limit)], "truncated": truncated || len(tags) > spec.Limit,
		})
	}
	ranked, exact, err := rankBySeries(ctx, counter, spec)
	if err != nil {
		return err
	}
	items := make([]map[string]any, min(len(ranked), spec.Limit))
	for i := range items {
		items[i] = map[string]any{ranking.name: ranked[i].Name, "series": ranked[i].Count}
	}
	return x.SendValue(r, http.StatusOK,
		map[string]any{ranking.list: items, "exact": exact, "truncated": !exact || len(ranked) > spec.Limit})
}

// rankingSpec reads which series are ranked, and how many items are wanted.
func rankingSpec(p params.Params, kind metric.ListingKind) (spec metric.ListingSpec, err error) {
	spec = metric.ListingSpec{Kind: kind, Reserved: true}
	if text, given := p.Get("metric"); given {
		if spec.Metric, err = params.ParseMetric(text); err != nil {
			return spec, err
		}
	}
	spec.Key, _ = p.Get("key")
	if (kind == metric.RankTagValues) != (spec.Key != "") {
		return spec, fault.Field("key", "does not go with by", "a tag key with by=value, and only there")
	}
	ended, err := p.Bool("ended")
	spec.Active = !ended
	switch {
	case err != nil:
		return spec, err
	case !spec.Active && (kind != metric.RankTags || spec.Metric.IsZero()):
		return spec, fault.Field("ended", "does not go with the other parameters", "it with by=tag and metric")
	}
	limit, err := p.PositiveInt("limit", metric.ListingMax)
	spec.Limit = cmp.Or(limit, rankingDefault)
	return spec, err
}

// rankBySeries returns at least the items that spec asks for. Their counts are exact if no shard has omitted an item.
func rankBySeries(
	ctx context.Context, counter cardinality.Counter, spec metric.ListingSpec,
) (ranked []metric.Ranked, exact bool, err error) {
	spec.Limit = max(spec.Limit, metric.RankedMax)
	listed, err := counter.List(ctx, spec)
	return listed.Ranked(), !listed.Truncated, err
}
