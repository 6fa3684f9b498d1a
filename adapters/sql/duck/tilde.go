package duck

import (
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

const messageAmbiguousTilde = "a pattern of ~ without ^ or $ could be meant for any part of the string, or for the " +
	"whole string; write regexp_matches(host, 'web') for a part, or regexp_full_match(host, 'web-.*') for the whole, " +
	"with the third argument 'i' for ~*, or anchor the pattern, as in '^web'"

// translateTildes gives ~ and its variants PostgreSQL's meaning: a match of any part of the string. In DuckDB 1 they
// match the whole string, so it rejects a pattern that does not show which of the two its author means.
func (r *run) translateTildes() error {
	patterns, lists := r.stmt.TildePatterns()
	if len(patterns)+len(lists) == 0 {
		return nil
	}
	if slices.ContainsFunc(patterns, r.isAmbiguous) || slices.ContainsFunc(lists, r.hasAmbiguous) {
		r.notices.reject(messageAmbiguousTilde)
	}
	r.stmt.Changed = true
	return r.stmt.Rewrite(r.stmt.Root, func(n *tree.Node) (string, []*tree.Node) {
		if !r.stmt.IsTilde(n) {
			return "", nil
		}
		return tree.TildeSQL(n), n.Args()[:2]
	})
}

func (r *run) isAmbiguous(pattern *tree.Node) bool {
	text, isNull := r.patternText(pattern)
	return !isNull && isAmbiguousPattern(text)
}

// hasAmbiguous is isAmbiguous for the elements of a list.
func (r *run) hasAmbiguous(list *tree.Node) bool {
	for list.Kind() == tree.KindCast {
		list = list.Operand()
	}
	if elements := tree.ElementsOf(list); len(elements) > 0 {
		return slices.ContainsFunc(elements, r.isAmbiguous)
	}
	text, isNull := r.patternText(list)
	elements, isArray := pgsql.ParseArray(text)
	for _, element := range elements {
		if !element.Null && isAmbiguousPattern(element.Text) {
			return true
		}
	}
	return !isArray && !isNull
}

// computedText stands for a part of a pattern that is known only when the statement runs.
const computedText = "x"

// patternText returns the text of a pattern, as far as its literals and parameters show it.
func (r *run) patternText(n *tree.Node) (text string, isNull bool) {
	switch name := tree.FoldCase(n.FunctionName()); {
	case n.Kind() == tree.KindConstant:
		return n.Text(), n.TypeID() == "NULL"
	case tree.IsParameter(n):
		value := tree.ItemAt(r.start.Parameters, tree.ParameterNumber(n)-1)
		return value.Text, value.Null
	case n.Is(tree.KindCast, tree.KindCollate):
		return r.patternText(n.Operand())
	case name == "||", name == "concat":
		var joined strings.Builder
		for _, part := range n.Args() {
			text, _ := r.patternText(part)
			joined.WriteString(text)
		}
		return joined.String(), false
	}
	return computedText, false
}

// isAmbiguousPattern reports whether a pattern has no anchor, and can match a part of a string without matching all.
func isAmbiguousPattern(pattern string) bool {
	parsed, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil { // DuckDB has the same syntax, and reports the error.
		return false
	}
	return !hasAnchor(parsed) && !(isOpenAt(parsed, firstPart) && isOpenAt(parsed, lastPart))
}

func hasAnchor(pattern *syntax.Regexp) bool {
	anchors := []syntax.Op{syntax.OpBeginText, syntax.OpEndText, syntax.OpBeginLine, syntax.OpEndLine}
	return slices.Contains(anchors, pattern.Op) || slices.ContainsFunc(pattern.Sub, hasAnchor)
}

func firstPart(parts []*syntax.Regexp) *syntax.Regexp { return parts[0] }
func lastPart(parts []*syntax.Regexp) *syntax.Regexp  { return parts[len(parts)-1] }

// isOpenAt reports whether all alternatives of a pattern have .* or .+ at one end, and so extend to that of the string.
func isOpenAt(pattern *syntax.Regexp, end func([]*syntax.Regexp) *syntax.Regexp) bool {
	switch pattern.Op {
	case syntax.OpStar, syntax.OpPlus:
		return pattern.Sub[0].Op == syntax.OpAnyChar
	case syntax.OpConcat, syntax.OpCapture:
		return isOpenAt(end(pattern.Sub), end)
	case syntax.OpAlternate:
		return !slices.ContainsFunc(pattern.Sub, func(branch *syntax.Regexp) bool { return !isOpenAt(branch, end) })
	default:
		return false
	}
}
