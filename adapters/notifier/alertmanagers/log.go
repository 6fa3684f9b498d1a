package alertmanagers

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// pruneInterval is how often a deliveryLog forgets the notifications that are no longer resent.
const pruneInterval = time.Minute

// deliveryLog logs the requests to one Alertmanager that have more than resends.
type deliveryLog struct {
	validUntil map[string]time.Time // of the delivered notifications, by key
	pruned     time.Time
}

// add takes a batch that the server has accepted.
func (l *deliveryLog) add(ctx context.Context, server Server, batch []notification.Notification) {
	var firing, resolved int
	names := map[string]bool{}
	for i, n := range batch {
		key := n.Key()
		_, resent := l.validUntil[key]
		l.validUntil[key] = n.Until
		if resent || len(server.alerts(batch[i:i+1])) == 0 {
			continue
		}
		names[n.Labels["alertname"]] = true
		if n.Fires() {
			firing++
		} else {
			resolved++
		}
	}
	if now := time.Now(); now.Sub(l.pruned) >= pruneInterval {
		maps.DeleteFunc(l.validUntil, func(_ string, until time.Time) bool { return until.Before(now) })
		l.pruned = now
	}
	if len(names) > 0 && server.Logger != nil {
		message := "notification delivered"
		if server.trial {
			message = "notification withheld"
		}
		server.Logger.InfoContext(ctx, message, "receiver", server.Name(),
			"alerts", strings.Join(slices.Sorted(maps.Keys(names)), ","), "firing", firing, "resolved", resolved)
	}
}
