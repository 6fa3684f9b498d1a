package commands

import (
	"context"
	"maps"
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// rejectWildcards has the server check the values of --tag that resemble patterns. Without an argument it checks them
// against all metrics together, since a value need not occur in each.
func (s *session) rejectWildcards(ctx context.Context, from string) error {
	query := url.Values{"list": {"metrics"}, "limit": {"1"}}
	if err := s.addTags(query); err != nil {
		return err
	}
	if maps.EqualFunc(query, client.WithLiteralTags(query), slices.Equal) {
		return nil
	}
	if len(s.args) > 0 {
		query.Set("metric", s.args[0])
	}
	_, err := s.listFrom(ctx, query, from)
	return err
}
