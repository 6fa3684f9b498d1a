package authz_test

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

func TestProblemMessagesAreHiddenFromRestrictedCallers(t *testing.T) {
	const secret = "payroll_total"
	next := inboundmock.NewMockHealthReporter(gomock.NewController(t))
	next.EXPECT().Health(anything).AnyTimes().
		Return(inbound.Health{Message: secret, Problems: []inbound.Problem{
			{Code: "disk_full", Message: secret, Rejects: true},
		}})
	h := authz.NewHealth(next)
	for _, ctx := range restricted(t) {
		if got := h.Health(ctx); strings.Contains(fmt.Sprint(got), secret) || got.Problems[0].Code != "disk_full" {
			t.Errorf("Health = %+v, want the code without the message", got)
		}
	}
	if got := h.Health(unrestricted(t)); got.Message != secret || got.Problems[0].Message != secret {
		t.Errorf("Health = %+v for an unrestricted caller, want the messages", got)
	}
}

func TestReadersOfSomeSeriesGetOnlyTheirProblems(t *testing.T) {
	customer, team := inbound.Permission{Reads: teamA(t).WithoutAlerts()}, inbound.Permission{Reads: teamA(t)}
	f := func(p inbound.Permission, impeded []uint32, problem inbound.Problem, want string) {
		t.Helper()
		next := inboundmock.NewMockHealthReporter(gomock.NewController(t))
		next.EXPECT().Health(anything).Return(inbound.Health{
			Status: inbound.Degraded, Ready: true, UnderReplicated: 2, Impeded: impeded,
			Problems: []inbound.Problem{{Code: "under_replicated"}, problem},
		})
		health := authz.NewHealth(next).Health(inbound.WithPermission(t.Context(), p))
		words := []string{fmt.Sprint(health.Status, " ", health.UnderReplicated)}
		for _, kept := range health.Problems {
			words = append(words, kept.Code)
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%+v for %v: %s, want %s", problem, p.Reads, got, want)
		}
	}
	f(customer, nil, inbound.Problem{Code: "backup_failed"}, "healthy 0")
	f(customer, []uint32{1}, inbound.Problem{Code: "nodes_silent"}, "degraded 0")
	f(customer, nil, inbound.Problem{Code: "shards_unavailable", Rejects: true}, "degraded 0 shards_unavailable")
	f(customer, nil, inbound.Problem{Code: "notifications_fail"}, "healthy 0")
	f(team, nil, inbound.Problem{Code: "notifications_fail"}, "degraded 0 notifications_fail")
	f(team, nil, inbound.Problem{Code: "trial_mode", Informational: true}, "healthy 0 trial_mode")
	f(team, nil, inbound.Problem{Code: "backup_failed"}, "healthy 0")
	f(inbound.Permission{Writes: teamA(t)}, nil, inbound.Problem{Code: "series_limit"},
		"degraded 2 under_replicated series_limit")
}

func TestHealthNeedsNoPermission(t *testing.T) {
	next := inboundmock.NewMockHealthReporter(gomock.NewController(t))
	next.EXPECT().Health(anything).Return(inbound.Health{Ready: true, Problems: []inbound.Problem{{Message: "secret"}}})
	got := authz.NewHealth(next).Health(t.Context())
	if !got.Ready || len(got.Problems) != 1 || got.Problems[0].Message == "secret" {
		t.Errorf("Health=%+v, want it ready, with a problem whose message is hidden", got)
	}
}
