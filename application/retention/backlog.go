package retention

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/query/tally"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// countMax bounds the time for counting the samples of a backlog.
	countMax = 10 * time.Second
	// countsMax bounds the metrics that are counted at once.
	countsMax = 4
	// flushMax bounds the wait for the flush and the measurement of an estimate.
	flushMax = 5 * time.Second
)

var errTimeUnknown = fault.New(fault.Unavailable, "time_unknown",
	"this node does not know the cluster's time yet; try again when /health says that a node leads")

// Backlog implements inbound.Cluster.
func (a *Admin) Backlog(ctx context.Context, without cluster.NodeID) (inbound.RetentionBacklog, error) {
	b, err := a.times(ctx)
	if err != nil {
		return b, err
	}
	state := a.config.View.State()
	if !without.IsZero() {
		if state, err = state.Drained(without); err != nil {
			return b, err
		}
	}
	policy := a.config.Policy.Retention()
	before := policy.Cutoffs(b.RetentionTime)
	trimmed := a.estimateTrimmed(ctx, policy, state.LoadMax(), b.ClusterTime, &b)
	if trimmed.ExpiredBefore() > policy.Trimmed.ExpiredBefore() {
		policy.Trimmed = trimmed
	}
	return a.between(ctx, b, policy, before, policy.Cutoffs(b.ClusterTime))
}

// Expiring implements inbound.Cluster.
func (a *Admin) Expiring(ctx context.Context, policy metric.RetentionPolicy) (inbound.RetentionBacklog, error) {
	b, err := a.times(ctx)
	if err != nil {
		return b, err
	}
	if err := a.checkPatterns(ctx, policy); err != nil {
		return b, err
	}
	policy.Trimmed = a.estimateTrimmed(ctx, policy, a.config.View.State().LoadMax(), b.RetentionTime, &b)
	after := policy.Cutoffs(b.RetentionTime)
	never := metric.Cutoffs{Default: metric.TimestampMin, Rules: slices.Clone(after.Rules)}
	for i := range never.Rules {
		never.Rules[i].Before = metric.TimestampMin
	}
	return a.between(ctx, b, policy, never, after)
}

// times returns a backlog that has only its times.
func (a *Admin) times(ctx context.Context) (b inbound.RetentionBacklog, err error) {
	retention, err := a.refresh(ctx)
	clusterTime := a.config.Heartbeat.Times().Cluster
	known := clusterTime != 0
	if err != nil || !known {
		return b, errTimeUnknown.WithCause(err)
	}
	b.ClusterTime, b.RetentionTime = clusterTime, min(retention, clusterTime)
	return b, nil
}

// between adds to b what goes when the cut-offs of a policy move.
func (a *Admin) between(
	ctx context.Context, b inbound.RetentionBacklog, policy metric.RetentionPolicy, before, after metric.Cutoffs,
) (inbound.RetentionBacklog, error) {
	for i, rule := range policy.Rules {
		b.Spans = append(b.Spans, inbound.BacklogSpan{
			Pattern: rule.Pattern, Keep: rule.Keep,
			From: min(before.Rules[i].Before, after.Rules[i].Before), To: after.Rules[i].Before,
		})
	}
	b.Spans = append(b.Spans, inbound.BacklogSpan{Keep: policy.Default, From: before.Default, To: after.Default})
	if err := a.count(ctx, policy, &b); err != nil {
		return b, err
	}
	b.Spans = slices.DeleteFunc(b.Spans, func(s inbound.BacklogSpan) bool { return s.From == s.To && s.Samples == 0 })
	return b, nil
}

// count counts the samples of each span. It ends early when time is short.
func (a *Admin) count(ctx context.Context, policy metric.RetentionPolicy, b *inbound.RetentionBacklog) error {
	ctx, cancel := context.WithTimeout(ctx, countMax)
	defer cancel()
	listed, err := a.metrics(ctx, metric.Part{})
	if err != nil {
		return err
	}
	b.Partial = b.Partial || listed.Truncated
	b.Hidden = policy.HiddenRules(listed.Items)
	var (
		mu     sync.Mutex
		errs   []error
		counts []*tally.Count
		wg     sync.WaitGroup
		turns  = make(chan struct{}, countsMax)
		used   = make([]bool, len(b.Spans))
	)
	for _, text := range listed.Items {
		name, err := metric.New(text)
		if err != nil {
			return err
		}
		rule := policy.RuleOf(name)
		used[rule] = true
		span := &b.Spans[rule]
		// Even a cut-off that does not move deletes, in an archive that was attached in the grace period.
		if span.To == metric.TimestampMin || span.From == span.To && !a.config.View.State().Archive().Enabled() {
			continue
		}
		c := &tally.Count{Selector: rawdata.Selector{Metric: name}}
		counts = append(counts, c)
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			err := a.countFinite(ctx, c, span.To)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
			}
		})
	}
	wg.Wait()
	for i, rule := range policy.Rules {
		if !used[i] && !listed.Truncated {
			b.Unmatched = append(b.Unmatched, rule.Pattern)
		}
	}
	if err := errors.Join(errs...); err != nil && ctx.Err() == nil {
		return err
	}
	tally.AddMarked(ctx, a.config.Queries, counts)
	addCounts(b, policy, counts)
	return nil
}

// addCounts adds the metrics that lose samples to the spans of their rules, the largest first.
func addCounts(b *inbound.RetentionBacklog, policy metric.RetentionPolicy, counts []*tally.Count) {
	slices.SortStableFunc(counts, func(x, y *tally.Count) int { return cmp.Compare(y.Samples, x.Samples) })
	for _, c := range counts {
		b.Partial = b.Partial || !c.Exact
		if c.Samples > 0 {
			m := inbound.ExpiringMetric{Name: c.Selector.Metric.String(), Samples: int64(c.Samples)}
			span := &b.Spans[policy.RuleOf(c.Selector.Metric)]
			span.Samples += m.Samples
			span.Metrics = append(span.Metrics, m)
		}
	}
}

// countFinite restricts c to the samples before a time, and counts the finite ones.
func (a *Admin) countFinite(ctx context.Context, c *tally.Count, before metric.Timestamp) (err error) {
	before--
	if c.Selector.Range, err = calendar.NewTimeRange(nil, &before); err != nil {
		return err
	}
	q, err := c.Selector.Query()
	if err != nil {
		return err
	}
	result, err := a.config.Queries.Aggregate(ctx, inbound.AggregateRequest{
		Request: aggregate.Request{Query: q, Aggregations: []aggregate.Aggregation{aggregate.Count}},
	})
	if fault.KindOf(err) == fault.NotFound {
		return nil // deleted meanwhile
	}
	if err != nil {
		return err
	}
	defer result.Release()
	if r := result.Read(); r.NextGroup() && r.NextWindow() {
		c.Samples = uint64(r.Values[0].Number)
	}
	return nil
}
