package rawdata

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// SlotReadSamplesMax bounds the samples of a read that covers several slots.
	SlotReadSamplesMax = 1 << 18
	// slotsPerReadMax bounds the keys in a query.
	slotsPerReadMax = 10_000
	// scatteredMin is the time between the slots of a read from which it is worth skipping the samples between them.
	scatteredMin = 60 * 1000 * metric.Millisecond
)

// Slot is what one series has in the 1,000 microseconds from a time on, usually a millisecond.
type Slot struct {
	Metric metric.Metric
	Key    string
	From   metric.Timestamp
}

// SlotOf returns the slot of a series that begins at from.
func SlotOf(series metric.Series, from metric.Timestamp) Slot {
	return Slot{Metric: series.Name(), Key: series.Key(), From: from}
}

// SlotReader reads the slots on which a write depends.
//
// The slots may lie years apart, and a cursor would read all samples between them while the write, or in the state
// machine the whole shard, waits. So it names the slots to storage, and halves their list if the result is too large.
type SlotReader struct {
	Read func(Query) (_ Result, release func(), _ error)
	// Visit gets each slot that has values. They are valid during the call.
	Visit func(Slot, []Column)
}

// ReadAll visits distinct slots, which it sorts.
func (r SlotReader) ReadAll(slots []Slot) error {
	slices.SortFunc(slots, func(a, b Slot) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Key, b.Key))
	})
	for some := range slices.Chunk(slots, slotsPerReadMax) {
		if err := r.readHalving(some); err != nil {
			return err
		}
	}
	return nil
}

// ReadBySeries is ReadAll, in any order, for slots that are grouped by series. They are usually dense, and then need
// one read, however many a series has.
func (r SlotReader) ReadBySeries(slots []Slot) error {
	if len(slots) > 0 && len(firstOfEachSeries(slots)) <= slotsPerReadMax {
		if err := r.readOnce(slots); err == nil || fault.KindOf(err) != fault.Unprocessable {
			return err
		}
	}
	return r.ReadAll(slots)
}

// firstOfEachSeries omits the slots that follow one of their series.
func firstOfEachSeries(slots []Slot) (first []Slot) {
	for i, s := range slots {
		if i == 0 || s.Key != slots[i-1].Key {
			first = append(first, s)
		}
	}
	return first
}

func (r SlotReader) readHalving(slots []Slot) error {
	err := r.readOnce(slots)
	half := len(slots) / 2
	if err == nil || half == 0 || fault.KindOf(err) != fault.Unprocessable {
		return err
	}
	if err := r.readHalving(slots[:half]); err != nil {
		return err
	}
	return r.readHalving(slots[half:])
}

func (r SlotReader) readOnce(slots []Slot) error {
	q, err := slotQuery(slots)
	if err != nil {
		return err
	}
	result, release, err := r.Read(q)
	if err != nil {
		return err
	}
	defer release()
	byKey := map[string][]Column{}
	for _, found := range slices.Concat(result...) {
		if found.IsDeferred() {
			return ErrTooMany
		}
		byKey[found.Series.Key()] = found.Columns
	}
	var columns []Column
	for _, s := range slots {
		columns = columns[:0]
		for _, c := range byKey[s.Key] {
			lo := c.From(0, int64(s.From))
			if hi := c.From(lo, int64(s.From+metric.Millisecond)); lo < hi {
				columns = append(columns, c.Slice(lo, hi))
			}
		}
		if len(columns) > 0 {
			r.Visit(s, columns)
		}
	}
	return nil
}

func slotQuery(slots []Slot) (Query, error) {
	first, last := slots[0].From, slots[0].From
	for _, s := range slots {
		first = min(first, s.From)
		last = max(last, s.From)
	}
	span, errRange := calendar.NewTimeRange(&first, new(last+tailOffset))
	keys := map[metric.Metric][]string{}
	for _, s := range firstOfEachSeries(slots) {
		keys[s.Metric] = append(keys[s.Metric], s.Key)
	}
	var times map[metric.Metric]map[string]SlotTimes
	if last-first >= scatteredMin {
		times = timesOf(slots)
	}
	selectors := make([]Selector, 0, len(keys))
	for name, some := range keys {
		slices.Sort(some)
		selectors = append(
			selectors,
			Selector{Metric: name, Range: span, Keys: slices.Compact(some), Slots: times[name]},
		)
	}
	q, err := NewQuery(selectors...)
	if len(slots) > 1 {
		q = q.Deferring(SlotReadSamplesMax)
	}
	return q, cmp.Or(errRange, err)
}

// timesOf returns the times of slots by metric and key.
func timesOf(slots []Slot) map[metric.Metric]map[string]SlotTimes {
	all := map[metric.Metric]map[string]SlotTimes{}
	for len(slots) > 0 {
		s := slots[0]
		if all[s.Metric] == nil {
			all[s.Metric] = map[string]SlotTimes{}
		}
		times := all[s.Metric][s.Key]
		for ; len(slots) > 0 && slots[0].Key == s.Key; slots = slots[1:] {
			times = append(times, int64(slots[0].From))
		}
		all[s.Metric][s.Key] = times
	}
	for _, byKey := range all {
		for _, times := range byKey {
			slices.Sort(times)
		}
	}
	return all
}
