package upload

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// origin is what a moved event leaves: the value of a tag, such as status=open or shop=a, or else a time of its series.
type origin struct {
	name  metric.Metric
	scope string     // the values of the named tags; without a tag, the key of the series
	tag   metric.Tag // its value is empty if the event lacks it
}

func originOf(event row, key string, named []string) origin {
	value, _ := event.Series.Tags().Get(key)
	return origin{name: event.Series.Name(), scope: scopeOf(event, named), tag: metric.Tag{Key: key, Value: value}}
}

// omitsEvents reports whether an origin has stored events in the time range of the input that the input neither has nor
// moves. A later export has all orders that were open, but another shop's export lacks those of the first.
func (u *upload) omitsEvents(ctx context.Context, all *events, c *idCheck) (omits bool, err error) {
	named := u.identity.NamedTags
	omit := func(event row) {
		isOrigin := func(key string) bool { return c.origins[originOf(event, key, named)] }
		omits = omits || (all.metrics[event.Series.Name()].Contains(int64(event.At)) &&
			(c.origins[origin{scope: event.Series.Key()}] || slices.ContainsFunc(c.movable.Tags, isOrigin)))
	}
	for name, times := range all.metrics {
		if err := eachStored(ctx, u.target, name, times, func(stored row) {
			if !stored.ID.IsZero() && !all.ids.mayHave(stored.ID) { // The others are in the spool.
				omit(stored)
			}
		}); err != nil {
			return false, err
		}
	}
	err = all.eachID(func(rows []row) error {
		slots, isMoved := slotsOf(rows), map[slot]bool{}
		for _, m := range formerSlots(slots, named) {
			isMoved[slotOf(m.stored)] = m.isMovable()
		}
		for _, s := range slots {
			if !s.inInput && !isMoved[slotOf(s.row)] {
				omit(s.row)
			}
		}
		return ctx.Err()
	})
	return omits, err
}
