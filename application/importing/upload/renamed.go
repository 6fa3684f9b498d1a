package upload

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// renamedTwin is a stored event that the input has with another value of a named column, but with the same ID, second
// and value. It may be another shop's order, or the shop may have been renamed.
type renamedTwin struct {
	stored row
	input  eventSlot
	origin origin
}

// renamedTwins returns those among the slots of one ID.
func renamedTwins(slots []eventSlot, id inbound.ImportIdentity) (found []renamedTwin) {
	if len(id.Sources.Named) == 0 || len(slots) > 2*neighborsMax { // So common an ID is no evidence.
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
			if i := slices.IndexFunc(id.Sources.Named, differs); i >= 0 {
				found = append(found, renamedTwin{s.row, input, originOf(s.row, id.Sources.Named[i], fixed)})
				break
			}
		}
	}
	return found
}

// formerValue has the stored events with one value of a named column.
type formerValue struct {
	twins     inbound.Matches
	hasNewRow bool
	events    int // in the time range of the input
}

// checkRenames stops if the input has most events of a tag value with another one. With Moves it notes those values in
// all.renamed instead, if the input has all their events.
func (u *upload) checkRenames(ctx context.Context, all *events, values map[origin]*formerValue) error {
	id := u.identity
	if len(values) == 0 || (id.Adds && !id.Moves) {
		return nil
	}
	fixed := slices.Concat(id.Sources.Constant, id.Sources.Declared)
	for name, times := range all.metrics {
		times = metric.Between(times.First()-second, times.Last()+second).Intersect(metric.AllTime)
		if err := eachStored(ctx, u.target, name, times, func(stored row) {
			for _, key := range id.Sources.Named {
				if v := values[originOf(stored, key, fixed)]; v != nil && !stored.ID.IsZero() {
					v.events++
				}
			}
		}); err != nil {
			return err
		}
	}
	var renamed inbound.Matches
	doubling := inbound.KnownID
	for from, v := range values {
		if 2*v.twins.Count <= v.events || (!v.hasNewRow && !id.Moves) {
			continue
		}
		all.renamed[from] = true
		join(&renamed, v.twins)
		if v.twins.Count < v.events {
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
