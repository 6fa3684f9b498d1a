// Package sender finds senders that write the same series, and lists those that get labels of their own for it.
//
// Tracker compares the resources of OpenTelemetry, and Databases the databases of line protocol. DESIGN.md has their
// rules, and the senders that they must leave alone.
package sender

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// EntriesMax bounds a List.
	EntriesMax = 1000
	// nameBytesMax bounds each name in a Key, so that a full List fits into a config object.
	nameBytesMax = 128
)

// Key names the senders that are separated together. Keys are comparable.
type Key struct {
	// Job and Instance are the labels of OpenTelemetry resources. Scope is set for those without a job.
	Job, Instance, Scope string
	// Database and Metric are set instead for line protocol.
	Database, Metric string
}

// ResourceKey returns the key of an instrumentation scope in a resource with these labels.
func ResourceKey(job, instance, scope string) Key {
	if job != "" {
		scope = ""
	}
	return Key{Job: truncate(job), Instance: truncate(instance), Scope: truncate(scope)}
}

// DatabaseKey returns the key of a metric in a database.
func DatabaseKey(database, name string) Key {
	return Key{Database: truncate(database), Metric: truncate(name)}
}

func truncate(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), nameBytesMax)], "")
}

// String returns the key as messages show it.
func (k Key) String() string {
	var name string
	switch {
	case k.Database != "":
		return fmt.Sprintf("metric %q of database %q", k.Metric, k.Database)
	case k.Job != "":
		name = fmt.Sprintf("job %q", k.Job)
	default:
		name = fmt.Sprintf("scope %q", k.Scope)
	}
	if k.Instance != "" {
		name += fmt.Sprintf(" of instance %q", k.Instance)
	}
	return name
}

// ID returns a short name for the key, by which an administrator removes its entry.
func (k Key) ID() string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(k.String())) // never fails
	return fmt.Sprintf("%016x", h.Sum64())
}

// Separation says which labels tell senders apart. Each value includes the lower ones.
type Separation uint8

// The separations. Their numbers are stored.
const (
	// None leaves the labels as they are.
	None Separation = iota
	// ByAttributes makes labels of the attributes of a resource, or of the name of a database.
	ByAttributes
	// ByStartTime also gives cumulative data points their start time, which alone separates equal resources.
	ByStartTime
)

// Entry is a group of senders that have shared a series.
type Entry struct {
	Key
	By Separation
	// Their samples may be mixed from MixedFrom to MixedTo, when they were separated.
	MixedFrom, MixedTo metric.Timestamp
}

// List has the separated senders of a cluster. It is immutable, and the zero List is empty.
type List struct {
	entries   []Entry
	byKey     map[Key]int
	databases map[string]bool
	removals  uint64
}

// NewList returns a list of entries with distinct keys, from which so many have been removed before.
func NewList(entries []Entry, removals uint64) List {
	l := List{entries: entries, byKey: map[Key]int{}, databases: map[string]bool{}, removals: removals}
	for i, e := range entries {
		l.byKey[e.Key] = i
		l.databases[e.Database] = true
	}
	return l
}

// Entries returns the entries, oldest first. Callers must not change them.
func (l List) Entries() []Entry { return l.entries }

// Removals counts the entries that were ever removed. When it changes, earlier evidence no longer counts.
func (l List) Removals() uint64 { return l.removals }

// IsFull reports whether the list takes no further key.
func (l List) IsFull() bool { return len(l.entries) >= EntriesMax }

// Find returns the entry of a key, or the zero Entry.
func (l List) Find(k Key) Entry {
	if i, found := l.byKey[k]; found {
		return l.entries[i]
	}
	return Entry{}
}

// HasDatabase reports whether a metric of the database is separated.
func (l List) HasDatabase(name string) bool { return l.databases[truncate(name)] }

// With returns the list in which senders are separated at least as found says, as far as it has space, and reports
// whether that differs from l.
func (l List) With(found []Entry) (_ List, changed bool) {
	next := NewList(slices.Clone(l.entries), l.removals)
	for _, e := range found {
		i, isListed := next.byKey[e.Key]
		switch {
		case isListed && e.By > next.entries[i].By:
			e.MixedFrom = min(e.MixedFrom, next.entries[i].MixedFrom)
			e.MixedTo = max(e.MixedTo, next.entries[i].MixedTo)
			next.entries[i] = e
			changed = true
		case !isListed && !next.IsFull():
			next.byKey[e.Key] = len(next.entries)
			next.databases[e.Database] = true
			next.entries = append(next.entries, e)
			changed = true
		}
	}
	return next, changed
}

// Without returns the list without the entry that has an ID, and reports whether there was one.
func (l List) Without(id string) (_ List, found bool) {
	rest := slices.DeleteFunc(slices.Clone(l.entries), func(e Entry) bool { return e.ID() == id })
	if len(rest) == len(l.entries) {
		return l, false
	}
	return NewList(rest, l.removals+1), true
}
