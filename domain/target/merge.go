package target

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Merge combines the reports of several nodes. Each target appears once, sorted by job and URL, with the status from
// the node that scraped it last.
func Merge(reports ...Report) Report {
	all := Report{DroppedCount: map[string]int{}}
	for _, r := range reports {
		all.Active = append(all.Active, r.Active...)
		all.Dropped = append(all.Dropped, r.Dropped...)
		for job, count := range r.DroppedCount {
			all.DroppedCount[job] = max(all.DroppedCount[job], count)
		}
	}
	same := func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.URL, b.URL), compareLabels(a.Labels, b.Labels))
	}
	slices.SortStableFunc(all.Active, func(a, b Status) int {
		return cmp.Or(same(a, b), b.LastScrape.Compare(a.LastScrape))
	})
	all.Active = slices.CompactFunc(all.Active, func(a, b Status) bool { return same(a, b) == 0 })
	gone := func(a, b Dropped) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), compareLabels(a.Discovered, b.Discovered))
	}
	slices.SortStableFunc(all.Dropped, gone)
	all.Dropped = slices.CompactFunc(all.Dropped, func(a, b Dropped) bool { return gone(a, b) == 0 })
	return all
}

// compareLabels orders sets of labels by their names and values.
func compareLabels(a, b map[string]string) int {
	if maps.Equal(a, b) {
		return 0
	}
	list := func(labels map[string]string) (pairs []string) {
		for _, name := range slices.Sorted(maps.Keys(labels)) {
			pairs = append(pairs, name, labels[name])
		}
		return pairs
	}
	return slices.CompareFunc(list(a), list(b), strings.Compare)
}
