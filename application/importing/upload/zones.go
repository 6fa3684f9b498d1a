package upload

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// Zones differ by quarter hours. shiftMax of them is the largest offset from UTC, and less than a daily period.
	quarter    = 15 * minute
	hourShift  = 4
	shiftMax   = 14 * hourShift
	shiftReach = shiftMax * quarter

	// probeMetricsMax and probesMax bound the metrics that checkZones reads, and the samples of one read.
	probeMetricsMax = 8
	probesMax       = 10_000
	// zoneValuesMin is the number of distinct values from which equal samples in another zone are no chance.
	zoneValuesMin = 3
	// zoneChangesMax is the number of changes of value from which they are none even among rows that are stored as
	// they are.
	zoneChangesMax = 20
)

// probe is a stored sample that may be a row of the input in another zone.
type probe struct {
	row

	// hasRow says, for each shift plus shiftMax, whether the input has the sample so many quarter hours earlier.
	hasRow [2*shiftMax + 1]bool
	// isChange says that the value differs from the previous one of its series, so that a match is evidence.
	isChange bool
	source   uint32 // of a matching row
}

func (p *probe) matches(shift int) bool {
	return max(shift, -shift) <= shiftMax && p.hasRow[shift+shiftMax]
}

// probeKey is what a sample keeps in every zone.
type probeKey struct {
	slot // with the time within a quarter hour

	value float64
}

func probeKeyOf(r row) probeKey {
	s := slotOf(r)
	s.at = (s.at%quarter + quarter) % quarter
	return probeKey{s, r.Value}
}

// probeSet is the result of one read, in order of time.
type probeSet struct {
	probes []*probe
	// isAround says that the read reaches beyond a short input, whose copy may lie wholly beside it.
	isAround bool
}

// checkZones stops if local times are stored already in another zone: the server has the values of the rows a constant
// number of quarter hours away, at times at which the input lacks them.
func (u *upload) checkZones(ctx context.Context, p *part) error {
	id := u.identity
	if id.Zone == nil || id.IsNew || id.Adds || id.Moves || p.times.IsEmpty() {
		return nil
	}
	sets, err := u.readProbes(ctx, p)
	if err != nil || len(sets) == 0 {
		return err
	}
	if err := matchProbes(p, sets); err != nil {
		return err
	}
	for _, set := range sets {
		if stop := set.judge(p.times, id.Zone); stop != nil {
			return stop
		}
	}
	return nil
}

// readProbes reads the first stored samples of the input's series.
func (u *upload) readProbes(ctx context.Context, p *part) (sets []probeSet, err error) {
	read := func(selection guess.Selection, isAround bool) error {
		set := probeSet{isAround: isAround}
		err := u.target.Scan(ctx, selection, probesMax, asRows(func(stored row) {
			if p.numbers[stored.Series.Key()] > 0 && metric.IsFinite(stored.Value) {
				set.probes = append(set.probes, &probe{row: stored})
			}
		}))
		if len(set.probes) > 0 {
			slices.SortStableFunc(set.probes, func(a, b *probe) int { return cmp.Compare(a.At, b.At) })
			set.markChanges()
			sets = append(sets, set)
		}
		return err
	}
	selections := p.selections()
	for _, s := range selections[:min(len(selections), probeMetricsMax)] {
		if err = read(s, false); err == nil && s.To-s.From < shiftReach {
			s.From, s.To = max(s.From-shiftReach, metric.TimestampMin), min(s.To+shiftReach, metric.TimestampMax)
			err = read(s, true)
		}
		if err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// markChanges sets isChange. The first sample of a series counts unless the series is constant, since events often
// have a series each.
func (s probeSet) markChanges() {
	first, last := map[string]*probe{}, map[string]*probe{}
	for _, p := range s.probes {
		key := p.Series.Key()
		if previous := last[key]; previous == nil {
			p.isChange, first[key] = true, p
		} else {
			p.isChange = p.Value != previous.Value
			first[key].isChange = p.isChange || (previous != first[key] && first[key].isChange)
		}
		last[key] = p
	}
}

// matchProbes sets hasRow.
func matchProbes(p *part, sets []probeSet) error {
	var lists [][]*probe
	index, times := map[probeKey][]*probe{}, metric.NoTime
	for _, set := range sets {
		lists = append(lists, set.probes)
	}
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b *probe) int { return cmp.Compare(a.At, b.At) })
	for _, one := range all {
		key := probeKeyOf(one.row)
		index[key] = append(index[key], one)
		times = times.Hull(metric.Between(one.At-shiftReach, one.At+shiftReach))
	}
	return p.each(func(r row) error {
		if !times.Contains(int64(r.At)) {
			return nil
		}
		near := index[probeKeyOf(r)]
		near = near[sort.Search(len(near), func(i int) bool { return near[i].At >= r.At-shiftReach }):]
		for _, one := range near {
			if one.At > r.At+shiftReach {
				break
			}
			one.hasRow[(one.At-r.At)/quarter+shiftMax] = true
			one.source = r.Source
		}
		return nil
	})
}

// fit is how well a shift explains the probes that the input lacks at their own times.
type fit struct {
	shift           int
	first           *probe // that it explains
	changes, misses int
	values          map[float64]bool // up to zoneValuesMin
	unshifted       int              // changes that only the input's own times explain
	beside          int              // probes whose row would lie outside the input's time range
}

// fitOf follows the probes in order of time. The shift may change by an hour with the clocks, at the cost of a miss.
func (s probeSet) fitOf(shift int, times metric.Interval) fit {
	f, current := fit{shift: shift, values: map[float64]bool{}}, shift
	for _, p := range s.probes {
		switch {
		case p.matches(0):
			if p.isChange && !p.matches(current) {
				f.unshifted++
			}
		case p.matches(current):
			f.first = cmp.Or(f.first, p)
			if p.isChange {
				f.changes++
			}
			if len(f.values) < zoneValuesMin {
				f.values[p.Value] = true
			}
		case !times.Contains(int64(p.At - metric.Timestamp(current)*quarter)):
			f.beside++
		default:
			f.misses++
			others := []int{shift, shift - hourShift, shift + hourShift}
			if i := slices.IndexFunc(others, p.matches); i >= 0 && f.first != nil {
				current = others[i]
			}
		}
	}
	return f
}

func (f fit) isConvincing() bool {
	return len(f.values) >= zoneValuesMin && f.changes >= min(zoneValuesMin+f.unshifted, zoneChangesMax) &&
		4*f.misses <= f.changes
}

// judge returns the stop for the shift that fits best, or nil. It prefers a first import in UTC.
func (s probeSet) judge(times metric.Interval, zone *time.Location) *inbound.DoublingError {
	if s.isAround && slices.ContainsFunc(s.probes, func(p *probe) bool { return p.matches(0) }) {
		return nil // The input overlaps the stored rows in their own zone.
	}
	var best fit
	var storedOffset time.Duration
	for shift := -shiftMax; shift <= shiftMax; shift++ {
		f := s.fitOf(shift, times)
		if !f.isConvincing() {
			continue
		}
		_, seconds := f.row().At.Time().In(zone).Zone()
		offset := time.Duration(seconds)*time.Second - time.Duration(shift)*15*time.Minute
		if s.isAround && (f.misses+f.beside > 0 || (offset != 0 && s.adjoins(times))) {
			continue
		}
		if best.first == nil || offset == 0 || (storedOffset != 0 && f.changes-f.misses > best.changes-best.misses) {
			best, storedOffset = f, offset
		}
	}
	if best.first == nil {
		return nil
	}
	stop := &inbound.DoublingError{Doubling: inbound.OtherZone, StoredOffset: storedOffset}
	note(&stop.Matches, best.row(), best.first.row)
	return stop
}

// row returns that of the first probe that the shift explains.
func (f fit) row() row {
	r := f.first.row
	r.At -= metric.Timestamp(f.shift) * quarter
	r.Source = f.first.source
	return r
}

// adjoins reports whether an input continues the probes at their own pace, or they continue it, as periodic data does.
func (s probeSet) adjoins(times metric.Interval) bool {
	var step metric.Timestamp
	for i, p := range s.probes[1:] {
		step = max(step, p.At-s.probes[i].At)
	}
	gap := max(times.First()-s.probes[len(s.probes)-1].At, s.probes[0].At-times.Last())
	return gap > 0 && gap <= step
}
