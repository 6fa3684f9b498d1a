package commands

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
)

// withLiteralTags returns a query that selects the same series, and is never rejected for a value such as 5xx or a,b.
func withLiteralTags(query url.Values) url.Values {
	literal := maps.Clone(query)
	for name, values := range query {
		key, isTag := strings.CutPrefix(name, "tag.")
		if !isTag || !slices.ContainsFunc(values, wildcard.ResemblesPattern) {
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

// rejectWildcards has the server check the values of --tag that resemble patterns. Without an argument it checks them
// against all metrics together, since a value need not occur in each.
func (s *session) rejectWildcards(ctx context.Context, from string) error {
	query := url.Values{"list": {"metrics"}, "limit": {"1"}}
	if err := s.addTags(query); err != nil {
		return err
	}
	if maps.EqualFunc(query, withLiteralTags(query), slices.Equal) {
		return nil
	}
	if len(s.args) > 0 {
		query.Set("metric", s.args[0])
	}
	_, err := s.listFrom(ctx, query, from)
	return err
}
