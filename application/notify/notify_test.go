package notify_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
)

// TestAlertmanagersGetResends expects an alert each minute, with an end in the future, and then its resolution.
func TestAlertmanagersGetResends(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fire("a")
		began := time.Now()
		w.evaluate(24) // 2 minutes
		w.resolve("a")
		w.evaluate(1)
		if len(w.managers.got) != 3 {
			w.t.Fatalf("Alertmanagers got %d notifications, want 2 firing and 1 resolved", len(w.managers.got))
		}
		for i, n := range w.managers.got {
			lasts := n.Until.After(began.Add(4*time.Minute - 1))
			if n.Fires() != (i < 2) || !n.Fired.Equal(began) || !lasts || n.Labels["cluster"] != "eu" {
				w.t.Errorf("notification %d is %+v", i, n)
			}
		}
		if source := w.managers.got[0].Source; source != "http://here/graph?g0.expr=x" {
			w.t.Errorf("the source is %q", source)
		}
		w.fire("a")
		w.evaluate(1)
		if len(w.managers.got) != 4 {
			w.t.Error("a new firing waits for the next resend")
		}
	})
}

func TestOneAlertmanagerIsEnough(t *testing.T) {
	for failing, want := range []string{"", "", errDown.Error()} {
		n := notify.New(notify.Config{Alertmanagers: &alertmanagers{count: 2, failing: failing}})
		if got := n.Unsent(); got != want {
			t.Errorf("%d of 2 fail: Unsent=%q, want %q", failing, got, want)
		}
	}
}
