package aggregate

import "github.com/raftmetrics/raftmetrics/domain/metric"

// CountingFailing returns q for a table that also counts the samples which fail the condition on values; see
// Table.Failing. It returns q itself if that has no condition, or needs samples in order.
func (q Query) CountingFailing() Query {
	q.countsFailing = !q.where.IsZero() && q.CanScatter()
	return q
}

// CountsFailing reports whether q comes from CountingFailing.
func (q Query) CountsFailing() bool { return q.countsFailing }

// Failing returns the query for the samples that fail the condition on values, which q must have.
func (q Query) Failing() Query {
	q = q.withDetail(0)
	q.where = q.where.negated()
	return q
}

// countFailing counts the finite values that are not among those which passed. All lie in the window of at.
func (f *Fold) countFailing(at metric.Timestamp, values, passed []float64) error {
	if f.group.b.failing == nil || len(passed) == len(values) {
		return nil
	}
	if allFinite(values) {
		return f.addFailing(at, uint64(len(values)-len(passed)))
	}
	return f.addFailing(at, countFinite(values)-countFinite(passed))
}

func countFinite(values []float64) (n uint64) {
	for _, v := range values {
		if isFinite(v) {
			n++
		}
	}
	return n
}

// addFailing counts samples in the window of at that fail the condition, if the query asks for that.
func (f *Fold) addFailing(at metric.Timestamp, samples uint64) error {
	b, g := f.group.b, f.group.g
	if b.failing == nil || samples == 0 || g == b.unlisted {
		return nil
	}
	if g.failing == nil {
		h, err := b.failing.Group(g.tags)
		if err != nil {
			return err
		}
		g.failing = h.g
	}
	start := metric.Timestamp(0)
	if !b.query.window.IsZero() {
		start = b.windowOf(int64(at)).First()
	}
	cell, err := GroupHandle{b: b.failing, g: g.failing}.Cell(start)
	if err == nil {
		cell.count += samples
	}
	return err
}

// mergeFailing merges the Table.Failing of another table. If that has none, neither has the builder's table.
func (b *Builder) mergeFailing(failing *Table) error {
	if failing == nil {
		b.failing = nil
	}
	if b.failing == nil {
		return nil
	}
	return b.failing.Merge(*failing)
}
