package rule_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Prometheus' compliance suite expects no resend 15 minutes after the resolution.
func TestResolvedAlertIsSentFifteenTimes(t *testing.T) {
	r, alerts := rule.Rule{Alert: "A"}, rule.Alerts{"a": {State: rule.Firing}}
	sent := 0
	for i := range 20 {
		var err error
		at := time.Unix(0, 0).Add(time.Duration(i) * rule.ResendInterval)
		if alerts, err = r.Advance(alerts, nil, at, 0); err != nil {
			t.Fatal(err)
		}
		sent += len(alerts)
	}
	if sent != 15 {
		t.Errorf("sent %d times, want 15", sent)
	}
}
