package rules

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// isUnscraped reports whether the recording rule with index i could record only its fallback, as in "or vector(0)",
// because the cluster has not scraped its series. It returns an error only in an outage.
func (v *evaluation) isUnscraped(ctx context.Context, i int) (bool, error) {
	r, at, down := &v.plan.group.Rules[i], v.after.last, v.after.down
	if v.outage.Affects(at) { // Unlike the downtime, it outlasts a takeover.
		down = hold.Downtime{From: v.outage.From, Until: v.outage.Until}
	}
	if r.Record == "" || !down.Affects(at) || v.before.suspensionOf(v.plan, i) != nil {
		return false, nil
	}
	is, err := v.newHolder(&v.plan.group, moment{at: at, down: down}).isUnscraped(ctx, r)
	if classOf(err) == classOutage {
		return false, err
	}
	return is && err == nil, nil
}

func (h *holder) isUnscraped(ctx context.Context, r *rule.Rule) (bool, error) {
	inputs := h.engine.Inputs(r)
	if len(inputs) == 0 || !inputs[0].HasFallback {
		return false, nil
	}
	for _, in := range inputs {
		if isEmpty, err := h.isEmpty(ctx, in); err != nil || !isEmpty {
			return false, err
		}
	}
	recorded, isMissed := h.registry.OutputMetrics(), false
	for _, in := range h.inputs(r) {
		if recorded[in.Metric.String()] && !IsBookkeeping(in.Metric) {
			continue // The inputs of its rule follow.
		}
		missed, err := h.missesScrapes(ctx, in)
		if err != nil || !missed {
			return false, err
		}
		isMissed = true
	}
	return isMissed && !h.isCombined(r.Record), nil
}

// isEmpty reports whether an input selects no sample.
func (h *holder) isEmpty(ctx context.Context, in rule.Input) (bool, error) {
	end, isEmpty := h.readTime(in.Offset), true
	start := end.Add(-in.Range - in.Lookback + time.Millisecond) // Ranges are open at their start.
	err := h.selectNewest(ctx, in, start, end, func(s rawdata.Series) {
		_, value := newestOf(s)
		isEmpty = isEmpty && in.Range == 0 && metric.IsStale(value)
	})
	return isEmpty, err
}

// missesScrapes reports whether all series of an input are scraped, and the cluster has failed to scrape some at the
// time that it reads. An input that had no series before the gap misses none: its fallback is right, and no alert on
// that result would be held.
func (h *holder) missesScrapes(ctx context.Context, in rule.Input) (bool, error) {
	gaps, err := h.gapsAt(ctx, in.Offset)
	if err != nil || len(gaps) == 0 {
		return false, err
	}
	at := h.readTime(in.Offset)
	isScraped, isMissed := true, false
	judge := func(s rawdata.Series) {
		ofTarget, isTarget := gaps[target.IdentityOf(s.Series.Tags())]
		isScraped = isScraped && isTarget
		isMissed = isMissed || slices.ContainsFunc(ofTarget, func(gap target.Gap) bool { return gap.Covers(at) })
	}
	err = h.selectNewest(ctx, in, h.down.Oldest(at), h.clock.Now(), judge)
	return isScraped && isMissed, err
}

// selectNewest calls use with the newest sample between two times of each series that an input selects.
func (h *holder) selectNewest(
	ctx context.Context, in rule.Input, start, end time.Time, use func(rawdata.Series),
) error {
	from, to := metric.Timestamp(start.UnixMicro()), metric.Timestamp(end.UnixMicro())
	times, err := calendar.NewTimeRange(&from, &to)
	if err != nil {
		return err
	}
	names, err := h.metricsOf(ctx, in, start)
	for i := 0; i < len(names) && err == nil; i++ {
		selector := rawdata.Selector{Metric: names[i], Matchers: in.Tags, Range: times, Newest: true}
		err = selectSeries(ctx, h.queries, []rawdata.Selector{selector}, func(_ int, s rawdata.Series) { use(s) })
	}
	return err
}

// isCombined reports whether a recording rule reads a recorded metric together with another one, directly or through
// further rules. It may rely on the fallback: "total + step" would lose its total without a step.
func (h *holder) isCombined(recorded string) bool {
	groups, _ := h.registry.Groups()
	for names, k := []string{recorded}, 0; k < len(names); k++ {
		isOther := func(name string) bool { return name != names[k] }
		for _, g := range groups {
			for _, r := range g.Rules {
				if r.Record == "" || !strings.Contains(r.Expression, names[k]) { // which saves parsing it
					continue
				}
				switch reads, isKnown := readsOf(h.engine, &r); {
				case isKnown && !slices.Contains(reads, names[k]):
				case !isKnown, slices.ContainsFunc(reads, isOther):
					return true
				case !slices.Contains(names, r.Record):
					names = append(names, r.Record)
				}
			}
		}
	}
	return false
}
