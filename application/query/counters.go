package query

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// counterCheckTimeout bounds the check, which may wait for shards that the query itself did not need.
	counterCheckTimeout = 3 * time.Second
	// candidatesMax bounds the series among which the check chooses.
	candidatesMax = 100
)

// MetadataDecoder reads stored metadata.
type MetadataDecoder interface {
	// TypeOf returns the newest type in a series of the metric metric.MetadataName.
	TypeOf(rawdata.Series) metric.Type
}

// Decoding returns a service that knows the declared types of metrics, and shares the limits of s.
func (s *Service) Decoding(metadata MetadataDecoder) *Service {
	other := *s
	other.metadata = metadata
	return &other
}

// rejectSharesOfCounters returns an error if a request has a share that is only right for events, of other samples.
func (s *Service) rejectSharesOfCounters(
	ctx context.Context, req *inbound.AggregateRequest, result *aggregate.Result, memory aggregate.MemoryBudget,
) error {
	hasShare := req.SharesSeries() || req.Has(aggregate.ShareOfSum)
	isSaving := req.Purpose == aggregate.ForSavingRule
	if !hasShare || (result.IsEmpty && !isSaving) {
		return nil
	}
	selection := selectionOf(ctx, req)
	if !isSaving && s.events.has(selection, req.Now) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, counterCheckTimeout)
	defer cancel()
	scope := outbound.NewMemoryScope(memory)
	defer scope.Release()
	check := counterCheck{service: s.forRequest(true), req: req, span: req.Query.Range(), memory: scope}
	if isSaving { // The rule will also see the series that are idle now.
		check.span = calendar.AllTime()
	}
	evidence, err := check.evidence(ctx)
	switch {
	case err != nil: // The shares of events must not depend on further shards.
		result.Warnings = append(result.Warnings,
			fmt.Sprintf("could not check whether %s is a counter, whose shares would be wrong", req.Query.Metric()))
	case evidence == aggregate.NotCounter:
		s.events.add(selection, req.Now)
	case evidence != aggregate.NoEvidence:
		return req.ShareOfCounterError(evidence, result)
	}
	return nil
}

// counterCheck finds out whether the series of one request are counters.
type counterCheck struct {
	service *Service
	req     *inbound.AggregateRequest
	span    calendar.TimeRange // in which the series have samples
	memory  aggregate.MemoryBudget
}

func (c *counterCheck) evidence(ctx context.Context) (aggregate.CounterEvidence, error) {
	keys, hasDeltas, err := c.candidates(ctx)
	switch {
	case err != nil:
		return aggregate.NoEvidence, err
	case hasDeltas && c.req.SharesSeries():
		return aggregate.HasDeltas, nil
	case len(keys) == 0:
		return aggregate.NoEvidence, nil
	}
	declared, err := c.declaredType(ctx)
	switch {
	case err != nil:
		return aggregate.NoEvidence, err
	case declared == metric.TypeCounter:
		return aggregate.DeclaredCounter, nil
	case declared == metric.TypeOther:
		return aggregate.NotCounter, nil
	case c.req.Purpose == aggregate.ForStoredRule:
		return aggregate.NoEvidence, nil
	}
	return c.evidenceOfGrowth(ctx, keys)
}

// candidates returns the keys of some selected series without deltas, and whether others have deltas. It looks at ended
// series and the archive only if no active series has a sample in the range.
func (c *counterCheck) candidates(ctx context.Context) (keys []string, hasDeltas bool, err error) {
	whole, isActive := c.req.Whole(), true
	if keys, err = c.list(ctx, whole, isActive); err == nil && len(keys) == 0 {
		isActive = false
		keys, err = c.list(ctx, whole, isActive)
	}
	if err != nil {
		return nil, false, err
	}
	if len(keys) > candidatesMax {
		for _, decisive := range c.decisiveSeries() {
			more, err := c.listWith(ctx, decisive, isActive)
			if err != nil {
				return nil, false, err
			}
			keys = slices.Compact(slices.Sorted(slices.Values(slices.Concat(keys, more))))
		}
	}
	listed := len(keys)
	keys = slices.DeleteFunc(keys, isDeltaKey)
	return keys, len(keys) < listed, nil
}

// decisiveSeries returns a matcher for each kind of series that decides the check, and that a truncated listing may
// lack: those with deltas or those without, and those outside the part of a share, which may be idle as a whole.
func (c *counterCheck) decisiveSeries() []metric.Matcher {
	temporality := metric.Matcher{
		Key: metric.TemporalityTag, Op: metric.MatchNoneOf, Values: []string{metric.TemporalityDelta},
	}
	if c.req.SharesSeries() {
		temporality.Op = metric.MatchAnyOf
	}
	if !c.req.Has(aggregate.Share) || len(c.req.Conditions) == 0 {
		return []metric.Matcher{temporality}
	}
	outside := c.req.Conditions[0]
	outside.Op = outside.Op.Negated()
	return []metric.Matcher{temporality, outside}
}

func isDeltaKey(key string) bool {
	series, err := metric.ParseSeriesKey(key)
	return err == nil && series.Tags().IsDelta()
}

func (c *counterCheck) listWith(ctx context.Context, m metric.Matcher, isActive bool) ([]string, error) {
	matchers, err := metric.NewSelection([]metric.Matcher{m})
	if err == nil {
		matchers, err = c.req.Whole().And(matchers)
	}
	if err != nil {
		return nil, err
	}
	return c.list(ctx, matchers, isActive)
}

func (c *counterCheck) list(ctx context.Context, matchers metric.Matchers, isActive bool) ([]string, error) {
	spec := metric.ListingSpec{
		Kind:     metric.ListSeries,
		Metric:   c.req.Query.Metric(),
		Matchers: matchers,
		Limit:    candidatesMax,
		Active:   isActive,
	}
	if c.span.From() > metric.TimestampMin {
		spec.Since = c.span.From()
	}
	if c.span.To() < metric.TimestampMax {
		spec.Before = c.span.To() + 1
	}
	listing, err := metric.NewListing(spec)
	if err != nil {
		return nil, err
	}
	return read(ctx, c.service, c.req.Requirement, reads.List{Listing: listing})
}

// declaredType returns the type of the metric's samples, by the metadata that the caller may read.
func (c *counterCheck) declaredType(ctx context.Context) (metric.Type, error) {
	if c.service.metadata == nil {
		return metric.TypeUnknown, nil
	}
	name := c.req.Query.Metric()
	family, _ := name.Family()
	names := slices.DeleteFunc([]string{name.String(), family}, func(text string) bool { return text == "" })
	about, err := metric.NewSelection([]metric.Matcher{{Key: metric.AboutTag, Op: metric.MatchAnyOf, Values: names}})
	if err != nil {
		return metric.TypeUnknown, err
	}
	metadata, err := metric.New(metric.MetadataName)
	if err != nil {
		return metric.TypeUnknown, err
	}
	since := c.req.Now - metric.Timestamp(metric.MetadataAgeMax.Microseconds())
	found, err := c.samples(ctx, 0, rawdata.Selector{
		Metric: metadata, Matchers: about, Range: calendar.Between(since, metric.TimestampMax), Newest: true,
	})
	types := map[string]metric.Type{}
	for _, series := range found {
		described, _ := series.Series.Tags().Get(metric.AboutTag)
		types[described] = c.service.metadata.TypeOf(series)
	}
	return name.TypeOfSamples(types[name.String()], types[family]), err
}

// samples reads series, and defers those beyond inlineMax samples unless that is 0.
func (c *counterCheck) samples(
	ctx context.Context, inlineMax int, selectors ...rawdata.Selector,
) ([]rawdata.Series, error) {
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return nil, err
	}
	q = q.Deferring(inlineMax).WithMemoryBudget(c.memory)
	found, err := read(ctx, c.service, c.req.Requirement, reads.Samples{Query: q})
	return slices.Concat(found...), err
}
