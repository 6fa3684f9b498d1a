package trial_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/notify/trial"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestRecordsHaveTheirOwnKinds(t *testing.T) {
	next := outboundmock.NewMockNotificationStore(gomock.NewController(t))
	next.EXPECT().Load(gomock.Any(), "trial/log", "key")
	next.EXPECT().Save(gomock.Any(), "trial/log", gomock.Any())
	next.EXPECT().ReportDamaged("trial/log", gomock.Any())
	s := trial.Store{Next: next}
	s.ReportDamaged("log", outbound.NotificationRecord{})
	_, err := s.Load(t.Context(), "log", "key")
	if err := errors.Join(err, s.Save(t.Context(), "log", nil)); err != nil {
		t.Fatal(err)
	}
}

func TestStoredLedgerIsUntouched(t *testing.T) {
	ctx, ctrl := t.Context(), gomock.NewController(t)
	stored, clock := outboundmock.NewMockNotificationLedger(ctrl), outboundmock.NewMockClock(ctrl)
	clock.EXPECT().Now().Return(time.UnixMicro(7)).AnyTimes()
	stored.EXPECT().DeleteBefore(ctx, metric.AlertStateName, metric.Timestamp(9))
	l := trial.NewLedger(stored, clock)
	key := outbound.LedgerKey{Group: rule.Key{File: "f", Name: "g"}, Alert: "a"}
	entries := []outbound.LedgerEntry{
		{LedgerKey: key, Progress: notification.Progress{Fired: time.Unix(1, 0), Phase: notification.Delivered}},
	}
	if err := errors.Join(l.Write(ctx, entries), l.Probe(ctx, entries[0]),
		l.DeleteBefore(ctx, metric.NotificationLedgerName, 9), l.DeleteBefore(ctx, metric.AlertStateName, 9),
	); err != nil {
		t.Fatal(err)
	}
	f := func(key outbound.LedgerKey, want int) {
		t.Helper()
		if got, err := l.Read(ctx, key); err != nil || len(got) != want {
			t.Errorf("Read(%v)=%v, %v, want %d entries", key, got, err, want)
		}
	}
	f(key, 1)
	f(outbound.LedgerKey{}, 1)
	f(outbound.LedgerKey{Group: key.Group}, 1)
	f(outbound.LedgerKey{Group: key.Group, Alert: "b"}, 0)
	entries[0].Phase = notification.Done
	if err := l.Write(ctx, entries); err != nil || entries[0].Version != 8 {
		t.Errorf("Version=%d, %v, want 8", entries[0].Version, err)
	}
	f(key, 0)
}

type reports []ownership.Report

func (r reports) View() *ownership.View { return ownership.NewView(ownership.Reports{Live: r}) }

func TestOneNodeInTrialModeStopsTheHeartbeat(t *testing.T) {
	nodes := reports{{Node: states.ID(t, "a")}, {Node: states.ID(t, "b")}}
	check := trial.DeliveryCheck{Owners: nodes}
	if err := check.CheckDelivery(t.Context()); err != nil {
		t.Error(err)
	}
	nodes[1].Settings = map[string]string{health.OptionTrial: "true"}
	if err := check.CheckDelivery(t.Context()); err == nil || !strings.Contains(err.Error(), "trial mode on b:") {
		t.Errorf("CheckDelivery=%v, want it to name b", err)
	}
}
