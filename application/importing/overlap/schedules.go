package overlap

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ruleName identifies the recording or alerting rules that have one name. One of its fields is set.
type ruleName struct{ record, alert string }

const (
	// catchUpPoll is the time between two checks of a catch-up.
	catchUpPoll = 250 * time.Millisecond
	// catchUpIdlePolls is how many checks without progress end the wait. They outlast a group's wait for clients after
	// an outage, and the timeout of a rule.
	catchUpIdlePolls = int((hold.RecoveryMax + 30*time.Second) / catchUpPoll)
)

// ruleSchedules has the groups of the cluster's rules, with only their timestamps.
type ruleSchedules map[ruleName][]*rule.GroupStatus

// awaitSchedules returns the schedules once all groups have evaluated the time until now, or until the end of the
// import. A catch-up and an import each look for the other's results before they write, so they must not overlap.
func (r *resolver) awaitSchedules(ctx context.Context, endMillis int64) (ruleSchedules, error) {
	schedules, err := r.fetchSchedules(ctx)
	if err != nil || len(schedules) == 0 {
		return nil, err
	}
	now, err := r.target.Now(ctx)
	if err != nil {
		return nil, err
	}
	var before map[string]int64
	for polls, idle := 0, 0; ; polls++ {
		behind := schedules.behind(now, endMillis)
		idle++
		if !maps.Equal(behind, before) {
			before, idle = behind, 0
		}
		switch {
		case len(behind) == 0:
			return schedules, nil
		case idle == catchUpIdlePolls:
			r.observer.RulesStalled(slices.Sorted(maps.Keys(behind)))
			schedules.forgetProgress(behind)
			return schedules, nil
		case polls == int(time.Second/catchUpPoll):
			r.observer.AwaitingRules(slices.Sorted(maps.Keys(behind)))
		}
		select {
		case <-r.target.After(catchUpPoll):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if schedules, err = r.fetchSchedules(ctx); err != nil {
			return nil, err
		}
	}
}

// behind returns the last result's timestamp for each group that owes results before the end of the import.
func (s ruleSchedules) behind(now time.Time, endMillis int64) map[string]int64 {
	behind := map[string]int64{}
	for _, groups := range s {
		for _, g := range groups {
			if g.LastEvaluation.Before(g.Slot(now)) && lastResult(g) < endMillis {
				behind[groupTitle(g)] = lastResult(g)
			}
		}
	}
	return behind
}

func groupTitle(g *rule.GroupStatus) string { return g.Name + " in " + g.File }

// forgetProgress keeps dropLaterResults from relying on stalled groups.
func (s ruleSchedules) forgetProgress(stalled map[string]int64) {
	for _, groups := range s {
		for _, g := range groups {
			if _, found := stalled[groupTitle(g)]; found {
				g.LastEvaluation = time.Time{}
			}
		}
	}
}

func (r *resolver) fetchSchedules(ctx context.Context) (ruleSchedules, error) {
	groups, err := r.target.RuleGroups(ctx)
	if err != nil {
		return nil, err
	}
	schedules := ruleSchedules{}
	for _, g := range groups {
		for _, one := range g.Rules {
			name := ruleName{record: one.Record, alert: one.Alert}
			schedules[name] = append(schedules[name], &g)
		}
	}
	return schedules, nil
}

// groupsOf returns the groups that may write a series.
func (s ruleSchedules) groupsOf(labels map[string]string) []*rule.GroupStatus {
	name := labels[metric.NameKey]
	if name == "ALERTS" || name == "ALERTS_FOR_STATE" {
		return s[ruleName{alert: labels["alertname"]}]
	}
	return s[ruleName{record: name}]
}
