package memtable

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// errExpired is the error of outbound.ShardWriter for samples before a cut-off.
var errExpired = fault.New(fault.Unprocessable, "timestamp_expired", "some samples are older than what the shard keeps")

// withoutExpired returns an error if a sample lies before its metric's cut-off or in a closed day; with DropExpired
// it removes expired samples instead. plan is that of the columns, and not yet defined. Columns without a sample before
// the newest of all cut-offs, which are most, need no further checks.
func (t *Table) withoutExpired(plan *catalog.Plan, columns outbound.Columns) (outbound.Columns, error) {
	var kept outbound.Columns // set once a sample is removed
	last, cutoff, closed := uint32(math.MaxUint32), int64(0), int64(0)
	for i, at := range columns.Timestamps {
		expired := false
		if at < t.cutoffNewest {
			if key := columns.Series[i]; key != last {
				last, cutoff = key, t.mu.catalog.PlannedCutoff(plan, key)
				closed = int64(t.mu.retention.Boundary().Of(t.mu.catalog.PlannedName(plan, key)).Closed)
			}
			if at < closed && !columns.FromArchive {
				return columns, archive.ErrClosed
			}
			expired = at < cutoff
		}
		switch {
		case expired && !columns.DropExpired:
			return columns, errExpired
		case expired && kept.Series == nil:
			kept = columns
			kept.Series, kept.Timestamps, kept.Values = append(make([]uint32, 0, len(columns.Series)),
				columns.Series[:i]...),
				slices.Clone(columns.Timestamps[:i]), slices.Clone(columns.Values[:i])
		case !expired && kept.Series != nil:
			kept.Series = append(kept.Series, columns.Series[i])
			kept.Timestamps, kept.Values = append(kept.Timestamps, at), append(kept.Values, columns.Values[i])
		}
	}
	if kept.Series != nil {
		return kept, nil
	}
	return columns, nil
}

// appendLocked appends columns in runs of adjacent samples of one series. Replacing samples are compared with the
// newest one of their series.
func (t *Table) appendLocked(ids []catalog.SeriesID, columns outbound.Columns) {
	t.scratch.slots = append(t.scratch.slots[:0], make([]uint32, len(ids))...)
	replaces := columns.Rule.Replaces()
	if replaces {
		t.scratch.newest = append(t.scratch.newest[:0], make([]Point, len(ids))...)
	}
	trickle := len(columns.Series) <= trickleMax*len(ids)
	for at := 0; at < len(columns.Series); {
		key := columns.Series[at]
		end := at + 1
		for end < len(columns.Series) && columns.Series[end] == key {
			end++
		}
		times, values := columns.Timestamps[at:end], columns.Values[at:end]
		plain := !replaces || t.isPlainLocked(ids, key, times)
		switch c := t.columnLocked(ids, key); {
		case !replaces:
			t.appendRunLocked(c, times, values, trickle)
		case plain:
			t.appendRunLocked(c, times, values, trickle)
			t.scratch.newest[key] = Point{At: times[len(times)-1], Value: values[len(values)-1]}
			c.single = true
		case columns.Rule.ReplacesEvents():
			t.rewriteLocked(c, &t.scratch.newest[key], times, values)
		default:
			t.replaceLocked(ids, key, times, values, columns.Rule)
		}
		at = end
	}
}

// columnLocked returns the active generation's column of a key's series.
func (t *Table) columnLocked(ids []catalog.SeriesID, key uint32) *column {
	slot := &t.scratch.slots[key]
	if *slot == 0 {
		*slot = t.mu.active.slot(ids[key]) + 1
	}
	return t.mu.active.columns.At(*slot - 1)
}

func (t *Table) appendRunLocked(c *column, times []int64, values []float64, trickle bool) {
	g := t.mu.active
	if trickle && c.shouldEncode(len(times)) {
		g.bytes += c.encodeTail()
	}
	g.bytes += c.appendRun(times, values)
	g.samples += len(times)
}

// isPlainLocked reports whether times, all of one key's series, rise and are later than its newest sample. Then they
// replace nothing, which is the usual case.
func (t *Table) isPlainLocked(ids []catalog.SeriesID, key uint32, times []int64) bool {
	if t.scratch.slots[key] == 0 { // This is the key's first run, so the catalog is still right.
		newest := Point{At: math.MinInt64}
		if at, value, ok := t.mu.catalog.Newest(ids[key]); ok {
			newest = Point{At: at, Value: value}
		}
		t.scratch.newest[key] = newest
	}
	last := t.scratch.newest[key].At
	for _, at := range times {
		if at <= last {
			return false
		}
		last = at
	}
	return true
}

// replaceLocked appends a run of replacing samples one by one. A sample later than all of its series replaces nothing.
// One that equals the newest is skipped if that is the only one of its time. The others are marked, and resolved when
// they are read.
func (t *Table) replaceLocked(
	ids []catalog.SeriesID, key uint32, times []int64, values []float64, rule write.Rule,
) {
	g := t.mu.active
	newest := &t.scratch.newest[key]
	for i := range times {
		p := Point{At: times[i], Value: values[i]}
		c := t.columnLocked(ids, key)
		replaces := !rule.KeepsTies() || i == 0 || times[i-1] != p.At
		if replaces && c.single && p.Equal(c.newest) {
			continue
		}
		if replaces && p.At <= newest.At {
			g.bytes += c.mark(Replaces)
		}
		g.bytes += c.append(p)
		if p.At >= c.newest.At {
			c.single = replaces
		}
		g.samples++
		if p.At >= newest.At {
			*newest = p
		}
	}
}
