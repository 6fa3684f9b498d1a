package model

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

const (
	day         = 24 * time.Hour
	historyDays = 9
	runMax      = 2 * time.Hour
)

// now is what the nodes' clocks show.
func (w *world) now() time.Time { return time.Now().Add(w.offset).UTC() }

func (w *world) daysAgo(days int) time.Time { return w.now().Truncate(day).AddDate(0, 0, -days) }

// timeIn draws a time of a day, often a popular one. It avoids the hours of the day in which the run takes place: the
// cut-offs of retention move through these, and the model does not know exactly when.
func (w *world) timeIn(date time.Time, unit time.Duration) time.Time {
	const noon = day / 2
	offset := pick(w, 0, noon, noon, noon+unit, day-unit, w.durationUpTo(day), w.durationUpTo(day)).Truncate(unit)
	if sinceStart := (offset - w.began.Sub(w.began.Truncate(day)) + day + runMax) % day; sinceStart < 3*runMax {
		offset = (offset + noon) % day
	}
	return date.Add(offset)
}

func (w *world) durationUpTo(most time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(most)))
}

func (w *world) isExpired(kind oracle.Kind, at time.Time) bool {
	return w.retention[kind] > 0 && at.Before(w.now().Add(-w.retention[kind]))
}

// isOpen reports whether a sample must be accepted.
func (w *world) isOpen(kind oracle.Kind, at time.Time) bool {
	return !w.isExpired(kind, at) && !at.Before(w.closedBefore())
}

func (w *world) expire() {
	for kind, samples := range w.samples {
		w.samples[kind] = slices.DeleteFunc(samples, func(s oracle.Sample) bool { return w.isExpired(kind, s.At) })
	}
}

// setRetention draws a default, and a rule for one metric.
func (w *world) setRetention() error {
	return w.retain(pick(w, 0, 0, 6, 8), pick(w, protocols...).kind, pick(w, 0, 2, 4, 7))
}

// undoRetention shortens the retention and lifts it again. Each change must hold on all nodes and shards at once.
func (w *world) undoRetention() error {
	var old []oracle.Sample
	for i := range 16 {
		old = append(old, oracle.Sample{Host: fmt.Sprint("h", i), At: w.timeIn(w.daysAgo(5), time.Second), Value: 1})
	}
	if old[0].At.Before(w.closedBefore()) {
		return errSkip
	}
	for _, days := range []int{3, 0} {
		if err := w.retain(days, oracle.Gauge, 0); err != nil {
			return err
		}
		for range w.Nodes {
			err := w.change(local, events.request(w, old))
			switch {
			case days == 0 && err == nil:
				w.samples.Add(oracle.Events, old)
			case days == 0 || !hasStatus(err, http.StatusUnprocessableEntity):
				return errors.Join(fmt.Errorf("a write does not follow the retention of %d days", days), err)
			}
		}
	}
	return w.audit(oracle.Events)
}

// retain sets the days for all metrics, and for one. 0 is forever.
func (w *world) retain(all int, kind oracle.Kind, one int) error {
	policy := fmt.Sprintf(`{"default":"%dd","rules":[{"metric":%q,"keep":"%dd"},{"metric":%q,"keep":"0"}]}`,
		all, kind, one, untimed)
	policy = strings.ReplaceAll(policy, `"0d"`, `"0"`)
	w.notef("%s", policy)
	w.retention = map[oracle.Kind]time.Duration{}
	for _, p := range protocols {
		w.retention[p.kind] = time.Duration(all) * day
	}
	w.retention[kind] = time.Duration(one) * day
	w.expire()
	return w.change(local, call(http.MethodPut, "/cluster/retention", policy))
}

// passDays sets all clocks forward, and confirms the time. Rules would have days of evaluations to catch up on.
func (w *world) passDays() error {
	if !nodetest.HasSettableClock() || w.runsRelease() || w.has("rules") {
		return errSkip
	}
	if err := w.heal(); err != nil {
		return err
	}
	w.offset += time.Duration(1+w.rand.IntN(2)) * day
	if w.oneIn(8) {
		w.offset += 15 * day // the archive deletes replaced objects
	}
	w.notef("to %s", w.now().Format(time.DateOnly))
	w.writeFile("clock", w.offset.String())
	w.expire()
	const path = "/cluster/retention/confirm"
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		var shown struct {
			ClusterTime time.Time `json:"cluster_time"`
		}
		for _, n := range w.Nodes {
			if err := n.Client.Get(ctx, path, &shown); err != nil {
				return err
			}
			if w.now().Sub(shown.ClusterTime).Abs() > time.Hour {
				return fmt.Errorf("%s %w shows %v", n.Name, errNotYet, shown.ClusterTime)
			}
		}
		return call(http.MethodPost, path, `{"cluster_time":"`+stamp(shown.ClusterTime)+`"}`)(ctx, c)
	})
}

func stamp(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }
