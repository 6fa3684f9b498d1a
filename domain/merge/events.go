package merge

import (
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Ties are the stored values of one series and timestamp, including those that carry event IDs.
type Ties struct {
	Series uint32
	At     metric.Timestamp
	Values []float64
}

// eventsOnly decides about the rows of a millisecond if they all have IDs. Dates as times put all events of a day into
// one timestamp, so it builds no rows of the stored values.
func (p *planner) eventsOnly(want []input, columns []rawdata.Column) {
	for len(want) > 0 {
		at := want[0].At
		var pieces [][]float64
		for _, c := range columns {
			from := c.From(0, int64(at))
			if to := c.From(from, int64(at)+1); from < to {
				pieces = append(pieces, c.Values()[from:to])
			}
		}
		var stored []float64
		if len(pieces) == 1 {
			stored = pieces[0]
		} else {
			stored = slices.Concat(pieces...)
		}
		p.tiedEvents(takeWhile(&want, func(r input) bool { return r.At == at }), stored)
	}
}

// tiedEvents decides about the events of one timestamp. It does not change stored.
func (p *planner) tiedEvents(want []input, stored []float64) {
	have, places, hasPlain := findEvents(want, stored)
	all := p.join(want, slices.Clone(have))
	if !slices.ContainsFunc(want, input.changes) {
		return
	}
	if p.mode != Remove {
		p.Write = append(p.Write, all[len(have):]...)
	}
	if p.mode == Union && hasPlain {
		p.Differing += len(all) - len(have)
	}
	if p.mode == Append || p.mode == Union || len(stored) == 0 {
		return
	}
	kept := Ties{Series: want[0].Series, At: want[0].At}
	if p.mode == Remove {
		kept.Values = without(stored, places)
	} else {
		kept.Values = slices.Clone(stored)
		for i, place := range places {
			kept.Values[place.number] = all[i].Value
		}
	}
	if len(kept.Values) == 0 {
		p.Emptied = append(p.Emptied, *want[0].Row)
		return
	}
	p.Kept = append(p.Kept, kept)
	p.Rewrites = p.Rewrites || slices.ContainsFunc(want, func(w input) bool { return *w.fate == Replaced })
}

// place has the indexes of an event's first value and of its number, which is its last.
type place struct{ first, number int }

// findEvents returns the stored events that have the ID of a row, in their order, and whether a value has no ID.
func findEvents(want []input, stored []float64) (found []Row, places []place, hasPlain bool) {
	ids := make(map[metric.EventID]bool, len(want))
	var filter idFilter
	var marks []float64
	for _, w := range want {
		ids[w.ID] = true
		marks = metric.AppendEventID(marks[:0], w.ID)
		filter.add(marks)
	}
	var reader metric.EventIDReader
	first := 0
	for i, value := range stored {
		if metric.IsEventIDPart(value) {
			continue
		}
		hasPlain = hasPlain || first == i
		if filter.mayHave(stored[first:i]) {
			var id metric.EventID
			for _, part := range stored[first : i+1] {
				id, _ = reader.Read(part)
			}
			if ids[id] {
				found = append(found, Row{Identity{ID: id}, want[0].Series, want[0].At, value})
				places = append(places, place{first, i})
			}
		}
		first = i + 1
	}
	return found, places, hasPlain
}

// without returns a copy of values without the events at these places.
func without(values []float64, places []place) []float64 {
	kept := make([]float64, 0, len(values))
	next := 0
	for _, p := range places {
		kept = append(kept, values[next:p.first]...)
		next = p.number + 1
	}
	return append(kept, values[next:]...)
}

const idFilterBits = 13

// idFilter is a Bloom filter over the values that carry IDs, so that most stored IDs need not be decoded.
type idFilter [1 << idFilterBits / 64]uint64

func (f *idFilter) add(marks []float64) {
	bit := bitOf(marks)
	f[bit/64] |= 1 << (bit % 64)
}

func (f *idFilter) mayHave(marks []float64) bool {
	bit := bitOf(marks)
	return f[bit/64]&(1<<(bit%64)) != 0
}

func bitOf(marks []float64) uint64 {
	const goldenRatio = 0x9E3779B97F4A7C15
	var hash uint64
	for _, mark := range marks {
		hash = (hash ^ math.Float64bits(mark)) * goldenRatio
	}
	return hash >> (64 - idFilterBits)
}
