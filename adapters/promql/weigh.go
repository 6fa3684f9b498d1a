package promql

import (
	"strings"

	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// patternWeights adds up patterns. Each matcher is compiled by Prometheus' parser, and again for each branch of its
// selection.
type patternWeights struct {
	parsed, selected int64
	furtherBranches  int
}

// addLabel counts the branches that branchesOf makes for the label of a matcher.
func (w *patternWeights) addLabel(label string) {
	if mayBeNameTag(label) {
		w.furtherBranches = max(w.furtherBranches, strings.Count(label, exportedPrefix))
	}
}

func (w *patternWeights) addMatcher(pattern string) {
	w.parsed += weight.OfPattern(pattern)
	w.selected += weight.OfMatcher(pattern)
}

// total returns the weight while so many syntax trees exist.
func (w *patternWeights) total(trees int) int64 {
	return int64(trees)*min(w.parsed, weight.PatternsMax) +
		int64(1+w.furtherBranches)*min(w.selected, weight.PatternsMax)
}

// WeighPatterns returns the weight of the patterns in a query or a selector, which may be invalid. It only tokenizes
// the text.
func WeighPatterns(text string) int64 {
	if len(text) > QueryBytesMax || !strings.ContainsAny(text, "\"'`") {
		return 0
	}
	var weights patternWeights
	depths := []int{0} // of the subqueries within each open parenthesis
	deepest := 0
	lexer := parser.Lex(text)
	var previous parser.ItemType
	var item parser.Item // it escapes, and as a loop variable would be allocated for each token
	for {
		lexer.NextItem(&item)
		switch inner := len(depths) - 1; {
		case item.Typ == parser.EOF, item.Typ == parser.ERROR:
			return weights.total(1 + deepest) // each level of subqueries parses the whole query
		case item.Typ == parser.COMMENT:
			continue
		case item.Typ == parser.LEFT_PAREN:
			depths = append(depths, 0)
		case item.Typ == parser.RIGHT_PAREN && inner > 0:
			depths[inner-1] = max(depths[inner-1], depths[inner])
			depths = depths[:inner]
		case item.Typ == parser.COLON:
			depths[inner]++
			deepest = max(deepest, depths[inner])
		case item.Typ == parser.IDENTIFIER:
			weights.addLabel(item.Val)
		case item.Typ != parser.STRING, previous == parser.EQL, previous == parser.NEQ:
		case previous == parser.EQL_REGEX, previous == parser.NEQ_REGEX:
			pattern, _ := strutil.Unquote(item.Val)
			weights.addMatcher(pattern)
		default: // a quoted label, or an argument, which may be the pattern of label_replace
			value, _ := strutil.Unquote(item.Val)
			weights.addLabel(value)
			weights.parsed += weight.OfPattern(value)
		}
		previous = item.Typ
	}
}

// WeighSelections returns the weight of the patterns that SelectionsOf compiles.
func WeighSelections(queries []*prompb.Query) int64 {
	var weights patternWeights
	for _, q := range queries {
		for _, m := range q.Matchers {
			weights.addLabel(m.Name)
			if m.Type == prompb.LabelMatcher_RE || m.Type == prompb.LabelMatcher_NRE {
				weights.addMatcher(m.Value)
			}
		}
	}
	return weights.total(1)
}
