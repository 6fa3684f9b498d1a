package health

import (
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// backlogAgeMax is how long a notification may wait for the webhook before that is a problem.
	backlogAgeMax = 30 * time.Second
	// lossShownFor is how long a notification that was given up remains a problem.
	lossShownFor = 24 * time.Hour
)

// WebhookBacklog reports notifications that have waited too long, on this node or on others.
func WebhookBacklog(s notification.QueueStatus) string {
	const advice = "if no other problem explains it, the webhook is too slow: " +
		"group alerts with an Alertmanager, or silence them"
	switch {
	case s.OldestAge > backlogAgeMax:
		return fmt.Sprintf("%d notifications wait for the webhook, the oldest for %v; %s",
			s.Backlog, s.OldestAge.Round(time.Second), advice)
	case s.Overdue > 0:
		return fmt.Sprintf("%d notifications in the cluster have waited for the webhook for minutes; %s",
			s.Overdue, advice)
	default:
		return ""
	}
}

// NotificationsDropped reports notifications that this node has recently given up.
func NotificationsDropped(s notification.QueueStatus) string {
	expired, overflowed := s.Counts[notification.Expired], s.Counts[notification.Overflowed]
	if expired+overflowed == 0 || s.SinceLoss > lossShownFor {
		return ""
	}
	return fmt.Sprintf("the webhook has missed notifications: since this node started, "+
		"it has given up %d after a day, "+
		"and %d of alerts with more than %d firings waiting; raftmetrics alerts shows what is firing now",
		expired, overflowed, notification.FiringsMax)
}

// NotificationsDamaged reports the kinds of stored notification records that could not be decoded.
func NotificationsDamaged(kinds []string) string {
	if len(kinds) == 0 {
		return ""
	}
	return "damaged notification records of " + first(kinds) + " were skipped, so a notification may be repeated or " +
		"missing; raftmetrics alerts shows what is firing now, and raftmetrics verify compares the replicas"
}

// TemplateFails reports a webhook template that failed on a sample alert.
func TemplateFails(err error) string {
	if err == nil {
		return ""
	}
	return "ALERT_WEBHOOK_TEMPLATE was tried on a sample alert: " + fault.From(err).Message()
}
