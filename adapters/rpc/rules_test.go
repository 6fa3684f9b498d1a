package rpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Rules implements outbound.Node.
func (r *remote) Rules(context.Context) (rule.Report, error) { return testRules(), nil }

func testRules() rule.Report {
	at := time.UnixMicro(1764239400000001).UTC()
	high := rule.Rule{
		Alert: "High", Expression: "a > 1", Labels: map[string]string{"severity": "page"},
		Annotations: map[string]string{"summary": "{{ $value }}"},
		For:         time.Minute, KeepFiringFor: time.Hour,
	}
	sum := rule.Rule{Record: "a:sum", Expression: "sum(a)"}
	g := rule.Group{
		File: "f.yml", Name: "g", Interval: time.Second, QueryOffset: time.Minute, Limit: 3,
		Rules: []rule.Rule{high, sum},
	}
	return rule.Report{Alertmanagers: []string{"http://am:9093"}, Unsent: "refused", Groups: []rule.GroupStatus{
		{
			Group: g, Node: "remote", LastEvaluation: at, Took: time.Millisecond, Missing: 1, Skipped: 2,
			Wait: rule.Wait{Selector: "up", Deadline: at, Group: rule.Key{File: "o.yml", Name: "other"}},
			Rules: []rule.Status{
				{Rule: high, State: rule.Firing, LastEvaluation: at, Took: 7, Alerts: []rule.Alert{{
					Labels: map[string]string{"alertname": "High"}, Annotations: map[string]string{"summary": "2"},
					State: rule.Firing, Value: 2,
					ActiveAt: at, FiredAt: at.Add(time.Minute), KeepFiringSince: at.Add(time.Hour),
				}}},
				{Rule: sum, State: rule.Inactive, Error: "fails"},
			},
		},
	}}
}

func TestRulesOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	got, err := r.peers(t).Client(r.id).Rules(t.Context())
	if diff := cmp.Diff(testRules(), got); err != nil || diff != "" {
		t.Errorf("Rules: %v (-want +got):\n%s", err, diff)
	}
}
