package query

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// exhaustiveSearchTimeout bounds the search among the series that the request itself does not need.
const exhaustiveSearchTimeout = time.Second

// suspectCheck has what a request selects, and its values that may be meant as patterns.
type suspectCheck struct {
	suspects    []wildcard.Suspect
	metric      metric.Metric // zero: all
	times       metric.Interval
	need        consistency.Requirement
	hasSelected bool // a series is known to meet all conditions
	isForRule   bool
}

func suspectsOf(req *inbound.AggregateRequest, hasSelected bool) suspectCheck {
	return suspectCheck{
		suspects: req.Suspects, metric: req.Query.Metric(), times: req.Query.Range().Interval(), need: req.Requirement,
		hasSelected: hasSelected, isForRule: req.Purpose == aggregate.ForSavingRule,
	}
}

// rejectWildcards returns an error for a value that is meant as a pattern. It reads nothing for a value that the result
// or an earlier request has shown to be stored.
func (s *Service) rejectWildcards(ctx context.Context, c suspectCheck) error {
	for i := range c.suspects {
		suspect := &c.suspects[i]
		if c.hasSelected && suspect.IsRequired() {
			continue
		}
		fingerprint := suspect.Fingerprint()
		if readsAllSeries(ctx) && s.knownValues.has(c.metric, fingerprint) {
			continue
		}
		verdict, err := suspect.Check(&valueFinder{ctx: ctx, service: s, check: c}, c.isForRule)
		switch {
		case err != nil:
			return err
		case verdict.Mistake != nil:
			return verdict.Mistake
		case verdict.IsStored:
			s.knownValues.add(c.metric, fingerprint)
		}
	}
	return nil
}

// rejectWildcardsIn is rejectWildcards for a request of raw samples.
func (s *Service) rejectWildcardsIn(
	ctx context.Context, selector rawdata.Selector, suspects []wildcard.Suspect, need consistency.Requirement,
) error {
	return s.rejectWildcards(ctx,
		suspectCheck{suspects: suspects, metric: selector.Metric, times: selector.Range.Interval(), need: need})
}

// valueFinder implements wildcard.Store for one request.
type valueFinder struct {
	ctx     context.Context //nolint:containedctx // lives for one request, and the domain has no contexts
	service *Service
	check   suspectCheck
}

// FindValue looks at the active series, and only then at those that have ended.
func (f *valueFinder) FindValue(search wildcard.Search) (string, error) {
	matchers, err := metric.NewSelection(search.Matchers)
	if err != nil {
		return "", err
	}
	all := metric.ListingSpec{
		Kind: metric.ListTagValues, Metric: f.check.metric, Key: search.Key, Matchers: matchers, Limit: 1,
	}
	active, inRange := all, all
	active.Active = true
	inRange.Since = max(f.check.times.First(), 0)
	for _, spec := range []metric.ListingSpec{active, inRange} {
		if value, err := f.list(f.ctx, spec, f.check.times); err != nil || value != "" {
			return value, err
		}
	}
	if !search.IsExhaustive {
		return "", nil
	}
	// The other series cannot change the result of the request, so it does not fail if they cannot be read.
	ctx, cancel := context.WithTimeout(f.ctx, exhaustiveSearchTimeout)
	defer cancel()
	value, _ := f.list(ctx, all, metric.AllTime)
	return value, nil
}

func (f *valueFinder) list(ctx context.Context, spec metric.ListingSpec, needed metric.Interval) (string, error) {
	listing, err := metric.NewListing(spec)
	if err != nil {
		return "", err
	}
	listing = listing.Needing(needed.First(), needed.Last())
	values, err := read(ctx, f.service, f.check.need, reads.List{Listing: listing})
	if err != nil || len(values) == 0 {
		return "", err
	}
	return values[0], nil
}
