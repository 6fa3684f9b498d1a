package httpapi

import (
	"net/http"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// rankingDefault is the default number of items in a ranking.
const rankingDefault = 20

// rankings maps the by parameter of GET /series/top to what is ranked.
var rankings = map[string]struct {
	kind              metric.ListingKind
	list, name, count string // field names in the response
}{
	"metric": {metric.RankMetrics, "metrics", "metric_name", "series"},
	"tag":    {metric.RankTags, "tags", "tag", "values_per_shard"},
}

// getSeriesTop serves the metrics with the most series, or the tags with the most values.
func (s *Server) getSeriesTop(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "by", "limit", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	by, given := p.Get("by")
	if !given {
		by = "metric"
	}
	ranking, known := rankings[by]
	if !known {
		return fault.Field("by", "is "+strconv.Quote(by), "metric or tag")
	}
	limit, err := p.PositiveInt("limit", metric.RankedMax)
	if err != nil {
		return err
	}
	if limit == 0 {
		limit = rankingDefault
	}
	requirement, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := s.beginRead(x, r, p, requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	listing, err := metric.NewListing(metric.ListingSpec{Kind: ranking.kind, Limit: limit})
	if err != nil {
		return err
	}
	listed, err := s.ports.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing, Requirement: requirement})
	if err != nil {
		return err
	}
	items := make([]map[string]any, len(listed.Items))
	for i, item := range listed.Ranked() {
		items[i] = map[string]any{ranking.name: item.Name, ranking.count: item.Count}
	}
	return x.SendValue(r, http.StatusOK, map[string]any{ranking.list: items, "truncated": listed.Truncated})
}
