package promql

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// selection is what matchers select: metrics, and their series by tags.
type selection struct {
	metrics []metric.Metric
	tags    metric.Matchers
	// truncated is set if there are more metrics than one listing may return, so that some were not matched.
	truncated bool
}

// ErrTooManyMetrics is returned for a selector that matches more metrics than one listing may return.
var ErrTooManyMetrics = fault.Newf(fault.Unprocessable, "too_many_selectors",
	"a selector matches more than %d metrics; name fewer", metric.ListingMax).WithDetail("limit", metric.ListingMax)

// selectAll is like selectSeries, but fails if the selection is truncated, since a query needs all metrics. It may omit
// those without samples in the needed times.
func (q *queryable) selectAll(
	ctx context.Context, matchers []*labels.Matcher, needed metric.Interval,
) (selection, error) {
	s, err := (&querier{queryable: q, needed: &needed}).selectSeries(ctx, matchers)
	if err == nil && s.truncated {
		return s, ErrTooManyMetrics
	}
	return s, err
}

// selectSeries returns the selection of matchers. It lists metrics only if no matcher names one.
func (q *querier) selectSeries(ctx context.Context, matchers []*labels.Matcher) (s selection, err error) {
	var names []*labels.Matcher
	var tags []metric.Matcher
	for _, m := range matchers {
		if m.Name == model.MetricNameLabel {
			names = append(names, m)
		} else {
			tags = append(tags, tagMatcher(m))
		}
	}
	if s.tags, err = metric.NewSelection(tags); err != nil {
		return s, err
	}
	fits := func(name string) bool {
		return !slices.ContainsFunc(names, func(m *labels.Matcher) bool { return !m.Matches(name) })
	}
	for _, m := range names {
		if m.Type != labels.MatchEqual || m.Value == "" {
			continue
		}
		if name, err := metric.New(m.Value); err == nil && fits(m.Value) {
			s.metrics = []metric.Metric{name}
		}
		return s, nil // no other name can match
	}
	spec := metric.ListingSpec{Kind: metric.ListMetrics, Matchers: s.tags}
	ofNames := make([]metric.Matcher, len(names))
	for i, m := range names {
		ofNames[i] = tagMatcher(m)
	}
	if spec.Names, err = metric.NewSelection(ofNames); err == nil {
		fits = func(name string) bool { // faster for long lists
			return spec.Names.MatchFunc(func(string) (string, bool) { return name, true })
		}
	} else if err := checkPatterns(names); err != nil { // They are matched below, within one listing.
		return s, err
	}
	all, err := q.list(ctx, spec)
	if err != nil {
		return s, err
	}
	s.truncated = all.Truncated
	for _, text := range all.Items {
		if ctx.Err() != nil {
			return s, context.Cause(ctx)
		}
		if !fits(text) || isAnnotation(text) {
			continue
		}
		name, err := metric.New(text)
		if err != nil {
			return s, err
		}
		s.metrics = append(s.metrics, name)
	}
	return s, nil
}

// checkPatterns returns an error if Prometheus would be slow to apply one of the matchers.
func checkPatterns(matchers []*labels.Matcher) error {
	for _, m := range matchers {
		if (m.Type == labels.MatchRegexp || m.Type == labels.MatchNotRegexp) && len(m.SetMatches()) == 0 {
			if err := metric.CheckPattern("label "+m.Name, m.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

// tagMatcher converts a Prometheus matcher. Prometheus treats an empty label and a missing label alike; here only
// patterns do.
func tagMatcher(m *labels.Matcher) metric.Matcher {
	t := metric.Matcher{Key: m.Name, Values: []string{m.Value}, Field: "label " + m.Name}
	if m.Name == nameTag {
		t.Key, t.Field = model.MetricNameLabel, "label "+exportedName
	}
	set := m.SetMatches()
	switch {
	case m.Type == labels.MatchEqual && m.Value != "":
		t.Op = metric.MatchAnyOf
	case m.Type == labels.MatchNotEqual && m.Value != "":
		t.Op = metric.MatchNoneOf
	case m.Type == labels.MatchRegexp && len(set) > 0 && !slices.Contains(set, ""):
		t.Op, t.Values = metric.MatchAnyOf, set // Grafana writes multi-value variables as a|b|c
	case m.Type == labels.MatchEqual, m.Type == labels.MatchRegexp:
		t.Op = metric.MatchPattern
	default:
		t.Op = metric.MatchNotPattern
	}
	return withoutUnstorable(t, m)
}

// list returns at most spec.Limit items, unless that is 0. Beyond metric.ListingMax it returns those that fit into
// q.listBytesMax.
func (q *querier) list(ctx context.Context, spec metric.ListingSpec) (inbound.Listed, error) {
	wanted := min(cmp.Or(spec.Limit, metric.LongListingMax), metric.LongListingMax)
	spec.Limit = min(wanted, metric.ListingMax)
	listed, err := q.listOnce(ctx, spec)
	if err != nil || !listed.Truncated || len(listed.Items) < metric.ListingMax {
		return listed, err
	}
	spec.Limit = min(wanted, int(q.listBytesMax*metric.ListingMax/itemBytes(listed.Items)))
	if spec.Limit <= metric.ListingMax {
		return listed, nil
	}
	long, err := q.listOnce(ctx, spec)
	if err == nil || ctx.Err() != nil {
		return long, err
	}
	return listed, nil // marked as truncated, since memory is short
}

func (q *querier) listOnce(ctx context.Context, spec metric.ListingSpec) (listed inbound.Listed, err error) {
	spec.Since, spec.Before = q.since, q.before
	listing, err := metric.NewListing(spec)
	if err != nil {
		return listed, err
	}
	if q.needed != nil {
		listing = listing.Needing(q.needed.First(), q.needed.Last())
	}
	request := inbound.ListRequest{Listing: listing, Requirement: q.requirement}
	if q.memory != nil {
		request.Memory = q.memory
	}
	return q.queries.ListSeries(ctx, request)
}

// PartOf parses a selector such as {team="a",__name__=~"app_.*"} into the set of series that it selects.
func PartOf(text string) (metric.Part, error) {
	if err := checkPatternLimits(text); err != nil {
		return metric.Part{}, err
	}
	matchers, err := parser.NewParser(parser.Options{}).ParseMetricSelector(text)
	if err != nil {
		return metric.Part{}, fault.Wrap(err, fault.Invalid, "invalid_selector", fault.Shorten(err.Error()))
	}
	list := make([]metric.Matcher, len(matchers))
	for i, m := range matchers {
		list[i] = tagMatcher(m)
	}
	return metric.NewPart(list)
}

// SeriesSelectors parses a selector such as up{job="a"} or {host=~"old-.*"}, which must have a matcher. It selects the
// union of the results.
func (e *Engine) SeriesSelectors(text string) ([]metric.Selector, error) {
	matchers, err := e.Selector(text)
	if err != nil {
		return nil, err
	}
	if len(matchers) == 0 {
		return nil, fault.Field("match[]", "selects nothing", `a name or a matcher, such as {host="a"}`)
	}
	branches := branchesOf(matchers)
	selectors := make([]metric.Selector, len(branches))
	for i, b := range branches {
		if selectors[i], err = seriesSelector(b.matchers); err != nil {
			return nil, err
		}
	}
	return selectors, nil
}

func seriesSelector(matchers []*labels.Matcher) (s metric.Selector, err error) {
	var names, tags []metric.Matcher
	for _, m := range matchers {
		if m.Name == model.MetricNameLabel {
			names = append(names, tagMatcher(m))
		} else {
			tags = append(tags, tagMatcher(m))
		}
	}
	if s.Matchers, err = metric.NewSelection(tags); err != nil {
		return s, err
	}
	if len(names) == 1 && names[0].Op == metric.MatchAnyOf && len(names[0].Values) == 1 {
		if name, err := metric.New(names[0].Values[0]); err == nil {
			s.Metric = name
			return s, nil
		}
	}
	s.Names, err = metric.NewSelection(names)
	return s, err
}
