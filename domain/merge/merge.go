// Package merge compares the rows of a write with stored samples, and decides what changes. Shards use it for merge
// writes; gateways use it where they can only read. application/importing/DESIGN.md gives the reasons.
package merge

import (
	"cmp"
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Mode is the rule for the rows without an event ID, which never affect a sample that has one. A row with an ID is added
// unless its series has that ID at its timestamp. The numbers are part of the format of commands.
type Mode uint8

// The modes. The zero Mode is no merge.
const (
	// Append adds all rows.
	Append Mode = 1
	// Union adds the k-th copy of a series, timestamp and value unless k copies are stored.
	Union Mode = 2
	// Restore is Union, except that the rows of a timestamp conflict if each side has a value that the other lacks.
	Restore Mode = 3
	// Replace makes the rows the only samples of their timestamp. A row with an ID replaces that event.
	Replace Mode = 4
	// Remove deletes the events with the rows' IDs, whatever their values.
	Remove Mode = 5
	// History is for the samples of a Prometheus, which has one record in a millisecond, and no IDs. A record replaces
	// the samples of its timestamp, unless its millisecond has it. A stale marker replaces nothing.
	History Mode = 6
)

// UsesFilter reports whether the rows of events that are not stored need no read. A Union counts the samples beside
// them.
func (m Mode) UsesFilter() bool { return m == Append || m == Replace }

// Identity tells a row from the others of its series and timestamp.
type Identity struct {
	ID metric.EventID
	// Copy is k for the k-th copy of a value in an input that spans several writes. With 0 the row follows the previous
	// copy in its write. A row adds one sample at most, so the copies of a value must be written in order.
	Copy uint32
}

// Row is a sample, or one of the values in which a payload is stored.
type Row struct {
	Identity

	Series uint32 // index in Stored.Series
	At     metric.Timestamp
	Value  float64
}

// Fate is what became of a row. The numbers are part of the format of outcomes.
type Fate uint8

// The fates.
const (
	// Unknown means that the shard has merged the row, but its response was lost.
	Unknown Fate = 0
	// Added means that the row is a further sample.
	Added Fate = 1
	// Present means that nothing had to change.
	Present Fate = 2
	// Replaced means that the row has replaced or removed samples.
	Replaced Fate = 3
	// Conflict means that the row is not stored, because another value is.
	Conflict Fate = 4
	// Rejected means that the row never reached the comparison.
	Rejected Fate = 5
)

// Result is what a merge reports.
type Result struct {
	Fates       []Fate // one for each row
	Overwritten int    // stored samples that were replaced or removed
	Differing   int    // rows that a Union has added beside stored samples that it lacks
}

// Plan is the decision about a write.
type Plan struct {
	Result

	// Write has the rows to store, by series and time. With Rewrites, they and Kept replace all values of their
	// timestamps.
	Write []Row
	// Kept has values that precede the rows of their timestamps, by series and time. It is empty without Rewrites.
	Kept     []Ties
	Rewrites bool
	// Emptied has a row for each timestamp that loses all values.
	Emptied []Row
}

// Stored is the samples with which rows are compared.
type Stored struct {
	Series []Extent // by Row.Series
	// Read is that of rawdata.SlotReader.
	Read func(rawdata.Query) (_ rawdata.Result, release func(), _ error)
	// Cache spares reads, unless it is nil.
	Cache Cache
	// Filter spares reads too, unless it is nil.
	Filter Filter
}

// Filter knows some events that are not stored.
type Filter interface {
	// Lacks reports true only if the series of a row has no event with its ID and timestamp.
	Lacks(Row) bool
}

// Cache holds the values of some slots.
type Cache interface {
	// Get returns exactly what a read of the slot would, or false. The caller does not change it.
	Get(rawdata.Slot) ([]rawdata.Column, bool)
	// Offer shows what a read has returned, which is valid during the call.
	Offer(rawdata.Slot, []rawdata.Column)
}

// read visits those of the slots that have values.
func (s Stored) read(slots []rawdata.Slot, visit func(rawdata.Slot, []rawdata.Column)) error {
	if s.Cache == nil {
		return rawdata.SlotReader{Read: s.Read, Visit: visit}.ReadBySeries(slots)
	}
	missing := slots[:0]
	for _, slot := range slots {
		if columns, isCached := s.Cache.Get(slot); isCached {
			visit(slot, columns)
		} else {
			missing = append(missing, slot)
		}
	}
	return rawdata.SlotReader{Read: s.Read, Visit: func(slot rawdata.Slot, columns []rawdata.Column) {
		s.Cache.Offer(slot, columns)
		visit(slot, columns)
	}}.ReadBySeries(missing)
}

// Extent is a series that has no values after Newest. The zero Extent has none at all.
type Extent struct {
	Series metric.Series
	Newest metric.Timestamp
}

// Decide returns the plan for rows. It depends only on them and on the stored samples.
func Decide(mode Mode, rows []Row, stored Stored) (Plan, error) {
	p := planner{mode: mode}
	p.Fates = make([]Fate, len(rows))
	p.Write = make([]Row, 0, len(rows))
	inputs := make([]input, len(rows))
	for i := range rows {
		inputs[i] = input{&rows[i], &p.Fates[i]}
	}
	sortStable(inputs, func(a, b input) int { return compareRows(*a.Row, *b.Row) })
	if !mode.UsesFilter() {
		stored.Filter = nil
	}
	slots, spared, byKey := stored.slotsOf(inputs)
	var have []Row
	compare := func(s rawdata.Slot, columns []rawdata.Column) {
		own := byKey[s.Key]
		own = own[sort.Search(len(own), func(i int) bool { return own[i].At >= s.From }):]
		want := takeMillisecond(&own)
		if mode != History && !slices.ContainsFunc(want, input.lacksID) {
			p.eventsOnly(want, columns)
			return
		}
		have = AppendRows(have[:0], want[0].Series, columns...)
		p.millisecond(want, have)
	}
	err := stored.read(slots, compare)
	if err == nil && p.Rewrites { // It rewrites their timestamps too.
		err = stored.read(spared, compare)
	}
	if err != nil {
		return Plan{}, err
	}
	for len(inputs) > 0 {
		if want := takeMillisecond(&inputs); *want[0].fate == Unknown {
			p.millisecond(want, nil)
		}
	}
	sortStable(p.Write, compareRows)
	if !p.Rewrites {
		p.Kept = nil
	}
	sortStable(p.Kept, func(a, b Ties) int { return cmp.Or(cmp.Compare(a.Series, b.Series), cmp.Compare(a.At, b.At)) })
	return p.Plan, nil
}

// slotsOf returns the slots of sorted rows that may have values, and the rows of their series. It sets apart the slots
// whose rows are all new events.
func (s Stored) slotsOf(rows []input) (slots, spared []rawdata.Slot, byKey map[string][]input) {
	byKey = map[string][]input{}
	for len(rows) > 0 {
		number := rows[0].Series
		own := takeWhile(&rows, func(r input) bool { return r.Series == number })
		extent := s.Series[number]
		if extent.Series.IsZero() {
			continue
		}
		slot := rawdata.SlotOf(extent.Series, 0)
		byKey[slot.Key] = own
		for len(own) > 0 && own[0].At.MillisecondStart() <= extent.Newest {
			left := len(own) + len(rows)
			want := takeMillisecond(&own)
			slot.From = want[0].At.MillisecondStart()
			if s.Filter == nil || slices.ContainsFunc(want, s.mayHave) {
				slots = append(slices.Grow(slots, left), slot)
			} else {
				spared = append(slices.Grow(spared, left), slot)
			}
		}
	}
	return slots, spared, byKey
}

// mayHave reports false only for an event that the filter lacks.
func (s Stored) mayHave(row input) bool { return row.lacksID() || !s.Filter.Lacks(*row.Row) }

// takeMillisecond cuts off and returns the rows of the first series and millisecond.
func takeMillisecond(rows *[]input) []input {
	first := (*rows)[0]
	end := first.At.MillisecondStart() + metric.Millisecond
	return takeWhile(rows, func(r input) bool { return r.Series == first.Series && r.At < end })
}

// AppendRows appends stored values as rows of a series.
func AppendRows(rows []Row, series uint32, columns ...rawdata.Column) []Row {
	var ids metric.EventIDReader
	for _, c := range columns {
		for i, value := range c.Values() {
			if id, ok := ids.Read(value); ok {
				rows = append(rows, Row{Identity{ID: id}, series, metric.Timestamp(c.At(i)), value})
			}
		}
	}
	return rows
}

func compareRows(a, b Row) int {
	if a.Series != b.Series {
		return cmp.Compare(a.Series, b.Series)
	}
	return cmp.Compare(a.At, b.At)
}

// sortStable is slices.SortStableFunc for lists that are mostly sorted already.
func sortStable[T any](list []T, compare func(a, b T) int) {
	if !slices.IsSortedFunc(list, compare) {
		slices.SortStableFunc(list, compare)
	}
}

// takeWhile cuts off and returns the first elements for which holds is true.
func takeWhile[T any](list *[]T, holds func(T) bool) (taken []T) {
	n := 0
	for n < len(*list) && holds((*list)[n]) {
		n++
	}
	taken, *list = (*list)[:n:n], (*list)[n:]
	return taken
}
