package analysis

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// A search goes back in steps that begin with a minute, and grow by stepGrowth.
	stepMin    = 60 * 1_000_000
	stepGrowth = 16
	// restartsMax bounds how often it returns to short steps, after a long one has found far too many samples.
	restartsMax = 4
	// listedSeriesMax bounds the series from which it learns the groups. With more it would visit the whole range.
	listedSeriesMax = 20_000
)

// newestSearch counts samples backwards in time until each group has enough.
type newestSearch struct {
	outbound.NewestRequest
	tables  *tables
	counted map[string]int    // by group
	pending map[string]string // the groups that lack samples, with the value of their first tag
}

// groupExtent describes the samples of a group in one step.
type groupExtent struct {
	group       string
	values      []string // of its tags
	samples     int
	first, last metric.Timestamp
}

// Newest implements outbound.TableSource.
func (t *tables) Newest(ctx context.Context, req outbound.NewestRequest) (found outbound.NewestSamples, err error) {
	s := &newestSearch{NewestRequest: req, tables: t, counted: map[string]int{}}
	if err := s.listGroups(ctx); err != nil {
		return found, err
	}
	to, step, restarts := req.Range.To(), metric.Timestamp(stepMin), 0
	for to >= req.Range.From() && len(s.pending) > 0 {
		from := max(min(to, req.Now)-step, req.Range.From())
		extents, newest, err := s.count(ctx, from, to)
		if err != nil {
			return found, err
		}
		if step > stepMin && restarts < restartsMax && slices.ContainsFunc(extents, s.isExcessive) {
			to, step = newest, stepMin
			restarts++
			continue
		}
		for _, e := range extents {
			found.Periods = append(found.Periods, [2]int64{int64(e.first), int64(e.last)})
			s.counted[e.group] += e.samples
			if s.counted[e.group] >= req.Samples {
				delete(s.pending, e.group)
				found.Filled = append(found.Filled, outbound.FilledGroup{Values: e.values, Since: int64(e.first)})
			}
		}
		to, step = from-1, min(step*stepGrowth, metric.TimestampMax)
	}
	if len(found.Periods) == 0 && len(s.pending) > 0 { // No scan follows, which would find histograms.
		err = t.rejectHistograms(ctx, rawdata.Selector{Metric: req.Metric, Matchers: req.Matchers, Range: req.Range})
	}
	return found, err
}

func (s *newestSearch) isExcessive(e groupExtent) bool { return e.samples/(2*stepGrowth) > s.Samples }

// listGroups sets the pending groups, some of which may have no samples.
func (s *newestSearch) listGroups(ctx context.Context) error {
	if len(s.GroupBy) == 0 {
		s.pending = map[string]string{"": ""}
		return nil
	}
	spec := metric.ListingSpec{Kind: metric.ListSeries, Metric: s.Metric, Matchers: s.Matchers, Limit: listedSeriesMax}
	spec.Since = max(0, s.Range.From())
	listed, err := s.tables.listFor(ctx, spec, s.Range, inbound.ListRequest{})
	if err != nil {
		return err
	}
	if listed.Truncated {
		return statement.ErrTooLarge
	}
	s.pending = map[string]string{}
	for _, key := range listed.Items {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			return err
		}
		group, values := s.groupOf(series.Tags().All())
		s.pending[group] = values[0]
	}
	return nil
}

// groupOf returns the key of a series' group, and the values of its tags.
func (s *newestSearch) groupOf(tags []metric.Tag) (group string, values []string) {
	var quoted []byte
	for _, key := range s.GroupBy {
		var value string
		if i := slices.IndexFunc(tags, func(tag metric.Tag) bool { return tag.Key == key }); i >= 0 {
			value = tags[i].Value
		}
		quoted, values = strconv.AppendQuote(quoted, value), append(values, value)
	}
	return string(quoted), values
}

// pendingMatchers selects at least the pending groups, so that one that has ended does not cost the history of all.
func (s *newestSearch) pendingMatchers() (metric.Matchers, error) {
	values := slices.Collect(maps.Values(s.pending))
	if len(s.counted) == 0 || len(values) == 0 || len(values) > metric.ShortValuesMax || slices.Contains(values, "") {
		return s.Matchers, nil
	}
	pending, err := metric.NewSelection([]metric.Matcher{{Key: s.GroupBy[0], Op: metric.MatchAnyOf, Values: values}})
	if err != nil {
		return pending, err
	}
	return s.Matchers.And(pending)
}

// count returns what the groups that lack samples need of a step, and the newest time of that.
func (s *newestSearch) count(
	ctx context.Context, from, to metric.Timestamp,
) (extents []groupExtent, newest metric.Timestamp, err error) {
	spec := s.QuerySpec
	if spec.Range, err = calendar.NewTimeRange(&from, &to); err != nil {
		return nil, 0, err
	}
	if spec.Matchers, err = s.pendingMatchers(); err != nil {
		return nil, 0, err
	}
	query := aggregate.Request{
		Aggregations: []aggregate.Aggregation{aggregate.Count, aggregate.First, aggregate.Last},
	}
	if query.Query, err = aggregate.NewQuery(spec); err != nil {
		return nil, 0, err
	}
	result, err := s.tables.reader.Aggregate(ctx, inbound.AggregateRequest{Request: query, Requirement: s.tables.need})
	if err != nil {
		return nil, 0, err
	}
	defer result.Release()
	newest = from
	for r := result.Read(); r.NextGroup(); {
		group, values := s.groupOf(r.Tags)
		lacking := s.Samples - s.counted[group]
		if lacking <= 0 || !r.NextWindow() || r.Values[0].Number == 0 {
			continue
		}
		ends := r.Ends()
		e := groupExtent{
			group: group, values: values, samples: int(r.Values[0].Number), first: ends.First.At, last: ends.Last.At,
		}
		if lacking == 1 {
			e.samples, e.first = 1, e.last
		}
		extents, newest = append(extents, e), max(newest, e.last)
	}
	return extents, newest, nil
}

// Newest implements outbound.TableSource.
func (given) Newest(context.Context, outbound.NewestRequest) (outbound.NewestSamples, error) {
	return outbound.NewestSamples{}, errors.ErrUnsupported
}
