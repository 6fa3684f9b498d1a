package alertmanagers

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

const (
	// queueMax bounds the notifications that wait for one Alertmanager, and batchMax those of one request, as in
	// Prometheus.
	queueMax = 10_000
	batchMax = 256
)

// queue holds the notifications for one Alertmanager, oldest first, with one entry for each state change.
type queue struct {
	filled chan struct{}
	mu     struct {
		sync.Mutex
		order         []string // keys
		notifications map[string]notification.Notification
	}
}

func newQueue() *queue {
	q := &queue{filled: make(chan struct{}, 1)}
	q.mu.notifications = map[string]notification.Notification{}
	return q
}

// add queues notifications. A resend replaces the queued one. A full queue drops its oldest.
func (q *queue) add(notifications []notification.Notification) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, n := range notifications {
		key := n.Key()
		if _, waits := q.mu.notifications[key]; !waits {
			q.mu.order = append(q.mu.order, key)
		}
		q.mu.notifications[key] = n
	}
	if dropped := len(q.mu.order) - queueMax; dropped > 0 {
		for _, key := range q.mu.order[:dropped] {
			delete(q.mu.notifications, key)
		}
		q.mu.order = append([]string(nil), q.mu.order[dropped:]...)
	}
	select {
	case q.filled <- struct{}{}:
	default:
	}
}

// next returns the oldest notifications that have not expired, and leaves them in the queue.
func (q *queue) next(now time.Time) (batch []notification.Notification) {
	q.mu.Lock()
	defer q.mu.Unlock()
	kept := q.mu.order[:0]
	for _, key := range q.mu.order {
		if n := q.mu.notifications[key]; n.Fires() && n.Until.Before(now) {
			delete(q.mu.notifications, key) // the Alertmanager would treat it as resolved
			continue
		}
		kept = append(kept, key)
	}
	q.mu.order = kept
	for _, key := range kept[:min(len(kept), batchMax)] {
		batch = append(batch, q.mu.notifications[key])
	}
	return batch
}

// done removes notifications that were sent, unless a resend has replaced them.
func (q *queue) done(batch []notification.Notification) {
	q.mu.Lock()
	defer q.mu.Unlock()
	sent := map[string]bool{}
	for _, n := range batch {
		if key := n.Key(); q.mu.notifications[key].Until.Equal(n.Until) {
			sent[key] = true
			delete(q.mu.notifications, key)
		}
	}
	kept := q.mu.order[:0]
	for _, key := range q.mu.order {
		if !sent[key] {
			kept = append(kept, key)
		}
	}
	q.mu.order = kept
}
