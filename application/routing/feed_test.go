package routing_test

import (
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	routingservice "github.com/raftmetrics/raftmetrics/application/routing"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

// siteDecorator adds an external label, and drops the alert Noise.
type siteDecorator struct{}

func (siteDecorator) GeneratorURL(expression string) string { return "/graph?" + expression }
func (siteDecorator) Labels(labels map[string]string) (map[string]string, bool) {
	return map[string]string{"alertname": labels["alertname"], "site": "x"}, labels["alertname"] != "Noise"
}

func TestFeed(t *testing.T) {
	group := rule.Group{
		File: "f", Name: "g", Interval: time.Minute, Rules: []rule.Rule{{Alert: "Down", Expression: "up == 0"}},
	}
	w, now := newWorld(t), time.Now()
	w.mu.groups = []uint64{ownership.ID(group.Key().String())}
	shards, err := shard.NewMap(8, 8)
	if err != nil {
		t.Fatal(err)
	}
	alerts := []rule.Alert{
		{Labels: map[string]string{"alertname": "Down"}, Annotations: map[string]string{
			"summary": "Z\xc3",
		}, FiredAt: now},
		{Labels: map[string]string{"alertname": "Noise"}, FiredAt: now},
		{Labels: map[string]string{"alertname": "Pending"}},
	}
	next := outboundmock.NewMockNotifier(gomock.NewController(t))
	next.EXPECT().Notify(group, now, alerts)
	feed := routingservice.NewFeed(routingservice.FeedConfig{
		Next: next, Owners: owners{w: w, name: "a"}, Shards: shards, Decorator: siteDecorator{}, Clock: clock{now},
	})
	feed.Notify(group, now, alerts)
	snapshots := feed.Snapshots(nil)
	if len(snapshots) != 1 || len(snapshots[0].Alerts) != 1 {
		t.Fatalf("got %+v, want one snapshot with the alert Down", snapshots)
	}
	a := snapshots[0].Alerts[0]
	if a.Labels["site"] != "x" || len(a.RuleLabels) != 1 || a.Annotations["summary"] != "Z\uFFFD" ||
		a.GeneratorURL != "/graph?up == 0" {
		t.Errorf("got %+v, want the external label, valid UTF-8 and the rule's expression", a)
	}
	if again := feed.Snapshots([]uint64{snapshots[0].Digest}); len(again) != 1 || again[0].Alerts != nil {
		t.Errorf("got %+v for a known digest, want no alerts", again)
	}
	w.mu.owner = "b"
	feed.Snapshots(nil)
	w.mu.owner = "a"
	if stale := feed.Snapshots(nil); len(stale) != 0 {
		t.Errorf("got %+v after another node has had the group, want nothing", stale)
	}
}
