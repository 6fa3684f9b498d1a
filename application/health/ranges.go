package health

import (
	"fmt"
	"math"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// advisedSamples is how many samples a range should have, as in charts.
const advisedSamples = 4

// RangeReport is the result of checking the ranges of rules.
type RangeReport struct {
	Short     []ShortRange
	Unchecked []string // names the ranges whose queries keep failing
}

// ShortRange is a range of a rule in which some series have too few samples.
type ShortRange struct {
	Rule   string
	Range  rule.ChangeRange
	Sparse rule.Sparseness
}

// RangesTooShort describes the first short range, and names the next.
func RangesTooShort(report *RangeReport) string {
	var parts, others []string
	for i, r := range report.Short {
		if i > 0 {
			others = append(others, r.Range.Selector+" of "+r.Rule)
			continue
		}
		parts = append(parts,
			fmt.Sprintf("the rule %s misses %d series, such as %s, with too few samples in %s",
				r.Rule, r.Sparse.Series, r.Sparse.Slowest, r.Range.Selector),
			fmt.Sprintf("lengthen that range to %.0fm", math.Ceil(advisedSamples*r.Sparse.Gap.Minutes())))
	}
	if len(others) > 0 {
		parts = append(parts, "also too short: "+first(others))
	}
	if len(report.Unchecked) > 0 {
		parts = append(parts,
			"the check for too few samples fails for "+first(report.Unchecked)+"; the log has the error")
	}
	return strings.Join(parts, "; ")
}
