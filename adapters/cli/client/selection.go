package client

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
)

// WithLiteralTags returns a query that selects the same series, and is never rejected for a value such as 5xx or a,b.
// An empty value selects the series without the tag.
func WithLiteralTags(query url.Values) url.Values {
	literal := maps.Clone(query)
	for name, values := range query {
		key, isTag := strings.CutPrefix(name, "tag.")
		needsPattern := slices.Contains(values, "") || slices.ContainsFunc(values, wildcard.ResemblesPattern)
		if !isTag || !needsPattern {
			continue
		}
		patterns := make([]string, len(values))
		for i, value := range values {
			patterns[i] = wildcard.Literal(value)
		}
		literal.Del(name)
		literal.Set("match."+key, strings.Join(patterns, "|"))
	}
	return literal
}

// CountSamples returns how many samples of a metric a query selects.
func (c *Client) CountSamples(ctx context.Context, name string, query url.Values) (int, error) {
	query = maps.Clone(query)
	query.Set("metric", name)
	query.Set("agg", "count")
	response, err := FetchJSON[struct{ Aggregations struct{ Count float64 } }](ctx, c,
		Request{Path: "/aggregate", Query: query})
	if err != nil && fault.From(err).Code() == "native_histograms" { // It has no numbers.
		return 0, nil
	}
	return int(response.Aggregations.Count), err
}
