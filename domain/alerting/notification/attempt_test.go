package notification_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// TestStoredAttemptKeepsItsKeys has every key that release 7f282547 stores in the history of notifications.
func TestStoredAttemptKeepsItsKeys(t *testing.T) {
	const stored = `{"time":"2027-01-09T10:00:00Z","node":"w1","receiver":"team","integration":"webhook",` +
		`"result":"failed","cause":"status 503","alerts":[{"labels":{"alertname":"Hot"},"resolved":true}],"unlisted":2}`
	attempt := notification.Attempt{
		Time: time.Date(2027, time.January, 9, 10, 0, 0, 0, time.UTC), Node: "w1", Receiver: "team",
		Integration: "webhook", Result: notification.ResultFailed, Cause: "status 503", Unlisted: 2,
		Alerts: []notification.SentAlert{{Labels: map[string]string{"alertname": "Hot"}, Resolved: true}},
	}
	if encoded, err := json.Marshal(attempt); err != nil || string(encoded) != stored {
		t.Errorf("Marshal=%s, %v, want %s", encoded, err, stored)
	}
}
