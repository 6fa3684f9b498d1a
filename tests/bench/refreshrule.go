package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/bench/month"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// ruleHours is long enough to include the full evaluations that recur, besides the first ones.
	ruleHours         = 4
	evaluationsAnHour = 60
	// ruleLag keeps the evaluations behind the newest samples. After an outage, a group waits for samples that are due.
	ruleLag = 5 * time.Minute
)

// evaluateRule measures a recording rule of an SLO, which is evaluated each minute. To save time, the nodes get an
// hour of samples at once, catch up on its evaluations, and flush.
func (t *refreshTrial) evaluateRule(ctx context.Context) error {
	for hour := range ruleHours {
		if err := errors.Join(t.flushNodes(ctx), t.advance(ctx, time.Hour)); err != nil {
			return err
		}
		r := ruleHour{
			name: fmt.Sprint("slo", hour), end: t.incoming.End().Add(-ruleLag), due: time.Now().Truncate(time.Second),
		}
		var first month.Result
		for i, s := range t.systems {
			if s.peer { // It has no rules. One of the dashboards has a similar query.
				continue
			}
			cpu := s.cpu()
			got, err := r.catchUp(ctx, s)
			t.note("rule: CPU ms an evaluation", i, float64(s.cpu()-cpu)/milliseconds/evaluationsAnHour)
			if first == nil {
				first = got
			}
			if err := errors.Join(err, got.Compare(first, month.Exact)); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
	}
	return nil
}

// ruleHour is an hour of evaluations.
type ruleHour struct {
	name string    // of the file, the group and the recorded metric
	end  time.Time // of the samples that it reads
	due  time.Time // when the evaluation at end is due, by the group's query_offset
}

// catchUp has a system evaluate the hour, and returns what it has recorded. An entry in the journal of evaluations
// tells it that the group is an hour behind, as after an outage.
func (r ruleHour) catchUp(ctx context.Context, s *system) (recorded month.Result, err error) {
	n := archivedNode{s, node.NewClient(s.urls[0], 1)}
	defer n.api.Close()
	entry := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q,"tags":{"__file__":%q,"__group__":%q}}`,
		rule.JournalName, r.due.Add(-time.Hour).Format(time.RFC3339), rule.FileOfAPI(r.name), r.name)
	if err := post(ctx, n.api, "/metrics", entry); err != nil {
		return nil, err
	}
	const form = `groups: [{name: %s, interval: 1m, query_offset: %.0fs, rules: [{record: %[1]s, expr: %[3]q}]}]`
	file := fmt.Sprintf(form, r.name, r.due.Sub(r.end).Seconds(), month.ErrorSLO)
	if err := n.request(ctx, http.MethodPut, "/rules/"+r.name, file); err != nil {
		return nil, err
	}
	path := fmt.Sprintf("/api/v1/query?query=%s&time=%d", url.QueryEscape(r.name+"[1h]"), r.end.Unix())
	err = fleet.Await(ctx, queryDurationMax, func(ctx context.Context) error {
		body, err := s.get(ctx, path)
		if err == nil {
			recorded, err = month.ParsePanel(body)
		}
		if err == nil && len(recorded) != evaluationsAnHour {
			err = fmt.Errorf("the rule has %d results, expected %d", len(recorded), evaluationsAnHour)
		}
		return err
	})
	return recorded, errors.Join(err, n.request(ctx, http.MethodDelete, "/rules/"+r.name, ""))
}
