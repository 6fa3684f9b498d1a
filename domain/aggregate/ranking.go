package aggregate

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Ranking keeps the Count groups whose first aggregation is greatest or, if Least is set, smallest, in that order. Ties
// are broken by tags, and groups with a null value come last. With windows, groups are ranked by the aggregation over
// the whole range.
type Ranking struct {
	Count int
	Least bool
}

// NewRanking checks count; field names it in the error.
func NewRanking(field string, count int, least bool) (Ranking, error) {
	if count < 1 || count > CellsMax {
		return Ranking{}, fault.Field(field, "is "+strconv.Itoa(count), "1 to "+strconv.Itoa(CellsMax))
	}
	return Ranking{Count: count, Least: least}, nil
}

// rank returns the groups that the ranking keeps, in ranked order; values has one value per group. It allocates memory
// only for the groups that it keeps.
func (r Ranking) rank(groups []Group, values []Value) []Group {
	compare := func(i, j int) int {
		a, b := &values[i], &values[j]
		if a.Null != b.Null {
			if b.Null {
				return -1
			}
			return 1
		}
		byValue := cmp.Compare(b.Number, a.Number)
		if r.Least {
			byValue = -byValue
		}
		if a.Null {
			byValue = 0
		}
		return cmp.Or(byValue, slices.Compare(groups[i].Tags, groups[j].Tags))
	}
	best := make([]int, 0, min(2*r.Count, len(groups)))
	full := false // the Count best so far come first, in order
	for i := range groups {
		if full && compare(i, best[r.Count-1]) > 0 {
			continue
		}
		best = append(best, i)
		if len(best) == 2*r.Count {
			slices.SortFunc(best, compare)
			best, full = best[:r.Count], true
		}
	}
	slices.SortFunc(best, compare)
	kept := make([]Group, 0, min(r.Count, len(best)))
	for _, i := range best[:cap(kept)] {
		kept = append(kept, groups[i])
	}
	return kept
}
