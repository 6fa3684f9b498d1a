package rule

import (
	"cmp"
	"slices"
)

// Report is one node's status of rules.
type Report struct {
	Groups        []GroupStatus // all configured groups; those that the node evaluates have its ID in Node
	Alertmanagers []string      // the URLs to which it sends alerts
	Unsent        string        // why none of them accepts alerts; "" if one does
}

// Merge combines the reports of several nodes. Each group appears once, sorted by file and name, with the status from
// the node that evaluated it last.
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
