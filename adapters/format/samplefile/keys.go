package samplefile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// keyCellsMax bounds the cells that keyRows holds.
const keyCellsMax = 1 << 16

// keyRows finds the columns that distinguish rows with the same time, such as meter numbers. For a long table it keeps
// a sample of the times, each with all its rows.
type keyRows struct {
	at            []int // the candidate columns
	stringColumns []int // string columns, which always distinguish rows
	rows          []keyRow
	skip          uint64 // times whose hash has one of these bits are skipped
	full          bool
}

type keyRow struct {
	time, group, all uint64   // hashes of the time, of time and strings, and of all cells
	cells            []uint64 // 0 for a missing value
}

func mix(hash uint64, text string) uint64 { return hash*31 + xxhash.Sum64String(text) }

func (k *keyRows) add(time string, cells []string) {
	r := keyRow{time: xxhash.Sum64String(time)}
	if k.full || r.time&k.skip != 0 {
		return
	}
	r.group = r.time
	for _, at := range k.stringColumns {
		r.group = mix(r.group, cells[at])
	}
	for _, cell := range cells {
		r.all = mix(r.all, cell)
	}
	r.cells = make([]uint64, len(k.at))
	for i, at := range k.at {
		if cell := strings.TrimSpace(cells[at]); !isGap(cell) {
			r.cells[i] = xxhash.Sum64String(cell)
		}
	}
	k.rows = append(k.rows, r)
	for len(k.rows)*len(k.at) > keyCellsMax && !k.full {
		k.skip = k.skip<<1 | 1
		if left := func(r keyRow) bool {
			return r.time&k.skip != 0
		}; slices.ContainsFunc(k.rows, func(r keyRow) bool { return !left(r) }) {
			k.rows = slices.DeleteFunc(k.rows, left)
		} else {
			k.full = true
		}
		k.full = k.full || k.skip == ^uint64(0)
	}
}

// shared returns the rows that have the same time and strings as others, and the size of the largest such group. It
// returns none if such rows are the exception, as in the repeated hour at the end of DST. Identical rows count once.
func (k *keyRows) shared() (rows []keyRow, most int) {
	seen, groups := map[uint64]bool{}, map[uint64]int{}
	for _, r := range k.rows {
		if !seen[r.all] {
			seen[r.all] = true
			groups[r.group]++
			most = max(most, groups[r.group])
			rows = append(rows, r)
		}
	}
	all := len(rows)
	rows = slices.DeleteFunc(rows, func(r keyRow) bool { return groups[r.group] == 1 })
	if 2*len(rows) < all {
		return nil, 0
	}
	return rows, most
}

// find returns the fewest columns that distinguish rows with the same time, by values that recur at other times. Among
// equally good columns, those with a suitable name come first; without such a name the result is ambiguous.
func (k *keyRows) find(named func(at int) bool) (keys []int, ambiguous bool) {
	rows, most := k.shared()
	apart := func(columns ...int) int {
		seen := map[uint64]bool{}
		for _, r := range rows {
			hash := r.group
			for _, i := range columns {
				hash = hash*31 + r.cells[i]
			}
			seen[hash] = true
		}
		return len(seen)
	}
	enough := func(count int) bool { return count*10 >= len(rows)*9 }
	type candidate struct{ i, values, rank int }
	var candidates []candidate
	times := map[uint64]bool{}
	for _, r := range rows {
		times[r.time] = true
	}
	for i, at := range k.at {
		values, gaps := map[uint64]bool{}, 0
		for _, r := range rows {
			values[r.cells[i]] = true
			if r.cells[i] == 0 {
				gaps++
			}
		}
		if gaps*10 <= len(rows) && len(values) > 1 && len(values) <= 2*most &&
			(len(values) < len(rows) || len(times) == 1 || named(at)) {
			c := candidate{i, len(values), 1}
			if named(at) {
				c.rank = 0
			}
			candidates = append(candidates, c)
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Or(a.rank-b.rank, a.values-b.values) })
	var found []int
	distinguished := apart()
	for _, c := range candidates {
		if enough(distinguished) {
			break
		}
		if more := apart(append(slices.Clone(found), c.i)...); more > distinguished {
			found, distinguished = append(found, c.i), more
		}
	}
	if len(found) == 0 || !enough(distinguished) {
		return nil, false
	}
	for _, i := range slices.Clone(found) {
		if rest := slices.DeleteFunc(slices.Clone(found), func(other int) bool {
			return other == i
		}); apart(rest...) == distinguished {
			found = rest
		}
	}
	for _, i := range found {
		keys = append(keys, k.at[i])
	}
	first := candidates[slices.IndexFunc(candidates, func(c candidate) bool { return c.i == found[0] })]
	ambiguous = len(found) == 1 && first.rank == 1 && slices.ContainsFunc(candidates, func(c candidate) bool {
		return c.i != first.i && c.values == first.values && enough(apart(c.i))
	})
	return keys, ambiguous
}
