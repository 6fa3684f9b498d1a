package shardfile

import (
	"cmp"
	"slices"
)

const (
	// mergeRunsMin is the number of runs of similar size that are worth a merge.
	mergeRunsMin = 4
	// mergeRowsMax bounds a merged run, and so the time that the shard's flush waits for it.
	mergeRowsMax = 1 << 24
	// mergeSimilar is how much larger a run may be than the largest later one to be merged with it. So merged runs are
	// merged again only when there are mergeRunsMin of them, and a row is copied a logarithmic number of times.
	mergeSimilar = 1.5
	// stepRowsMax and stepWindowsMax bound one step. When the file is copied only the latter applies.
	stepRowsMax    = 1 << 22
	stepWindowsMax = 64
)

// ChooseMerges returns the runs to merge next, of at most stepWindowsMax windows. Each element has runs of one window,
// consecutive in the log: at least two, or one that has not the form of the file's format yet. With all their sizes do not matter.
func ChooseMerges(runs []Run, format Format, all bool) (merges [][]Run) {
	sorted := slices.SortedFunc(slices.Values(runs), compareRuns)
	for len(sorted) > 0 && len(merges) < stepWindowsMax {
		n := 1
		for n < len(sorted) && sorted[n].Day == sorted[0].Day && sorted[n].Days == sorted[0].Days {
			n++
		}
		chosen := chooseRuns(withBarriers(sorted[:n], runs), all)
		if i := slices.IndexFunc(sorted[:n], func(r Run) bool { return r.Form != format.form() }); i >= 0 && chosen == nil {
			chosen = sorted[i : i+1]
		}
		sorted = sorted[n:]
		if len(chosen) > 0 {
			merges = append(merges, chosen)
		}
	}
	return merges
}

// FirstStep returns the first of merges that together have about stepRowsMax rows.
func FirstStep(merges [][]Run) [][]Run {
	rows := int64(0)
	for i, runs := range merges {
		if rows += RowsOf(runs); rows >= stepRowsMax {
			return merges[:i+1]
		}
	}
	return merges
}

// RowsOf returns the number of samples in runs.
func RowsOf(runs []Run) (rows int64) {
	for _, r := range runs {
		rows += r.Rows
	}
	return rows
}

// withBarriers divides the runs of a window, ascending by generation, at overlapping runs of windows of another width.
// Merging across one would change the order of the log.
func withBarriers(window, all []Run) (parts [][]Run) {
	from, to := window[0].Day, window[0].Day+window[0].Days
	var barriers []int64
	for _, r := range all {
		if r.Days != window[0].Days && r.Day < to && r.Day+r.Days > from {
			barriers = append(barriers, r.Gen)
		}
	}
	slices.Sort(barriers)
	for len(window) > 0 {
		n := len(window)
		if i, _ := slices.BinarySearch(barriers, window[0].Gen+1); i < len(barriers) {
			n, _ = slices.BinarySearchFunc(window, barriers[i], func(r Run, gen int64) int { return cmp.Compare(r.Gen, gen) })
		}
		n = max(n, 1)
		parts = append(parts, window[:n])
		window = window[n:]
	}
	return parts
}

// chooseRuns returns the runs of a window to merge, nil for none.
func chooseRuns(parts [][]Run, all bool) []Run {
	for _, runs := range parts {
		choose := chooseSimilar
		if all {
			choose = chooseAll
		}
		if chosen := choose(runs); chosen != nil {
			return chosen
		}
	}
	return nil
}

// chooseAll returns the oldest runs that fit one merge.
func chooseAll(runs []Run) []Run {
	for first := range runs {
		rows, last := runs[first].Rows, first+1
		for last < len(runs) && rows+runs[last].Rows <= mergeRowsMax {
			rows += runs[last].Rows
			last++
		}
		if last-first > 1 {
			return runs[first:last]
		}
	}
	return nil
}

// chooseSimilar returns the newest runs of similar size, or nil if there are too few.
func chooseSimilar(runs []Run) []Run {
	for last := len(runs); last >= mergeRunsMin; last-- {
		largest := runs[last-1].Rows
		rows, first := largest, last-1
		for first > 0 && float64(runs[first-1].Rows) <= mergeSimilar*float64(largest) && rows+runs[first-1].Rows <= mergeRowsMax {
			first--
			rows, largest = rows+runs[first].Rows, max(largest, runs[first].Rows)
		}
		if last-first >= mergeRunsMin {
			return runs[first:last]
		}
	}
	return nil
}
