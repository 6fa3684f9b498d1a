package router

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/notify"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// slowLogRig is a term that takes eight seconds for each read or check of the log.
type slowLogRig struct{ lateRig }

func (r *slowLogRig) LastSent(ctx context.Context, key string) (routing.LogEntry, error) {
	select {
	case <-ctx.Done():
		return routing.LogEntry{}, ctx.Err()
	case <-time.After(8 * time.Second):
		return r.lateRig.LastSent(ctx, key)
	}
}

func (r *slowLogRig) Confirm(ctx context.Context, key string) (routing.LogEntry, error) {
	return r.LastSent(ctx, key)
}

// TestSlowLogLosesNoPage has a log that takes longer than the group's interval, which is the receiver's timeout.
func TestSlowLogLosesNoPage(t *testing.T) {
	file, err := config.Load(`
route: {receiver: pager, group_wait: 0s, group_interval: 10s}
receivers: [{name: pager}]`)
	if err != nil {
		t.Fatal(err)
	}
	f := func(lateFor time.Duration, want string) {
		synctest.Test(t, func(t *testing.T) {
			r := &slowLogRig{lateRig{began: time.Now(), lateFor: lateFor, pages: make(chan string, 100)}}
			c := newLoadedConfig(file)
			c.integrations["pager"] = []notify.Integration{notify.NewIntegration(r, r, "webhook", 0, "pager")}
			router := &Router{Source: &Source{}, Silencer: r, Clock: r, Logger: slog.New(slog.DiscardHandler)}
			router.Metrics = NewMetrics()
			router.Source.current.Store(c)
			d := router.Start(r, []routing.Alert{
				{Source: 2, Labels: map[string]string{"alertname": "Down"}, StartsAt: time.Unix(1, 0)},
			})
			time.Sleep(3 * time.Minute)
			d.Stop()
			if len(r.pages) != 1 {
				t.Fatalf("got %d pages, want one", len(r.pages))
			}
			if got := <-r.pages; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
	f(0, "Down firing 17s")
	f(time.Hour, "Down firing 46s")
}
