// Package sender finds senders that write the same series, and lists those that get labels of their own for it.
//
// Tracker compares the resources of OpenTelemetry, and Databases the databases of line protocol. DESIGN.md has their
// rules, and the senders that they must leave alone.
package sender

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// EntriesMax bounds the entries of a List that apply to all series, those with any one selector, and the remnants.
	EntriesMax = 1000
	// EntriesWithSelectorsMax bounds the entries of all selectors together.
	EntriesWithSelectorsMax = 3 * EntriesMax
	// placeBytes of the names of an entry with a selector count as one entry, so that such entries leave space in the
	// config object.
	placeBytes = 64
)

// List has the separated senders of a cluster. It is immutable, and the zero List is empty.
type List struct {
	entries, remnants []Entry
	removals          uint64

	byKey         map[Key][]Entry // with the remnants
	bySelector    map[string]int  // counts the entries; "" is for those without a selector
	withSelectors int             // counts the entries of all selectors
	databases     map[string]bool
}

// NewList returns a list of entries and remnants with distinct identities, from which so many entries have been removed
// before.
func NewList(entries []Entry, removals uint64) List {
	l := List{removals: removals, byKey: map[Key][]Entry{}, bySelector: map[string]int{}, databases: map[string]bool{}}
	for _, e := range entries {
		l.add(e)
	}
	return l
}

func (l *List) add(e Entry) {
	l.byKey[e.Key] = append(l.byKey[e.Key], e)
	if e.IsRemnant() {
		l.remnants = append(l.remnants, e)
		return
	}
	l.entries = append(l.entries, e)
	places := 1
	if !e.Within.IsAll() {
		places += (len(e.Job) + len(e.Instance) + len(e.Scope) + len(e.Database) + len(e.Metric) - 1) / placeBytes
		l.withSelectors += places
	}
	l.bySelector[e.Within.String()] += places
	l.databases[e.Database] = true
}

// Entries returns the entries without the remnants, oldest first. Callers must not change them.
func (l *List) Entries() []Entry { return l.entries }

// Remnants returns the removed entries that still apply to older processes. Callers must not change them.
func (l *List) Remnants() []Entry { return l.remnants }

// Removals counts the entries that were ever removed. When it changes, earlier evidence no longer counts.
func (l *List) Removals() uint64 { return l.removals }

// IsFullFor reports whether the list takes no further entry with a selector.
func (l *List) IsFullFor(within metric.Part) bool {
	areSelectorsFull := !within.IsAll() && l.withSelectors >= EntriesWithSelectorsMax
	return areSelectorsFull || l.bySelector[within.String()] >= EntriesMax
}

// Of returns the entries and the remnants of a key. Callers must not change them.
func (l *List) Of(k Key) []Entry { return l.byKey[k] }

// Find returns the entry that separates a series of a key the most, or the zero Entry. It ignores the remnants.
func (l *List) Find(k Key, series metric.Series) (found Entry) {
	for _, e := range l.byKey[k] {
		if e.By > found.By && !e.IsRemnant() && e.Within.Has(series) {
			found = e
		}
	}
	return found
}

// HasDatabase reports whether a metric of the database is separated.
func (l *List) HasDatabase(name string) bool { return l.databases[truncate(name)] }

// With returns the list in which senders are separated at least as found says, as far as it has space, and reports
// whether that differs from l.
func (l *List) With(found []Entry) (_ List, changed bool) {
	next := NewList(slices.Concat(l.entries, l.remnants), l.removals)
	positions := make(map[Identity]int, len(next.entries))
	for i, e := range next.entries {
		positions[e.Identity()] = i
	}
	for _, e := range found {
		i, isListed := positions[e.Identity()]
		switch {
		case isListed && e.By > next.entries[i].By:
			e.MixedFrom = min(e.MixedFrom, next.entries[i].MixedFrom)
			e.MixedTo = max(e.MixedTo, next.entries[i].MixedTo)
			next.entries[i] = e
			changed = true
		case !isListed && !next.IsFullFor(e.Within):
			positions[e.Identity()] = len(next.entries)
			next.add(e)
			changed = true
		}
	}
	return NewList(slices.Concat(next.entries, next.remnants), l.removals), changed
}

// Without returns the list without the entry that has an ID, and reports whether there was one. An entry of
// OpenTelemetry leaves a remnant; line protocol has no start times to which one could apply.
func (l *List) Without(id string, now metric.Timestamp) (_ List, found bool) {
	i := slices.IndexFunc(l.entries, func(e Entry) bool { return e.ID() == id })
	if i < 0 {
		return *l, false
	}
	remnants := l.remnants
	if l.entries[i].Database == "" {
		remnants = l.remnantsWith(l.entries[i], now)
	}
	return NewList(slices.Concat(l.entries[:i], l.entries[i+1:], remnants), l.removals+1), true
}

// remnantsWith returns the remnants after an entry is removed. Beyond EntriesMax, the one goes that was least recently
// used.
func (l *List) remnantsWith(removed Entry, now metric.Timestamp) []Entry {
	removed.RemovedAt = now
	remnants := slices.DeleteFunc(slices.Clone(l.remnants), func(e Entry) bool {
		hasSameSeries := e.Key == removed.Key && e.Within.String() == removed.Within.String()
		return hasSameSeries && e.By <= removed.By && e.RemovedAt <= now
	})
	if len(remnants) >= EntriesMax {
		stalest := slices.MinFunc(remnants, func(a, b Entry) int { return cmp.Compare(a.UsedAt, b.UsedAt) }).Identity()
		remnants = slices.DeleteFunc(remnants, func(e Entry) bool { return e.Identity() == stalest })
	}
	return append(remnants, removed)
}

// Renewed returns the list in which the remnants that are in use say so, and reports whether that differs from l.
func (l *List) Renewed(isInUse func(Entry) bool, now metric.Timestamp) (_ List, changed bool) {
	remnants := slices.Clone(l.remnants)
	for i, e := range remnants {
		if e.NeedsRenewal(now) && isInUse(e) {
			remnants[i].UsedAt = now
			changed = true
		}
	}
	return NewList(slices.Concat(l.entries, remnants), l.removals), changed
}

// WithoutExpired returns the list without the remnants that have expired.
func (l *List) WithoutExpired(now metric.Timestamp) List {
	all := slices.Concat(l.entries, l.remnants)
	return NewList(slices.DeleteFunc(all, func(e Entry) bool { return e.IsExpired(now) }), l.removals)
}
