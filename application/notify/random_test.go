package notify_test

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRandomHistories draws state changes, failovers and responses. Each firing must arrive once and in order, and the
// last notification of each alert must show its final state.
func TestRandomHistories(t *testing.T) {
	responses := []error{nil, nil, errDown, errRejected, tooMany(0), tooMany(20 * time.Second)}
	seeds := 20
	if testing.Short() {
		seeds = 3
	}
	for _, seed := range testseed.Range(t, seeds) {
		inWorld(t, func(w *world) {
			random, fired := rand.New(rand.NewPCG(seed, 0)), map[string][]time.Time{}
			w.handover = 3 * time.Second
			for range 100 {
				name := strconv.Itoa(random.IntN(4))
				if a, known := w.alerts[name]; known && a.ResolvedAt.IsZero() {
					w.resolve(name)
				} else {
					w.fire(name)
					fired[name] = append(fired[name], time.Now())
				}
				response, latency := responses[random.IntN(len(responses))],
					time.Duration(random.IntN(4000))*time.Millisecond
				w.webhook.respondBy(func(notification.Notification) error { time.Sleep(latency); return response })
				w.evaluate(1)
				if random.IntN(8) == 0 {
					w.failOver()
				}
			}
			w.webhook.respondWith(nil)
			w.evaluate(120)
			last := map[string]notification.Notification{}
			for _, n := range w.webhook.take() {
				name := n.Labels["alertname"]
				switch {
				case n.Fires() && len(fired[name]) > 0 && n.Fired.Equal(fired[name][0].Truncate(time.Millisecond)):
					fired[name] = fired[name][1:]
				case n.Fires() || !last[name].Fires() || !n.Fired.Equal(last[name].Fired):
					w.t.Fatalf("seed %d: unexpected %+v after %+v", seed, n, last[name])
				}
				last[name] = n
			}
			for name, a := range w.alerts {
				if len(fired[name]) > 0 || last[name].Fires() != a.ResolvedAt.IsZero() {
					w.t.Errorf("seed %d: alert %s lacks the firings %v, or its end", seed, name, fired[name])
				}
			}
		})
	}
}
