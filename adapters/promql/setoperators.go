package promql

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// isPairwiseSetOperation reports whether an expression is an "and", "or" or "unless" that matches on all labels.
func isPairwiseSetOperation(n *parser.BinaryExpr) bool {
	return n.Op.IsSetOperator() && !n.VectorMatching.On && len(n.VectorMatching.MatchingLabels) == 0
}

// setOperation computes a pairwise set operation in the memory of its operands. It returns nil if one of them is nil.
func setOperation(op parser.ItemType, left, right *seriesSet) *seriesSet {
	if left == nil || right == nil {
		return nil
	}
	left.warnings.Merge(right.warnings)
	if op == parser.LOR {
		keepByMatch(right, left, false)
		left.series = mergeDuplicates(append(left.series, right.series...))
	} else {
		keepByMatch(left, right, op == parser.LAND)
	}
	return left
}

// keepByMatch keeps the values of a set that have a match in another at their step, or those that have none.
func keepByMatch(set, other *seriesSet, wantMatch bool) {
	by := signatureOf(false, nil, reserved...)
	var buf []byte
	partners := make(map[string][]row, len(other.series))
	for _, s := range other.series {
		buf = by(s.labels, buf)
		partners[string(buf)] = append(partners[string(buf)], s.row())
	}
	for _, s := range set.series {
		buf = by(s.labels, buf)
		own, matching := s.row(), partners[string(buf)]
		for i := range own.values {
			if anyHas(matching, own.first+i) != wantMatch {
				own.values[i] = metric.StaleMarker
			}
		}
	}
	set.series = slices.DeleteFunc(set.series, hasNoValues)
}

func anyHas(rows []row, step int) bool {
	for _, r := range rows {
		if r.has(step) {
			return true
		}
	}
	return false
}

// mergeDuplicates joins series that have equal labels, and values at different steps.
func mergeDuplicates(all []*series) (merged []*series) {
	for _, group := range groupsOf(all, signatureOf(false, nil)) {
		if len(group) == 1 {
			merged = append(merged, group[0])
			continue
		}
		rows, first, next := rowsOf(group)
		values := slices.Repeat([]float64{metric.StaleMarker}, next-first)
		for _, r := range rows {
			for i, v := range r.values {
				if !metric.IsStale(v) {
					values[r.first+i-first] = v
				}
			}
		}
		merged = append(merged, group[0].with(group[0].labels, row{first, values}))
	}
	return merged
}
