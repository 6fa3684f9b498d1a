package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// CanScatter reports whether the table depends neither on the order of samples nor on their series, only on their
// groups and windows.
func (q Query) CanScatter() bool { return q.detail&(ordered|modifiers) == 0 }

// Scatter adds samples of many groups in any order, for a query that CanScatter. Starting a Fold for each series would
// cost more than the few samples that a series of events has. It counts as the builder's fold, and ends like one.
type Scatter struct {
	fold    *Fold
	isPlain bool // the query has no detail
}

// Target is a group of a Scatter, and the cell of it that was used last. Several targets may have the same group.
type Target struct {
	group  *groupBuilder
	cell   *Partial
	window metric.Interval // of cell
}

// IsOpen reports whether Scatter.Open has set the target.
func (t *Target) IsOpen() bool { return t.group != nil }

// Scatter ends the current fold and returns a Scatter, or the error of that fold.
func (b *Builder) Scatter() (*Scatter, error) {
	if !b.query.CanScatter() {
		panic("aggregate: Scatter called for a query that needs series")
	}
	b.fold.finish()
	b.fold = Fold{group: GroupHandle{b: b}, where: b.query.where, detail: b.query.detail, active: true}
	return &Scatter{fold: &b.fold, isPlain: b.query.detail == 0}, b.err
}

// Open sets a target to the group of a series. It retains the strings of tags. It returns ErrTooManyCells over the
// limit.
func (s *Scatter) Open(t *Target, tags metric.Tags) error {
	h, err := s.fold.group.b.GroupOf(tags)
	*t = Target{group: h.g, window: metric.NoTime}
	return err
}

// Omits reports whether the table omits the group of a target, whose samples therefore need not be added.
func (s *Scatter) Omits(t *Target) bool { return t.group == s.fold.group.b.unlisted }

// Add is Fold.Add for a finite value.
func (s *Scatter) Add(t *Target, at int64, value float64) error {
	f := s.fold
	if !s.isPlain || f.where.op != 0 {
		f.one[0] = value
		return s.AddWithin(t, at, f.one[:])
	}
	if !t.window.Contains(at) {
		if err := s.enter(t, at); err != nil {
			return err
		}
	}
	f.group.b.samplesLeft--
	t.cell.Add(value)
	return nil
}

// IsWithinWindow reports whether times lie in one window.
func (s *Scatter) IsWithinWindow(t *Target, times metric.Interval) bool {
	return t.window.Covers(times) || times.To <= s.fold.group.b.windowOf(times.From).To
}

// AddBucket is Fold.AddBucket. It uses no partial for a query with details, since that seldom suffices.
func (s *Scatter) AddBucket(t *Target, at int64, parts *Parts) (enough bool, err error) {
	all, none := s.fold.where.decide(parts.Min, parts.Max)
	if none {
		s.fold.group.g = t.group
		return true, s.fold.addFailing(metric.Timestamp(at), parts.Count)
	}
	if !all || !s.isPlain {
		return false, nil
	}
	p, err := RestorePartial(*parts)
	if err == nil && !t.window.Contains(at) {
		err = s.enter(t, at)
	}
	if err != nil {
		return false, err
	}
	t.cell.mergePlain(p)
	return true, nil
}

// AddWithin is Fold.AddWithin.
func (s *Scatter) AddWithin(t *Target, at int64, values []float64) error {
	f := s.fold
	if err := f.group.b.count(int64(len(values))); err != nil {
		return err
	}
	f.group.g = t.group
	for len(values) > 0 {
		n := min(len(values), runMax)
		passed, err := f.filter(metric.Timestamp(at), values[:n])
		if err != nil {
			return err
		}
		if len(passed) > 0 {
			if err := s.enter(t, at); err != nil {
				return err
			}
			f.addPassed(passed)
		}
		values = values[n:]
	}
	return nil
}

// AddAll is Fold.AddAll.
func (s *Scatter) AddAll(t *Target, times []int64, values []float64) error {
	for len(times) > 0 {
		window := s.fold.group.b.windowOf(times[0])
		n := run(times, window.From, window.To+1)
		if err := s.AddWithin(t, times[0], values[:n]); err != nil {
			return err
		}
		times, values = times[n:], values[n:]
	}
	return nil
}

// enter moves a target, and the fold, to the cell of the window that contains at.
func (s *Scatter) enter(t *Target, at int64) error {
	f := s.fold
	if !t.window.Contains(at) {
		window := s.fold.group.b.windowOf(at)
		f.group.g = t.group
		if err := f.moveTo(window.First(), window.Last()+1); err != nil {
			return err
		}
		t.cell, t.window = f.cell, window
		return nil
	}
	if f.cell == t.cell {
		return nil
	}
	err := f.leave()
	f.cell = t.cell
	if !s.isPlain {
		f.numbers = t.cell.more.held()
	}
	return err
}
