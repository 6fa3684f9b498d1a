package owners

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// TryNotifying is the method of inbound.Notifications. The test alert takes the path of a real one: it is sent by the
// node that would own its group, and by the next one if no receiver accepts it from there. Alerting rules whose alerts
// cannot go out at all add a failure to the result.
func (t *Tracker) TryNotifying(ctx context.Context) (results []notification.Response, err error) {
	for i, id := range t.Senders() {
		got, failure := t.c.Peers.At(id).TestAlert(ctx)
		if i == 0 || failure == nil && (err != nil || anyAccepted(got)) {
			results, err = got, failure
		}
		if anyAccepted(results) || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	gaps := slices.DeleteFunc(t.View().Gaps(), func(g ownership.Gap) bool {
		return g.Tasks[ownership.AlertingGroup] == 0
	})
	if len(gaps) > 0 {
		unassigned := fault.New(fault.Unavailable, "monitoring_unassigned", health.Unassigned(gaps))
		results = append(results, notification.Response{Receiver: "the cluster", Err: unassigned})
	}
	return results, nil
}

func anyAccepted(results []notification.Response) bool {
	return slices.ContainsFunc(results, func(a notification.Response) bool { return a.Err == nil })
}
