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
	// paceMax bounds the time between two evaluations that is expected of a group that is slower than its interval.
	paceMax = 5 * time.Minute
)

// Table merges the snapshots of all sources. A source that stops reporting keeps its last alerts until it is certain
// that it was removed. A Table is not safe for concurrent use.
type Table struct {
	sources map[Source]*source
	created time.Duration    // monotonic
	firing  map[string]Alert // by key, as of the last call of Changes
	changed bool
}

type source struct {
	Snapshot
	current bool          // it reported on time in the last update
	merged  bool          // Changes has seen one of its reports
	since   time.Duration // monotonic time at which it was last current, or became known
	// advanced is the monotonic time at which its newest evaluation arrived, and pace how long after the previous one.
	advanced, pace time.Duration
}

// NewTable returns a table that starts with the alerts that receivers believe to be firing.
func NewTable(notified []Alert, monotonic time.Duration) *Table {
	t := &Table{
		sources: map[Source]*source{}, created: monotonic, firing: map[string]Alert{}, changed: true,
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
			s.advance(next, monotonic)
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

func (s *source) advance(next Snapshot, monotonic time.Duration) {
	switch {
	case s.Interval == 0: // its first report
		s.advanced = monotonic
	case next.At.After(s.At):
		s.pace = min(monotonic-s.advanced, paceMax)
		s.advanced = monotonic
	}
	s.Snapshot = next
}

// isEvaluated reports whether the source is on time, or is slower than its interval but keeps its pace.
func (s *source) isEvaluated(monotonic time.Duration) bool {
	return s.Source == Posted || s.current || monotonic-s.advanced < 2*s.pace
}

// Stale returns the keys of the firing alerts that come only from rule groups that nobody evaluates.
func (t *Table) Stale(monotonic time.Duration) map[string]bool {
	stale := map[string]bool{}
	for _, s := range t.sources {
		if !s.isEvaluated(monotonic) {
			s.eachFiring(func(key string) { stale[key] = true })
		}
	}
	for _, s := range t.sources {
		if len(stale) > 0 && s.isEvaluated(monotonic) {
			s.eachFiring(func(key string) { delete(stale, key) })
		}
	}
	return stale
}

func (s *source) eachFiring(visit func(key string)) {
	for i := range s.Alerts {
		if s.Alerts[i].IsFiring() {
			visit(s.Alerts[i].Key())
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

// Late returns the sources that have been missing for less than WaitMax. Notifications that they could change wait for
// them.
func (t *Table) Late(view *ownership.View, monotonic time.Duration) (late []Source) {
	if view.Unknown > 0 && monotonic-t.created < WaitMax {
		late = append(late, Unknown)
	}
	for id, s := range t.sources {
		if !s.current && monotonic-s.since < WaitMax && !isRemoved(id, view) {
			late = append(late, id)
		}
	}
	return late
}

// Changes returns the alerts that have started, changed or resolved since the last call. An alert that several sources
// have fires while one of them says so. One that has disappeared is resolved as of now. It also returns the other
// resolved alerts of a source's first report, since the initial alerts can be incomplete.
func (t *Table) Changes(now time.Time) (changes []Alert) {
	if !t.changed {
		return nil
	}
	firing, resolved := make(map[string]Alert, len(t.firing)), map[string]Alert{}
	for _, id := range slices.Sorted(maps.Keys(t.sources)) {
		for _, a := range t.sources[id].Alerts {
			key := a.Key()
			if !a.IsFiring() {
				a.Inherited = t.isFirstReport(id)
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
			a.Inherited = t.isFirstReport(a.Source)
		}
		changes = append(changes, a)
	}
	for key, a := range resolved {
		_, fires := firing[key]
		if _, fired := t.firing[key]; a.Inherited && !fires && !fired {
			changes = append(changes, a)
		}
	}
	for _, s := range t.sources {
		s.merged = s.Interval != 0
	}
	t.firing = firing
	t.changed = false
	return changes
}

func (t *Table) isFirstReport(id Source) bool { return t.sources[id] != nil && !t.sources[id].merged }

// Firing returns the alerts that fired at the last call of Changes.
func (t *Table) Firing() []Alert { return slices.Collect(maps.Values(t.firing)) }

// Alert returns the one of Firing that has a key.
func (t *Table) Alert(key string) Alert { return t.firing[key] }
