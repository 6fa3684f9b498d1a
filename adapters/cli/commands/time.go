package commands

import (
	"context"
	"net/url"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// parseTime parses the value of a time flag in the zone of --timezone.
func (s *session) parseTime(ctx context.Context, flag, value string) (metric.Timestamp, error) {
	return s.ParseTime(ctx, flag, value, s.zone)
}

// applyZone converts a query's from and to from --timezone to UTC, for a route that takes no zone.
func (s *session) applyZone(ctx context.Context, query url.Values) error {
	for _, name := range []string{"from", "to"} {
		if s.zone == nil || !query.Has(name) {
			continue
		}
		at, err := s.parseTime(ctx, name, query.Get(name))
		if err != nil {
			return err
		}
		query.Set(name, at.String())
	}
	return nil
}

// rangeMillis returns --from and --to in Unix milliseconds, or else the given defaults.
func (s *session) rangeMillis(ctx context.Context, from, to int64) (_, _ int64, _ error) {
	for _, bound := range []struct {
		flag, value string
		at          *int64
	}{{"from", s.flags.from, &from}, {"to", s.flags.to, &to}} {
		if bound.value != "" {
			at, err := s.parseTime(ctx, bound.flag, bound.value)
			if err != nil {
				return 0, 0, err
			}
			*bound.at = at.Time().UnixMilli()
		}
	}
	return from, to, nil
}
