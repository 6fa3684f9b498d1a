package rule

import (
	"cmp"
	"slices"
)

// Report is what a node knows of rules.
type Report struct {
	Groups        []GroupStatus // all of its configuration; those that it evaluates have its name in Node
	Alertmanagers []string      // the URLs to which it sends alerts
	Unsent        string        // why none of them takes what it sends; "" if one does
}

// Merge returns what several nodes know together: each group once, by file and name, as the node sees it that has evaluated it last.
func Merge(reports ...Report) Report {
	var all Report
	for _, r := range reports {
		all.Groups = append(all.Groups, r.Groups...)
		all.Alertmanagers = append(all.Alertmanagers, r.Alertmanagers...)
		all.Unsent = cmp.Or(all.Unsent, r.Unsent)
	}
	same := func(a, b GroupStatus) int { return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Name, b.Name)) }
	slices.SortStableFunc(all.Groups, func(a, b GroupStatus) int {
		return cmp.Or(same(a, b), b.LastEvaluation.Compare(a.LastEvaluation))
	})
	all.Groups = slices.CompactFunc(all.Groups, func(a, b GroupStatus) bool { return same(a, b) == 0 })
	slices.Sort(all.Alertmanagers)
	all.Alertmanagers = slices.Compact(all.Alertmanagers)
	return all
}
