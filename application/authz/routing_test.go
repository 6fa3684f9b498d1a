package authz_test

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

func TestRoutingShowsOnlyOwnAlerts(t *testing.T) {
	a, b := map[string]string{"team": "a"}, map[string]string{"team": "b"}
	own, other := routing.Status{Alert: routing.Alert{Labels: a}}, routing.Status{Alert: routing.Alert{Labels: b}}
	relabeled := routing.Status{Alert: routing.Alert{Labels: a, RuleLabels: b}}
	all := inbound.AlertGroups{Groups: []routing.Group{
		{Receiver: "chat", RouteLabels: b, Alerts: []routing.Status{other, own, relabeled}},
		{Receiver: "pager", Labels: b, Alerts: []routing.Status{other}},
	}}
	config := routing.Config{
		YAML: "team=b", Version: "1", Receivers: []routing.Receiver{{Name: "chat"}, {Name: "pager"}},
	}
	config.EmptyReceivers = []string{"null"}
	next := inboundmock.NewMockRouting(gomock.NewController(t))
	next.EXPECT().AlertGroups(gomock.Any()).Return(all, nil).AnyTimes()
	next.EXPECT().Receivers(gomock.Any()).Return(config.Receivers, nil).AnyTimes()
	next.EXPECT().RoutingStatus(gomock.Any()).Return(inbound.RoutingStatus{Config: config, Nodes: []string{"n"}}, nil)
	guarded := authz.NewRouting(next)
	same := func(got any, err error) func(want any) {
		return func(want any) {
			t.Helper()
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
		}
	}
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: teamA(t)})
	same(guarded.AlertGroups(ctx))(inbound.AlertGroups{
		Groups: []routing.Group{{Receiver: "chat", Alerts: []routing.Status{own}}},
	})
	same(guarded.Receivers(ctx))([]routing.Receiver{{Name: "chat"}})
	same(guarded.RoutingStatus(ctx))(inbound.RoutingStatus{Config: routing.Config{Version: "1"}})
	same(guarded.AlertGroups(unrestricted(t)))(all)
	same(guarded.Receivers(unrestricted(t)))(config.Receivers)
	customer := inbound.WithPermission(t.Context(), inbound.Permission{Reads: teamA(t).WithoutAlerts()})
	_, errOfGroups := guarded.AlertGroups(customer)
	_, errOfReceivers := guarded.Receivers(customer)
	if !errors.Is(errOfGroups, metric.ErrAlertsHidden) || !errors.Is(errOfReceivers, metric.ErrAlertsHidden) {
		t.Errorf("without alerts: %v and %v, want %v", errOfGroups, errOfReceivers, metric.ErrAlertsHidden)
	}
	for _, caller := range restricted(t) {
		if err := guarded.PostAlerts(caller, nil); fault.KindOf(err) != fault.Forbidden {
			t.Errorf("a restricted caller posts alerts: %v", err)
		}
	}
}
