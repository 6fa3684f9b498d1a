package model

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// repeatsMax bounds the earlier attempts of an edit that the search lets take effect.
const repeatsMax = 2

// history is edits of one metric that may have overlapped, and its samples before and after them.
type history struct {
	before, after cells
	edits         []*edit
	closed        time.Time // earlier days may be closed
}

// cells has a key for each cell that was ever seen or written.
func (h history) cells() cells {
	all := maps.Clone(h.before)
	maps.Copy(all, h.after)
	for _, e := range h.edits {
		maps.Copy(all, e.rows)
	}
	return all
}

// check expects that each cell is linearizable, and that the reported counts fit the orders that explain the cells.
func (h history) check() error {
	totals := map[*edit]*bounds{}
	for _, e := range h.edits {
		totals[e] = &bounds{}
	}
	var growth int
	var repeats bounds
	for c := range h.cells() {
		s := h.newSearch(c)
		if !s.explains(h.before[c]) {
			return fmt.Errorf("wrong samples: %v had %v and has %v, which no order of these explains:%v",
				c, h.before[c], h.after[c], s)
		}
		growth += len(h.after[c]) - len(h.before[c])
		for _, a := range s.actions {
			switch {
			case a.isRepeat:
				repeats.add(*a.possible)
			case a.unknown == 0 && a.possible.most[conflicts] == 0 && slices.Contains(a.conflicted, c):
				return fmt.Errorf("wrong count: %v names a conflict of %v, which has none", a.edit, c)
			default:
				totals[a.edit].add(*a.possible)
			}
		}
	}
	// Each of two imports may have added a row, but not both.
	sum := repeats
	for _, e := range h.edits {
		if err := e.check(*totals[e]); err != nil {
			return fmt.Errorf("wrong count: %v %w", e, err)
		}
		if n, isKnown := e.growth(); isKnown {
			sum.add(bounds{counts{grown: n}, counts{grown: n}})
		} else {
			sum.add(*totals[e])
		}
	}
	if growth < sum.least[grown] || growth > sum.most[grown] {
		return fmt.Errorf("wrong count: the samples have grown by %d, but by %d to %d according to %v",
			growth, sum.least[grown], sum.most[grown], h.edits)
	}
	return nil
}

// action is an edit's part in one cell.
type action struct {
	*edit

	isRepeat bool    // an attempt without a response, which takes effect at any later time, or never
	possible *bounds // over all orders that explain the cell
}

// search tries all orders of the actions of a cell in which none overtakes one that ended before it began.
type search struct {
	history

	cell     cell
	actions  []action
	taken    []byte // 1 for each action in the order so far
	contents []content
	known    map[position]bool
}

type position struct {
	taken   string
	content int // index in contents
}

func (h history) newSearch(c cell) *search {
	s := &search{history: h, cell: c, known: map[position]bool{}}
	for _, e := range h.edits {
		if !e.touches(c) {
			continue
		}
		s.actions = append(s.actions, action{edit: e})
		if !e.once {
			for range min(e.failures+min(e.unknown, 1), repeatsMax) {
				s.actions = append(s.actions, action{edit: e, isRepeat: true, possible: &bounds{}})
			}
		}
	}
	s.taken = make([]byte, len(s.actions))
	return s
}

// explains reports whether the remaining actions can lead from a content to the final one.
func (s *search) explains(have content) bool {
	at := s.positionOf(have)
	if found, isKnown := s.known[at]; isKnown {
		return found
	}
	var due time.Time // the first end of an action that must still be taken
	for i, a := range s.actions {
		if s.taken[i] == 0 && !a.isRepeat && (due.IsZero() || a.ended.Before(due)) {
			due = a.ended
		}
	}
	found := due.IsZero() && slices.Equal(have, s.after[s.cell])
	for i, a := range s.actions {
		if s.taken[i] == 1 || (!due.IsZero() && a.began.After(due)) {
			continue
		}
		s.taken[i] = 1
		for _, e := range s.effects(a, have) {
			if s.explains(e.content) {
				found = true
				if s.actions[i].possible == nil {
					s.actions[i].possible = &bounds{e.counts, e.counts}
				}
				s.actions[i].possible.include(e.counts)
			}
		}
		s.taken[i] = 0
	}
	s.known[at] = found
	return found
}

func (s *search) positionOf(have content) position {
	i := slices.IndexFunc(s.contents, func(c content) bool { return slices.Equal(c, have) })
	if i < 0 {
		i = len(s.contents)
		s.contents = append(s.contents, have)
	}
	return position{string(s.taken), i}
}

type effect struct {
	content content
	counts  counts
}

// effects returns what an action can do to a content.
func (s *search) effects(a action, have content) []effect {
	rows := a.rows[s.cell]
	after, n := a.mode.apply(have, rows)
	n[grown] = len(after) - len(have)
	switch {
	case a.mode == reading && !slices.Equal(have, rows), a.isRepeat && slices.Equal(have, after):
		return nil
	case a.atLimit && a.kind == crowd && len(have) == 0:
		return []effect{{after, n}, {have, counts{rejected: len(rows)}}}
	case a.outcome.closed && s.cell.micros < s.closed.UnixMicro():
		unchanged := counts{present: n[present], conflicts: n[conflicts], rejected: n[added] + n[replaced]}
		return []effect{{after, n}, {have, unchanged}}
	}
	return []effect{{after, n}}
}

func (s *search) String() string {
	var text strings.Builder
	for _, a := range s.actions {
		if !a.isRepeat {
			fmt.Fprintf(&text, "\n%v: %.200s", a.edit, fmt.Sprint(a.rows[s.cell]))
		}
	}
	return text.String()
}
