package upload

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// separator does not occur in UTF-8.
const separator = "\xff"

// idCheck applies the rules for IDs to the rows and stored events of one ID after another.
type idCheck struct {
	identity inbound.ImportIdentity
	files    map[uint32]metric.Interval
	reply    *inbound.UploadReply

	twoValues    inbound.Matches
	inOtherFile  inbound.Matches // within a second
	shared       inbound.Matches // within a second, in one file
	elsewhere    inbound.Matches // stored, or in another file, at another time
	movable      inbound.Matches // what Moves would remove
	wouldDouble  bool            // one of them is within a second of a new row
	doubtful     inbound.Matches // those of them that may be other events than their rows
	origins      map[origin]bool // of the others
	formerValues map[origin]*formerValue
}

// eventSlot is a series and time at which the input or the server has an ID.
type eventSlot struct {
	row // the first of the input, or else the stored event

	inInput, isStored bool
	hasTwoValues      bool
}

func (s eventSlot) isNew() bool { return !s.isStored }

// slotsOf returns the slots of rows in the order of byID.
func slotsOf(rows []row) (slots []eventSlot) {
	for i, r := range rows {
		if i == 0 || !r.IsTied(rows[i-1]) {
			slots = append(slots, eventSlot{row: r})
		}
		s := &slots[len(slots)-1]
		s.isStored = s.isStored || r.Source == merge.StoredSource
		s.inInput = s.inInput || r.Source != merge.StoredSource
		s.hasTwoValues = s.hasTwoValues || r.Value != s.Value
	}
	return slots
}

func (c *idCheck) add(rows []row) {
	if len(rows) == 1 {
		return
	}
	for i, r := range rows[1:] {
		if earlier := rows[i]; r.Source != merge.StoredSource && r.IsTied(earlier) {
			c.addRepetition(r, earlier)
		}
	}
	slots := slotsOf(rows)
	if len(slots) == 1 || c.identity.IsNew {
		return
	}
	for _, m := range formerSlots(slots, c.identity.NamedTags) {
		if m.isMovable() {
			c.addMovable(m)
		}
		switch {
		case !m.input.isNew(), m.isMovable() && c.identity.Moves:
		case isNear(m.input.row, m.stored):
			c.wouldDouble = true
		default:
			note(&c.elsewhere, m.input.row, m.stored)
		}
	}
	for _, twin := range renamedTwins(slots, c.identity) {
		v := cmp.Or(c.formerValues[twin.origin], &formerValue{})
		c.formerValues[twin.origin] = v
		note(&v.twins, twin.input.row, twin.stored)
		v.hasNewRow = v.hasNewRow || twin.input.isNew()
		v.differsInSeveral = v.differsInSeveral || twin.differsInSeveral
	}
	for _, inputs := range byScope(slots, c.identity.NamedTags) {
		for i, s := range inputs[1:] {
			c.addNeighbors(s, inputs[i])
		}
	}
}

func (c *idCheck) addMovable(m formerSlot) {
	note(&c.movable, m.input.row, m.stored)
	if !m.isOnlyTwin {
		note(&c.doubtful, m.input.row, m.stored)
		return
	}
	for _, key := range changedTags(m.input.row, m.stored) {
		c.origins[originOf(m.stored, key, c.identity.NamedTags)] = true
	}
	if m.input.Series.Key() == m.stored.Series.Key() {
		c.origins[origin{scope: m.stored.Series.Key()}] = true
	}
}

// addRepetition looks at two rows of one slot. If a later file has another value, the shard reports a conflict or a
// correction.
func (c *idCheck) addRepetition(r, earlier row) {
	switch {
	case r.Source == earlier.Source && r.Value != earlier.Value:
		note(&c.twoValues, r, earlier)
	case r.Source == earlier.Source:
		note(&c.reply.RepeatedInFile, r, earlier)
	case r.Value == earlier.Value:
		note(&c.reply.RepeatedAcrossFiles, r, earlier)
	}
}

// addNeighbors looks at two slots of the input. One file may well have an ID at several times, as for a refund.
func (c *idCheck) addNeighbors(a, b eventSlot) {
	if (a.isStored && b.isStored) || isToldApart(a.row, b.row, c.identity.NamedTags) {
		return
	}
	if a.Source < b.Source || (a.Source == b.Source && a.Line < b.Line) {
		a, b = b, a
	}
	switch {
	case a.Source == b.Source && isNear(a.row, b.row):
		note(&c.shared, a.row, b.row)
	case a.Source == b.Source:
	case isNear(a.row, b.row):
		note(&c.inOtherFile, a.row, b.row)
	case c.files[a.Source].Contains(int64(b.At)):
		note(&c.elsewhere, a.row, b.row)
	}
}

// formerSlot is a stored event that the input lacks, and the row that may be the same event.
type formerSlot struct {
	stored row
	input  eventSlot
	// isOnlyTwin says that both have the same value, and that neither could be paired with another.
	isOnlyTwin bool
}

// isMovable excludes an event at another time that has other tags or the opposite sign. It is more likely that of
// another shop, or the payment of a refund.
func (f formerSlot) isMovable() bool {
	isRefund := f.input.Value*f.stored.Value < 0
	return isNear(f.input.row, f.stored) || (f.input.Series.Key() == f.stored.Series.Key() && !isRefund)
}

func (f formerSlot) isTwin() bool {
	return f.isMovable() && f.input.Value == f.stored.Value && !f.input.hasTwoValues
}

// formerSlots matches each stored event that the input lacks with a row that no named tag tells apart from it.
func formerSlots(slots []eventSlot, named []string) (found []formerSlot) {
	if !slices.ContainsFunc(slots, func(s eventSlot) bool { return !s.inInput }) {
		return nil
	}
	common, scopes := commonTags(slots, named), byScope(slots, named)
	claims := map[slot]int{} // of the rows, by stored events
	for _, s := range slots {
		if s.inInput {
			continue
		}
		inputs := scopes[scopeOf(s.row, common)]
		next := sort.Search(len(inputs), func(i int) bool { return inputs[i].At >= s.At })
		var best formerSlot
		twins := 0
		for _, input := range inputs[max(0, next-neighborsMax):min(len(inputs), next+neighborsMax)] {
			if isToldApart(input.row, s.row, named) {
				continue
			}
			m := formerSlot{stored: s.row, input: input}
			if m.isTwin() {
				twins++
				claims[slotOf(input.row)]++
			}
			if !best.input.inInput || m.rank() > best.rank() {
				best = m
			}
		}
		if best.input.inInput {
			best.isOnlyTwin = best.isTwin() && twins == 1
			found = append(found, best)
		}
	}
	for i, m := range found {
		found[i].isOnlyTwin = m.isOnlyTwin && claims[slotOf(m.input.row)] == 1
	}
	return found
}

// neighborsMax bounds the rows on either side of a stored event that are compared with it.
const neighborsMax = 16

// rank prefers a row of the same second, then a new one, and then one with the same value.
func (f formerSlot) rank() (n int) {
	if isNear(f.input.row, f.stored) {
		n += 4
	}
	if f.input.isNew() {
		n += 2
	}
	if f.isTwin() {
		n++
	}
	return n
}

// byScope groups the slots of the input by the named tags that all slots have.
func byScope(slots []eventSlot, named []string) map[string][]eventSlot {
	common, scopes := commonTags(slots, named), map[string][]eventSlot{}
	for _, s := range slots {
		if s.inInput {
			scope := scopeOf(s.row, common)
			scopes[scope] = append(scopes[scope], s)
		}
	}
	return scopes
}

func commonTags(slots []eventSlot, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return slices.ContainsFunc(slots, func(s eventSlot) bool {
			_, has := s.Series.Tags().Get(key)
			return !has
		})
	})
}

func scopeOf(r row, keys []string) string {
	values := make([]string, len(keys))
	for i, key := range keys {
		values[i], _ = r.Series.Tags().Get(key)
	}
	return strings.Join(values, separator)
}

// isToldApart reports whether two events have different values of a named tag. A tag that one lacks tells nothing.
func isToldApart(a, b row, named []string) bool {
	return slices.ContainsFunc(named, func(key string) bool {
		one, aHas := a.Series.Tags().Get(key)
		other, bHas := b.Series.Tags().Get(key)
		return aHas && bHas && one != other
	})
}

// isNear reports whether two times agree to the second, whether that was cut off or rounded.
func isNear(a, b row) bool { return max(a.At-b.At, b.At-a.At) < second }
