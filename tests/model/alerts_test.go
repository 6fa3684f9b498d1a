package model

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// recordMax is how long a delivery may stay unrecorded. If its node fails meanwhile, nobody knows what to resolve.
const recordMax = 10 * time.Second

// alert is a series of the metric level, which rises once and falls once. Each rule file alerts on it.
type alert struct {
	id          int // its index in world.alerts
	cleared     bool
	silenced    bool         // since before it was raised
	interrupted map[int]bool // the rule files that were absent at some time since it was raised
}

func (w *world) channels() []string {
	return slices.DeleteFunc([]string{"webhook", "routing"}, func(name string) bool { return !w.has(name) })
}

func (w *world) newAlert() *alert {
	a := &alert{id: len(w.alerts), interrupted: map[int]bool{}}
	for i, f := range w.rules {
		a.interrupted[i] = !f.present
	}
	w.alerts = append(w.alerts, a)
	return a
}

// pickAlert returns nil if no alert fits.
func (w *world) pickAlert(fits func(*alert) bool) *alert {
	for _, i := range w.rand.Perm(len(w.alerts)) {
		if fits(w.alerts[i]) {
			return w.alerts[i]
		}
	}
	return nil
}

func (w *world) setLevel(a *alert, value int) error {
	w.notef("%d=%d", a.id, value)
	line := fmt.Sprintf("level,id=%d value=%d %d", a.id, value, w.now().UnixNano())
	return w.change(local, call(http.MethodPost, "/write", line, "Content-Type", "text/plain"))
}

func (w *world) raise() error { return w.setLevel(w.newAlert(), 1) }

func (w *world) clearAlert() error {
	a := w.pickAlert(func(a *alert) bool { return !a.cleared })
	if a == nil {
		return errSkip
	}
	a.cleared = true
	return w.setLevel(a, 0)
}

// silencesOf returns the IDs of an alert's active silences. A repeated request may have created several.
func silencesOf(ctx context.Context, c *node.Client, a *alert) (ids []string, err error) {
	var silences []struct {
		ID     string
		Status struct{ State string }
	}
	err = c.Get(ctx, "/api/v2/silences", &silences, "filter", fmt.Sprintf(`id="%d"`, a.id))
	for _, s := range silences {
		if s.Status.State != "expired" {
			ids = append(ids, s.ID)
		}
	}
	return ids, err
}

// setSilence extends a silence, or adds one and raises an alert under it.
func (w *world) setSilence() error {
	a := w.pickAlert(func(a *alert) bool { return a.silenced })
	isNew := w.oneIn(2) || a == nil
	if isNew {
		a = w.newAlert()
		a.silenced = true
	}
	err := w.change(local, func(ctx context.Context, c *node.Client) error {
		ids, err := silencesOf(ctx, c, a)
		if err != nil {
			return err
		}
		return call(http.MethodPost, "/api/v2/silences", fmt.Sprintf(
			`{"id":%q,"matchers":[{"name":"id","value":"%d","isRegex":false}],"startsAt":%q,"endsAt":%q,`+
				`"createdBy":"model","comment":"maintenance"}`,
			append(ids, "")[0], a.id, stamp(w.began), stamp(w.now().Add(day))))(ctx, c)
	})
	if err != nil || !isNew {
		return err
	}
	return w.setLevel(a, 1)
}

func (w *world) removeSilence() error {
	a := w.pickAlert(func(a *alert) bool { return a.silenced })
	if a == nil {
		return errSkip
	}
	w.notef("%d", a.id)
	a.silenced = false
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		ids, err := silencesOf(ctx, c, a)
		for _, id := range ids {
			if err == nil {
				err = call(http.MethodDelete, "/api/v2/silence/"+id, "")(ctx, c)
			}
		}
		return err
	})
}

// checkNotifications finds those since its last call that must not have been sent.
func (w *world) checkNotifications() (err error) {
	received := w.inbox.received()
	for _, n := range received[w.notified:] {
		if n.node != "" {
			continue
		}
		switch a := w.alerts[n.id]; {
		case a.silenced:
			err = fmt.Errorf("a silenced alert is notified: %v", n)
		case !n.firing && !a.cleared && !a.interrupted[n.file]:
			err = fmt.Errorf("an alert that is still true is resolved: %v", n)
		}
	}
	w.notified = len(received)
	return err
}

// awaitNotifications waits until the last notification of each alert shows its state.
func (w *world) awaitNotifications() error {
	if w.isDown(theReceiver) {
		return nil
	}
	return w.await(min(w.backoff, 5*time.Minute), func(context.Context, *node.Client) error {
		for _, channel := range w.channels() {
			for _, file := range w.presentRules() {
				for _, a := range w.alerts {
					last := w.inbox.last(subject{channel: channel, file: file, id: a.id})
					if !a.silenced && last.firing == a.cleared && !(a.cleared && w.mayBeUnrecorded(last)) {
						return fmt.Errorf("the last notification of %+v is %w %v", *a, errNotYet, last)
					}
				}
			}
		}
		return nil
	})
}

func (w *world) mayBeUnrecorded(n notification) bool {
	return slices.ContainsFunc(w.disruptions, func(at time.Time) bool { return at.Sub(n.at).Abs() < recordMax })
}

// checkHistory finds deliveries that the history claims and no receiver got. It may lack some, after a crash.
func (w *world) checkHistory() error {
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		var history struct {
			Notifications []struct {
				Receiver, Result string
				Alerts           []inboxAlert
			}
		}
		if err := c.Get(ctx, "/alerts/notifications", &history); err != nil {
			return err
		}
		unclaimed := map[notification]int{}
		for _, n := range w.inbox.received() {
			unclaimed[notification{subject: n.subject, firing: n.firing}]++
		}
		for _, entry := range history.Notifications {
			channel := "routing"
			if entry.Receiver == "ALERT_WEBHOOK_URL" {
				channel = "webhook"
			}
			for _, a := range entry.Alerts {
				n := notification{subject: a.subject(channel), firing: a.Status == "firing"}
				if entry.Result != "delivered" {
					continue
				}
				unclaimed[n]--
				if unclaimed[n] < 0 {
					return fmt.Errorf("the history has more deliveries than the receiver got of %v", n)
				}
			}
		}
		return nil
	})
}
