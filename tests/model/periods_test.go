package model

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// readPeriod compares the count or the maximum of a day, week or month so far, in PromQL's aggregate(). As the last
// step of a subquery, the value is added up from windows.
func (w *world) readPeriod() error {
	q := w.query(numericKinds)
	q.Host, q.Function = "", pick(w, "count", "max")
	if w.runsRelease() {
		return errSkip
	}
	q.Until = q.Until.Truncate(time.Hour).Add(time.Millisecond) // The evaluation is at a step of the subquery.
	last := q.Until.Add(-time.Millisecond).In(q.Zone)
	period := pick(w, "1d", "1w", "1mo")
	daysBack := map[string]int{"1w": (int(last.Weekday()) + 6) % 7, "1mo": last.Day() - 1}[period]
	q.From = time.Date(last.Year(), last.Month(), last.Day()-daysBack, 0, 0, 0, 0, q.Zone)
	want := map[string]float64{}
	for _, s := range selected(w.samples, q) {
		if known, has := want[s.Host]; q.Function == "count" {
			want[s.Host]++
		} else if !has || s.Value > known {
			want[s.Host] = s.Value
		}
	}
	expression := fmt.Sprintf(`aggregate(%s[32d], %q, "group_by=host", "period=%s", "timezone=%s")`,
		q.Kind, q.Function, period, q.Zone)
	if steps := last.Sub(q.From) / time.Hour; steps > 0 && w.oneIn(2) {
		expression = fmt.Sprintf("last_over_time(%s[%dh:1h])", expression, steps)
	}
	w.notef("as %s at %v", expression, last)
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		got, err := askPromQL(ctx, c, expression, q)
		if err == nil && !maps.Equal(got.byHost, want) {
			return fmt.Errorf("%s is %v, want %v", expression, got.byHost, want)
		}
		return err
	})
}
