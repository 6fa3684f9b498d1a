package upload

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// renamedTwin is a stored event that the input has with another value of a named column, but with the same ID, second
// and value. It may be another shop's order, or the shop may have been renamed, or corrected for this order.
type renamedTwin struct {
	stored row
	input  eventSlot
	origin origin
	// differsInSeveral says that another named column differs too.
	differsInSeveral bool
}

// renamedSlotsMax bounds the slots of one ID. A more common ID is no evidence.
const renamedSlotsMax = 2 * neighborsMax

// renamedTwins returns those among the slots of one ID.
func renamedTwins(slots []eventSlot, id inbound.ImportIdentity) (found []renamedTwin) {
	if len(id.Sources.Named) == 0 || len(slots) > renamedSlotsMax {
		return nil
	}
	fixed := slices.Concat(id.Sources.Constant, id.Sources.Declared)
	for _, s := range slots {
		if s.inInput {
			continue
		}
		for _, input := range slots {
			isTwin := input.inInput && input.Value == s.Value && isNear(input.row, s.row)
			if !isTwin || isToldApart(input.row, s.row, fixed) {
				continue
			}
			differs := func(key string) bool { return isToldApart(input.row, s.row, []string{key}) }
			i := slices.IndexFunc(id.Sources.Named, differs)
			if i < 0 {
				continue
			}
			if from := originOf(s.row, id.Sources.Named[i], fixed); !hasInputFrom(slots, from, fixed) {
				found = append(found, renamedTwin{
					stored: s.row, input: input, origin: from,
					differsInSeveral: slices.ContainsFunc(id.Sources.Named[i+1:], differs),
				})
				break
			}
		}
	}
	return found
}

// hasInputFrom reports whether the input has the ID of these slots with the tag value of an origin.
func hasInputFrom(slots []eventSlot, from origin, fixed []string) bool {
	return slices.ContainsFunc(slots, func(s eventSlot) bool {
		return s.inInput && originOf(s.row, from.tag.Key, fixed) == from
	})
}

// formerValue has the stored events with one value of a named column.
type formerValue struct {
	twins            inbound.Matches
	hasNewRow        bool
	differsInSeveral bool // for one of the twins
	events           int  // in the time range of the input
	repeated         int  // those that the input has with this value
}

// inInput returns how many of the events the input has, with this value or another. Repeated events count only if no
// other named column differs, since a second shop's export also repeats events of a product that both shops sell.
func (v *formerValue) inInput() int {
	if v.differsInSeveral {
		return v.twins.Count
	}
	return v.twins.Count + v.repeated
}

// checkRenames stops if the input has most events of a tag value, and some of them with another value. With Moves it
// notes those values in all.renamed instead, if the input has all their events.
func (u *upload) checkRenames(ctx context.Context, all *events, values map[origin]*formerValue) error {
	id := u.identity
	if len(values) == 0 || (id.Adds && !id.Moves) {
		return nil
	}
	if err := u.countFormerEvents(ctx, all, values); err != nil {
		return err
	}
	var renamed inbound.Matches
	doubling := inbound.KnownID
	for from, v := range values {
		if 2*v.inInput() <= v.events || (!v.hasNewRow && !id.Moves) {
			continue
		}
		all.renamed[from] = true
		join(&renamed, v.twins)
		if v.inInput() < v.events {
			doubling = inbound.OtherSource
		}
	}
	switch {
	case renamed.Count == 0:
		return nil
	case !id.Moves || doubling == inbound.OtherSource:
		return &inbound.DoublingError{Doubling: doubling, Matches: renamed}
	}
	join(&u.reply.Moved, renamed)
	return u.target.CheckRemoval(ctx, renamed.Other)
}

// countFormerEvents counts the stored events of each value, and those that the input repeats.
func (u *upload) countFormerEvents(ctx context.Context, all *events, values map[origin]*formerValue) error {
	sources := u.identity.Sources
	fixed := slices.Concat(sources.Constant, sources.Declared)
	for name, times := range all.metrics {
		times = metric.Between(times.First()-second, times.Last()+second).Intersect(metric.AllTime)
		if err := eachStored(ctx, u.target, name, times, func(stored row) {
			for _, key := range sources.Named {
				if v := values[originOf(stored, key, fixed)]; v != nil && !stored.ID.IsZero() {
					v.events++
				}
			}
		}); err != nil {
			return err
		}
	}
	return all.eachID(func(rows []row) error {
		slots := slotsOf(rows)
		if len(slots) > renamedSlotsMax {
			return ctx.Err()
		}
		for _, s := range slots {
			if s.isNew() {
				continue
			}
			for _, key := range sources.Named {
				from := originOf(s.row, key, fixed)
				if v := values[from]; v != nil && hasInputFrom(slots, from, fixed) {
					v.repeated++
				}
			}
		}
		return ctx.Err()
	})
}
