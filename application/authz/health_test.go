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
		Return(inbound.Health{Message: secret, Problems: []inbound.Problem{{Code: "series_limit", Message: secret}}})
	h := authz.NewHealth(next)
	for _, ctx := range restricted(t) {
		if got := h.Health(ctx); strings.Contains(fmt.Sprint(got), secret) || got.Problems[0].Code != "series_limit" {
			t.Errorf("Health = %+v, want the code without the message", got)
		}
	}
	if got := h.Health(unrestricted(t)); got.Message != secret || got.Problems[0].Message != secret {
		t.Errorf("Health = %+v for an unrestricted caller, want the messages", got)
	}
}

func TestHealthNeedsNoPermission(t *testing.T) {
	next := inboundmock.NewMockHealthReporter(gomock.NewController(t))
	next.EXPECT().Health(anything).Return(inbound.Health{Ready: true, Problems: []inbound.Problem{{Message: "secret"}}})
	got := authz.NewHealth(next).Health(t.Context())
	if !got.Ready || len(got.Problems) != 1 || got.Problems[0].Message == "secret" {
		t.Errorf("Health=%+v, want it ready, with a problem whose message is hidden", got)
	}
}
