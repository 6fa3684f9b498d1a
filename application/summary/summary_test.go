package summary_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/summary"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
)

var (
	now         = time.Unix(1_800_000_000, 0)
	errNoLeader = fault.New(fault.Unavailable, "no_leader", "no leader")
)

type rig struct {
	summary.Service

	rules         *inboundmock.MockRules
	routing       *inboundmock.MockRouting
	notifications *inboundmock.MockNotifications
	queries       *inboundmock.MockQueries
}

func newRig(t *testing.T) *rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	clock := outboundmock.NewMockClock(ctrl)
	clock.EXPECT().Now().AnyTimes().Return(now)
	r := &rig{
		rules: inboundmock.NewMockRules(ctrl), routing: inboundmock.NewMockRouting(ctrl),
		notifications: inboundmock.NewMockNotifications(ctrl), queries: inboundmock.NewMockQueries(ctrl),
	}
	r.Service = summary.Service{
		Rules: r.rules, Routing: r.routing, Notifications: r.notifications, Queries: r.queries, Clock: clock,
	}
	return r
}

func labels(name, host string) map[string]string {
	return map[string]string{"alertname": name, "host": host}
}

func routed(name, host string) routing.Status {
	return routing.Status{Alert: routing.Alert{Labels: labels(name, host)}}
}

func firing(name, host string) rule.Alert {
	return rule.Alert{Labels: labels(name, host), State: rule.Firing}
}

func (r *rig) hasRuleAlerts(alerts ...rule.Alert) {
	var overview inbound.RuleOverview
	overview.Groups = []rule.GroupStatus{{Rules: []rule.Status{{Alerts: alerts}}}}
	r.rules.EXPECT().Groups(gomock.Any()).Return(overview, nil)
}

func (r *rig) hasRouted(groups ...routing.Group) {
	r.routing.EXPECT().AlertGroups(gomock.Any()).Return(inbound.AlertGroups{Groups: groups, MissingSources: 2}, nil)
}

func (r *rig) wantCounts(t *testing.T, want ...inbound.AlertCount) {
	t.Helper()
	got, err := r.Alerts(t.Context())
	if err != nil || !slices.Equal(got.Counts, want) || got.MissingGroups != 2 {
		t.Errorf("Alerts=%+v, %v, want %+v and 2 missing groups", got, err, want)
	}
}

func TestAlertIsActiveUnlessAllRoutesSuppressIt(t *testing.T) {
	silenced, inhibited := routed("Slow", "a"), routed("Slow", "b")
	silenced.SilencedBy = []string{"id"}
	inhibited.InhibitedBy = []string{"fingerprint"}
	groups := []routing.Group{
		{MutedBy: []string{"night"}, Alerts: []routing.Status{routed("Down", "a"), routed("Down", "b")}},
		{Alerts: []routing.Status{silenced, inhibited, routed("Down", "a")}},
	}
	for range 2 {
		r := newRig(t)
		r.hasRuleAlerts(firing("Down", "a"))
		r.hasRouted(groups...)
		r.wantCounts(t,
			inbound.AlertCount{Name: "Down", Active: 1, Suppressed: 1}, inbound.AlertCount{Name: "Slow", Suppressed: 2})
		slices.Reverse(groups)
	}
}

func TestRelabeledAlertCountsOnceWithItsRoutedSeverity(t *testing.T) {
	r := newRig(t)
	relabeled := routing.Status{Alert: routing.Alert{
		Labels: map[string]string{"alertname": "Renamed", "severity": "critical"}, RuleLabels: labels("Down", "a"),
	}}
	r.hasRuleAlerts(firing("Down", "a"), firing("Down", "b"))
	r.hasRouted(routing.Group{Alerts: []routing.Status{relabeled, routed("Down", "b")}})
	r.wantCounts(t,
		inbound.AlertCount{Name: "Down", Active: 1}, inbound.AlertCount{Name: "Down", Severity: "critical", Active: 1})
}

func TestUnroutedAlertsObeyActiveSilences(t *testing.T) {
	r := newRig(t)
	described := func(host, text string) rule.Alert {
		a := firing("Down", host)
		a.Annotations = map[string]string{"summary": text}
		return a
	}
	r.hasRuleAlerts(described("a", "a is down"), described("b", ""), described("c", "c is down"),
		described("d", "d is down"), rule.Alert{Labels: labels("Soon", "a"), State: rule.Pending})
	r.hasRouted()
	hourOf := func(host string, start time.Duration) silence.Silence {
		return silence.Silence{
			Matchers: []silence.Matcher{{Name: "host", Value: host}},
			StartsAt: now.Add(start), EndsAt: now.Add(start + time.Hour),
		}
	}
	r.notifications.EXPECT().Silences(gomock.Any()).
		Return([]silence.Silence{hourOf("a", -time.Minute), hourOf("b", time.Minute), hourOf("c", -time.Hour)}, nil)
	r.wantCounts(t, inbound.AlertCount{Name: "Down", Active: 3, Suppressed: 1, Summary: "c is down"})
}

func TestAlertsAreCountedWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.hasRuleAlerts(firing("Down", "a"))
		r.hasRouted()
		r.notifications.EXPECT().Silences(gomock.Any()).DoAndReturn(
			func(ctx context.Context) ([]silence.Silence, error) {
				<-ctx.Done()
				return nil, errNoLeader
			})
		began := time.Now()
		r.wantCounts(t, inbound.AlertCount{Name: "Down", Active: 1})
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("waited %v for the silences, want 1s", waited)
		}
	})
}

func TestRestrictedCallerGetsItsRoutedAlerts(t *testing.T) {
	r := newRig(t)
	r.rules.EXPECT().Groups(gomock.Any()).Return(inbound.RuleOverview{}, fault.New(fault.Forbidden, "forbidden", "no"))
	r.hasRouted(routing.Group{Alerts: []routing.Status{routed("Down", "a")}})
	r.wantCounts(t, inbound.AlertCount{Name: "Down", Active: 1})
}

func TestAlertsFailInsteadOfCountingTooFew(t *testing.T) {
	r := newRig(t)
	r.rules.EXPECT().Groups(gomock.Any()).Return(inbound.RuleOverview{}, errNoLeader)
	if _, err := r.Alerts(t.Context()); !errors.Is(err, errNoLeader) {
		t.Errorf("without the rules: %v, want %v", err, errNoLeader)
	}
	r.hasRuleAlerts(firing("Down", "a"))
	r.routing.EXPECT().AlertGroups(gomock.Any()).Return(inbound.AlertGroups{}, errNoLeader)
	if _, err := r.Alerts(t.Context()); !errors.Is(err, errNoLeader) {
		t.Errorf("without the routed alerts: %v, want %v", err, errNoLeader)
	}
}

// steadySender computes a request over a series that had a sample each second from 5 minutes until 10 seconds ago.
// Its newer samples are still under way.
func steadySender(req inbound.AggregateRequest) (aggregate.Result, error) {
	return aggregatetest.Compute(req.Request, func(q aggregate.Query) (aggregate.Table, error) {
		series, err := metric.NewSeries(q.Metric(), metric.Tags{})
		if err != nil {
			return aggregate.Table{}, err
		}
		b := aggregate.NewBuilder(q)
		fold, err := b.Fold(series)
		for age := 300; age >= 10 && err == nil; age-- {
			if at := metric.Timestamp(now.Add(-time.Duration(age) * time.Second).UnixMicro()); q.Range().Contains(at) {
				err = fold.Add(at, 1)
			}
		}
		return b.Table(), err
	})
}

func TestIngestCountsTheSamplesOfUsersMetrics(t *testing.T) {
	r := newRig(t)
	r.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).
		Return(inbound.Listed{Items: []string{"9\t__rules__", "3\tcpu", "2\tdisk", "1\tdeleted"}, Truncated: true}, nil)
	r.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).Times(3).DoAndReturn(
		func(_ context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
			if req.Query.Metric().String() == "deleted" {
				return aggregate.Result{}, fault.New(fault.NotFound, "metric_not_found", "deleted has no series")
			}
			result, err := steadySender(req)
			result.SamplesRead = 7
			return result, err
		})
	got, err := r.Ingest(t.Context(), consistency.Requirement{})
	want := inbound.IngestSummary{Metrics: 3, Series: 6, SamplesPerSecond: 2, Truncated: true, SamplesRead: 14}
	if err != nil || got != want {
		t.Errorf("Ingest=%+v, %v, want %+v", got, err, want)
	}
}

func TestIngestBoundsItsQueriesAndReturnsTheFirstError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var listed inbound.Listed
		for i := range 40 {
			listed.Items = append(listed.Items, fmt.Sprintf("1\tm%d", i))
		}
		r.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).Return(listed, nil)
		var started atomic.Int64
		r.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
			func(ctx context.Context, _ inbound.AggregateRequest) (aggregate.Result, error) {
				if started.Add(1) > 1 {
					<-ctx.Done()
					return aggregate.Result{}, ctx.Err()
				}
				synctest.Wait()
				if running := started.Load(); running != 16 {
					t.Errorf("%d queries run at once, want 16", running)
				}
				return aggregate.Result{}, errNoLeader
			})
		if _, err := r.Ingest(t.Context(), consistency.Requirement{}); !errors.Is(err, errNoLeader) {
			t.Errorf("Ingest: %v, want %v", err, errNoLeader)
		}
	})
}
