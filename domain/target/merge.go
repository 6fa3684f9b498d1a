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
	all := Report{DroppedCount: map[string]int{}, Destinations: mergeDestinations(reports)}
	dropped := map[string]Dropped{} // Every node may report all pods of a cluster, so each gets its key only once.
	for _, r := range reports {
		all.Active = append(all.Active, r.Active...)
		for _, d := range r.Dropped {
			dropped[keyOf(d.Job, d.Discovered)] = d
		}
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
	for _, key := range slices.Sorted(maps.Keys(dropped)) {
		all.Dropped = append(all.Dropped, dropped[key])
	}
	return all
}

// compareLabels orders sets of labels by their names and values.
func compareLabels(a, b map[string]string) int {
	if maps.Equal(a, b) {
		return 0
	}
	return strings.Compare(keyOf("", a), keyOf("", b))
}

// keyOf returns a string that sorts by job, and then by the names and values of the labels.
func keyOf(job string, labels map[string]string) string {
	parts := append(make([]string, 0, 1+2*len(labels)), job)
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		parts = append(parts, name, labels[name])
	}
	return strings.Join(parts, "\x00")
}
