package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// OwedMax bounds the names and versions of all owed pins together.
const OwedMax = 2 * DaysMax

// ErrOwed rejects an owed pin beyond OwedMax.
var ErrOwed = fault.New(fault.Exhausted, "archive_pins_owed", "too many pins of backups wait for the archive's store")

// OwedPins are the pins of backups that were made while the store was out of reach. Versions rarely change without a
// store, so the pins of one outage share them.
type OwedPins struct {
	Names    []string  `json:"names"`
	Versions []Version `json:"days"`
}

// Index returns the content of the pins.
func (o OwedPins) Index() Index {
	end := DayMin
	if n := len(o.Versions); n > 0 {
		end = o.Versions[n-1].Day + 1
	}
	return Index{State: State{Closing: end, Closed: end, Written: end, Dropped: DayMin, Versions: o.Versions}}
}

// PinsOwed returns the number of owed pins.
func (s State) PinsOwed() (n int) {
	for _, o := range s.Owed {
		n += len(o.Names)
	}
	return n
}

func (s State) owe(pins OwedPins) (State, bool, error) {
	if s.Role != Writer {
		return s, false, ErrReadOnly
	}
	next := s.pinned(pins.Names) // The change may be a repetition.
	if last := len(next.Owed) - 1; last >= 0 && slices.Equal(next.Owed[last].Versions, pins.Versions) {
		next.Owed[last].Names = append(next.Owed[last].Names, pins.Names...)
	} else {
		next.Owed = append(next.Owed, pins)
	}
	size := 0
	for _, o := range next.Owed {
		size += len(o.Names) + len(o.Versions)
	}
	if size > OwedMax {
		return s, false, ErrOwed
	}
	return next, true, nil
}

// pinned returns the state with a copy of its owed pins that lacks the named ones.
func (s State) pinned(names []string) State {
	var left []OwedPins
	for _, o := range s.Owed {
		o.Names = slices.DeleteFunc(slices.Clone(o.Names), func(n string) bool { return slices.Contains(names, n) })
		if len(o.Names) > 0 {
			left = append(left, o)
		}
	}
	s.Owed = left
	return s
}
