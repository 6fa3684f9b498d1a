package routing

import (
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

const (
	// WaitMax is how long notifications wait for a source that does not report.
	WaitMax = 30 * time.Second
	// aheadMax is how far a snapshot may be ahead of the cluster's time before it counts as that of a wrong clock.
	aheadMax = time.Minute
)

// Table merges the snapshots of all sources. A source that stops reporting keeps its last alerts until it is certain
// that it was removed. A Table is not safe for concurrent use.
type Table struct {
	sources map[Source]*source
	// created and released, when MustWait last returned false, are monotonic times.
	created, released time.Duration
	firing            map[string]Alert // by key, as of the last call of Changes
	changed           bool
	started           bool // Changes has been called
}

type source struct {
	Snapshot
	current bool          // it reported on time in the last update
	since   time.Duration // monotonic time at which it was last current, or became known
}

// NewTable returns a table that starts with the alerts that receivers believe to be firing.
func NewTable(notified []Alert, monotonic time.Duration) *Table {
	t := &Table{
		sources: map[Source]*source{}, created: monotonic, released: monotonic, firing: map[string]Alert{},
		changed: true,
	}
	for _, a := range notified {
		key := a.Key()
		if _, known := t.firing[key]; known {
			continue
		}
		t.firing[key] = a
		s := t.source(a.Source, monotonic)
		s.Alerts = append(s.Alerts, a)
		if a.Source != Posted && a.StartsAt.After(s.At) {
			s.At = a.StartsAt // an earlier snapshot lacks the alert, and would resolve it
		}
	}
	return t
}

func (t *Table) source(id Source, monotonic time.Duration) *source {
	if t.sources[id] == nil {
		t.sources[id] = &source{Snapshot: Snapshot{Source: id}, since: monotonic}
	}
	return t.sources[id]
}

// Digests returns the digests of the snapshots whose alerts the table has.
func (t *Table) Digests() []uint64 {
	digests := make([]uint64, 0, len(t.sources))
	for _, s := range t.sources {
		digests = append(digests, s.Digest)
	}
	return digests
}

// Update takes what the nodes have reported in one round. A snapshot whose digest is in Digests may lack its alerts.
// view says which rule groups exist.
func (t *Table) Update(snapshots []Snapshot, view *ownership.View, now time.Time, monotonic time.Duration) {
	t.source(Posted, monotonic)
	for _, report := range slices.Concat(view.Live, view.Down) {
		for _, id := range report.Inventory.IDs[ownership.AlertingGroup] {
			t.source(Source(id), monotonic)
		}
	}
	newest := map[Source]Snapshot{} // a group has two owners while it moves
	for _, s := range snapshots {
		if other, found := newest[s.Source]; !found || s.At.After(other.At) {
			newest[s.Source] = s
			t.source(s.Source, monotonic)
		}
	}
	for id, s := range t.sources {
		next, reported := newest[id]
		reported = reported && (id == Posted || !next.At.Before(s.At) || s.At.After(now.Add(aheadMax)))
		if reported {
			if next.Digest == s.Digest && s.Interval != 0 { // the initial alerts have no digest
				next.Alerts = s.Alerts
			} else {
				t.changed = true
			}
			s.Snapshot = next
		}
		s.current = reported && (id == Posted || !s.isOverdue(now))
		if s.current {
			s.since = monotonic
		}
		// Initial alerts that their source has never confirmed may have ended long ago, for example while silenced.
		if !reported && isRemoved(id, view) && (s.Interval == 0 || monotonic-s.since >= WaitMax) {
			delete(t.sources, id)
			t.changed = true
		}
	}
}

func isRemoved(id Source, view *ownership.View) bool {
	return id != Posted && view.Removed(id.task())
}

func (s Source) task() ownership.Task {
	return ownership.Task{Kind: ownership.AlertingGroup, ID: uint64(s)}
}

// Missing returns the number of sources that have not reported on time in the last update.
func (t *Table) Missing(view *ownership.View) (count int) {
	for id, s := range t.sources {
		if !s.current && !isRemoved(id, view) {
			count++
		}
	}
	return count
}

// Lost returns the number of configured rule groups that have been missing for WaitMax or longer.
func (t *Table) Lost(view *ownership.View, monotonic time.Duration) (count int) {
	for id, s := range t.sources {
		if !s.current && monotonic-s.since >= WaitMax && view.Offered(id.task()) {
			count++
		}
	}
	return count
}

// MustWait reports whether notifications have to wait: a missing source may have an alert that inhibits others or
// belongs to their group. Each source is waited for at most WaitMax, and so are nodes whose groups are unknown. Sources
// that are late in turns do not extend one wait beyond that either.
func (t *Table) MustWait(view *ownership.View, monotonic time.Duration) bool {
	wait := view.Unknown > 0 && monotonic-t.created < WaitMax
	for id, s := range t.sources {
		wait = wait || !s.current && monotonic-s.since < WaitMax && !isRemoved(id, view)
	}
	if wait && monotonic-t.released < WaitMax {
		return true
	}
	t.released = monotonic
	return false
}

// Changes returns the alerts that have started, changed or resolved since the last call. An alert that several sources
// have fires while one of them says so. One that has disappeared is resolved as of now. The first call also returns
// the other resolved alerts of the snapshots, since the initial alerts can be incomplete.
func (t *Table) Changes(now time.Time) (changes []Alert) {
	if !t.changed {
		return nil
	}
	firing, resolved := make(map[string]Alert, len(t.firing)), map[string]Alert{}
	for _, id := range slices.Sorted(maps.Keys(t.sources)) {
		for _, a := range t.sources[id].Alerts {
			key := a.Key()
			if !a.IsFiring() {
				resolved[key] = a
			} else if other, found := firing[key]; !found || a.StartsAt.Before(other.StartsAt) {
				firing[key] = a
			}
		}
	}
	for key, a := range firing {
		if before, found := t.firing[key]; !found || !a.sameContent(&before) {
			changes = append(changes, a)
		}
	}
	for key, a := range t.firing {
		if _, found := firing[key]; found {
			continue
		}
		if end, found := resolved[key]; found && !end.ResolvedAt.Before(a.StartsAt) {
			a = end
		} else {
			a.ResolvedAt = now
		}
		changes = append(changes, a)
	}
	for key, a := range resolved {
		_, fires := firing[key]
		if _, fired := t.firing[key]; !t.started && !fires && !fired {
			changes = append(changes, a)
		}
	}
	t.firing, t.changed, t.started = firing, false, true
	return changes
}

// Firing returns the alerts that fired at the last call of Changes.
func (t *Table) Firing() []Alert { return slices.Collect(maps.Values(t.firing)) }
