package merge

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// input is a row of the write, and the place for its fate.
type input struct {
	*Row

	fate *Fate
}

// planner applies the rules of a mode to one unit at a time. A unit is a series and timestamp, or a whole millisecond
// if it has a payload, since the parts of two payloads must not be mixed.
type planner struct {
	Plan

	mode Mode
}

func (p *planner) millisecond(want []input, have []Row) {
	if p.mode == History {
		p.history(want, have)
		return
	}
	if slices.ContainsFunc(want, input.isContinuation) ||
		(p.mode == Restore && slices.ContainsFunc(have, Row.isContinuation)) {
		p.unit(want, have)
		return
	}
	for len(want) > 0 {
		at := want[0].At
		takeWhile(&have, func(r Row) bool { return r.At < at })
		tied := takeWhile(&have, func(r Row) bool { return r.At == at })
		p.unit(takeWhile(&want, func(r input) bool { return r.At == at }), tied)
	}
}

// unit may change have.
func (p *planner) unit(want []input, have []Row) {
	if len(have) == 0 && len(want) == 1 && p.mode != Remove { // as for most rows
		*want[0].fate = Added
		p.Write = append(p.Write, *want[0].Row)
		return
	}
	plain := slices.DeleteFunc(slices.Clone(want), input.hasID)
	kept, differs := have, false
	switch p.mode {
	case Append:
		setFate(plain, Added)
	case Union:
		_, unmatched := union(plain, have)
		lacksIDs := len(plain) == len(want) && slices.ContainsFunc(have, Row.hasID)
		differs = (unmatched > 0 || lacksIDs) && !slices.ContainsFunc(want, func(w input) bool { return w.Copy > 0 })
	case Restore:
		kept = p.restore(plain, have)
	case Replace:
		kept = p.replace(plain, have)
	case Remove:
		setFate(plain, Present)
	case History: // It has no units.
	}
	all := p.join(want, kept)
	switch {
	case !slices.ContainsFunc(want, input.changes):
	case p.mode == Append || p.mode == Union:
		p.Write = append(p.Write, all[len(have):]...)
		if differs {
			p.Differing += len(all) - len(have)
		}
	case len(all) == 0:
		p.Emptied = append(p.Emptied, *want[0].Row)
	default:
		p.Write = append(p.Write, all...)
		p.Rewrites = p.Rewrites || len(have) > 0
	}
}

// event identifies a row with an ID within a series.
type event struct {
	at metric.Timestamp
	id metric.EventID
}

// join decides about the rows with IDs, and returns the unit's new content: all, with the rows that change it.
func (p *planner) join(want []input, all []Row) []Row {
	const absent = -1
	places := map[event]int{} // indexes in all
	for _, w := range want {
		if w.hasID() {
			places[event{w.At, w.ID}] = absent
		}
	}
	for i, r := range all {
		if e := (event{r.At, r.ID}); places[e] == absent {
			places[e] = i
		}
	}
	for _, w := range want {
		switch i := places[event{w.At, w.ID}]; {
		case !w.hasID():
			if w.changes() {
				all = append(all, *w.Row)
			}
		case i == absent && p.mode == Remove:
			*w.fate = Present
		case i == absent:
			*w.fate = Added
			places[event{w.At, w.ID}] = len(all)
			all = append(all, *w.Row)
		case p.mode == Remove:
			*w.fate = Replaced
			places[event{w.At, w.ID}] = absent
			p.Overwritten++
		case all[i].Value == w.Value:
			*w.fate = Present
		case p.mode == Replace:
			*w.fate = Replaced
			all[i].Value = w.Value
			p.Overwritten++
		default:
			*w.fate = Conflict
		}
	}
	if p.mode == Remove {
		all = slices.DeleteFunc(all, func(r Row) bool { return places[event{r.At, r.ID}] == absent })
	}
	return all
}

// union sets the fates of rows without IDs. It returns how many it adds, and how many stored ones it does not match.
func union(want []input, have []Row) (added, unmatched int) {
	type copies struct{ stored, wanted uint32 }
	counts := map[content]copies{}
	for _, r := range have {
		if !r.hasID() {
			counts[r.content()] = copies{stored: counts[r.content()].stored + 1}
			unmatched++
		}
	}
	for _, w := range want {
		c := counts[w.content()]
		c.wanted = max(c.wanted+1, w.Copy)
		if c.stored < c.wanted {
			*w.fate = Added
			c.stored++
			added++
		} else {
			*w.fate = Present
			unmatched--
		}
		counts[w.content()] = c
	}
	return added, unmatched
}

// restore and replace set the fates of rows without IDs, and return the stored rows that stay.
func (p *planner) restore(want []input, have []Row) []Row {
	switch added, unmatched := union(want, have); {
	case added > 0 && unmatched > 0:
		setFate(want, Conflict)
	case added > 0 && slices.ContainsFunc(want, input.isContinuation): // Only order links the parts of payloads.
		return p.replace(want, have)
	}
	return have
}

func (p *planner) replace(want []input, have []Row) (kept []Row) {
	isPayload := slices.ContainsFunc(want, input.isContinuation)
	var old []Row
	for _, r := range have {
		_, tied := slices.BinarySearchFunc(want, r, func(w input, r Row) int { return compareRows(*w.Row, r) })
		if tied && !r.hasID() && (isPayload || !r.isContinuation()) {
			old = append(old, r)
		} else {
			kept = append(kept, r)
		}
	}
	if added, unmatched := union(want, old); added == 0 && unmatched == 0 {
		return have
	}
	old = slices.DeleteFunc(old, func(r Row) bool { return r.isContinuation() || metric.IsStale(r.Value) })
	if len(old) == 0 {
		setFate(want, Added)
	} else {
		setFate(want, Replaced)
	}
	p.Overwritten += len(old)
	return kept
}

func setFate(rows []input, f Fate) {
	for _, r := range rows {
		*r.fate = f
	}
}

func (i input) changes() bool { return *i.fate == Added || *i.fate == Replaced }

func (i input) lacksID() bool { return i.ID.IsZero() }

func (r Row) hasID() bool { return !r.ID.IsZero() }

// isContinuation reports whether r belongs to a record of an earlier microsecond.
func (r Row) isContinuation() bool { return r.content().at < int64(r.At) }

// content is what equal rows of a series have in common.
type content struct {
	at   int64 // of the record; a row's own microsecond may depend on the order in which deltas arrived
	bits uint64
}

func (r Row) content() content {
	if r.Value == 0 { // Files of format 4 may have 0 where another replica has -0.
		return content{at: int64(r.At)}
	}
	return content{rawdata.RecordTime(int64(r.At), r.Value), math.Float64bits(r.Value)}
}
