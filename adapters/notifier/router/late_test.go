package router

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/notify"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

const lateConfig = `
route: {receiver: pager, group_by: [alertname], group_wait: 0s, group_interval: 1m}
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=Slow]}]
receivers: [{name: pager}]`

// lateRig is a term whose rounds take a second, and whose source 2 is late.
type lateRig struct {
	stuckRig
	began   time.Time
	lateFor time.Duration
	log     sync.Map
	pages   chan string
}

func (r *lateRig) Sync(ctx context.Context) ([]routing.Source, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Second):
	}
	if time.Since(r.began) < r.lateFor {
		return []routing.Source{2}, nil
	}
	return nil, nil
}

func (r *lateRig) Record(_ context.Context, key string, entry routing.LogEntry) {
	r.log.Store(key, entry)
}

func (r *lateRig) LastSent(_ context.Context, key string) (routing.LogEntry, error) {
	stored, _ := r.log.Load(key)
	entry, _ := stored.(routing.LogEntry)
	return entry, nil
}

func (r *lateRig) Notify(_ context.Context, alerts ...*alert.Alert) (success notify.NotifyVerdict) {
	r.pages <- fmt.Sprintf("%s %s %v", alerts[0].Name(), alerts[0].Status(), time.Since(r.began))
	return success
}

func TestLateSourceLosesNoPage(t *testing.T) {
	file, err := config.Load(lateConfig)
	if err != nil {
		t.Fatal(err)
	}
	f := func(lateFor time.Duration, initial, later []routing.Alert, want ...string) {
		synctest.Test(t, func(t *testing.T) {
			r := &lateRig{began: time.Now(), lateFor: lateFor, pages: make(chan string, 10)}
			c := newLoadedConfig(file)
			c.integrations["pager"] = []notify.Integration{notify.NewIntegration(r, r, "webhook", 0, "pager")}
			router := &Router{Source: &Source{}, Silencer: r, Clock: r, Logger: slog.New(slog.DiscardHandler)}
			router.Metrics = NewMetrics()
			router.Source.current.Store(c)
			d := router.Start(r, initial)
			time.Sleep(5 * time.Second)
			d.Put(later)
			time.Sleep(90 * time.Second)
			d.Stop()
			var got []string
			for len(r.pages) > 0 {
				got = append(got, <-r.pages)
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
	fire := func(source routing.Source, names ...string) (alerts []routing.Alert) {
		for _, name := range names {
			labels := map[string]string{"alertname": name}
			alerts = append(alerts, routing.Alert{Source: source, Labels: labels, StartsAt: time.Unix(1, 0)})
		}
		return alerts
	}
	end := func(source routing.Source, names ...string) []routing.Alert {
		alerts := fire(source, names...)
		for i := range alerts {
			alerts[i].ResolvedAt = time.Unix(2, 0)
		}
		return alerts
	}
	const late = 20 * time.Second
	f(late, fire(1, "Event"), end(1, "Event"), "Event firing 10s", "Event resolved 1m1s")
	f(late, fire(1, "Slow"), end(1, "Slow"), "Slow firing 20s", "Slow resolved 1m1s")
	f(late, fire(1, "Slow"), fire(2, "Down"), "Down firing 20s")
	f(late, fire(1, "Slow", "Down"), end(1, "Slow", "Down"), "Down firing 10s", "Down resolved 1m1s")
	f(late, fire(2, "Unconfirmed"), end(2, "Unconfirmed"))
	f(7*time.Second, fire(1, "Event"), nil, "Event firing 7s")
	f(time.Hour, fire(1, "Slow"), nil, "Slow firing 30s")

	// An alert of the late source itself, by its age and that of its evaluation.
	evaluated := func(name string, age, evaluationAge time.Duration) []routing.Alert {
		bubbleStart := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
		alerts := fire(2, name)
		alerts[0].StartsAt = bubbleStart.Add(-age)
		alerts[0].ValidUntil = bubbleStart.Add(4*time.Minute - evaluationAge)
		return alerts
	}
	f(time.Hour, evaluated("Event", 2*time.Minute, time.Minute), nil, "Event firing 10s")
	f(time.Hour, evaluated("Event", 0, 0), nil, "Event firing 30s")
	f(time.Hour, evaluated("Event", time.Hour, time.Hour), nil, "Event firing 30s")
	f(time.Hour, evaluated("Slow", 2*time.Minute, time.Minute), nil, "Slow firing 30s")
}
