package duck

import (
	"errors"
	"regexp"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// Only DuckDB's binder knows to what it casts a string, and it folds many such casts into their rounded values. So a
// copy of the statement is planned in which each fraction is a marker, a string that is no number. Its cast fails, and
// therefore stays in the plan. Where the binder needs the value, as in LIMIT, its error names the marker and the type.

// markerPrefix has a point, so that a function that splits a version at it leaves no marker.
const markerPrefix = "raftmetrics_fraction."

// failedCast matches an error with a marker. It also has the type, if that is an integer or a DECIMAL with its scale.
var failedCast = regexp.MustCompile(
	`(` + regexp.QuoteMeta(markerPrefix) + `\d+)(?:['"] to (U?INT\d+|DECIMAL\(\d+, ?(\d+)\)))?`)

// probesMax bounds the plans of findRounding, which needs another for each marker that the binder evaluates.
const probesMax = 32

var errTooManyProbes = errors.New("the binder evaluates too many parameters")

// markers has the uses that a probe replaces, by their marker.
type markers map[string][]*fractionUse

// findRounding records which uses are rounded or evaluated in a part of a statement. It rejects those that are rounded
// as the text of an expression or a column, where a number cannot take their place.
func (f *fractions) findRounding(part *tree.Node, uses []*fractionUse) error {
	m, byPlace := markers{}, map[place]string{}
	for _, u := range uses {
		if byPlace[u.place] == "" {
			byPlace[u.place] = markerPrefix + strconv.Itoa(len(byPlace))
		}
		m[byPlace[u.place]] = append(m[byPlace[u.place]], u)
		u.isRounded, u.isEvaluated = false, false
	}
	for range probesMax {
		plan, err := f.planWithMarkers(part, m)
		if err == nil {
			f.findRoundingCasts(plan, m)
			return nil
		}
		failed := failedCast.FindStringSubmatch(err.Error())
		if failed == nil || m[failed[1]] == nil {
			return err
		}
		for _, u := range m[failed[1]] {
			u.isEvaluated = true
			if scale, _ := strconv.Atoi(failed[3]); failed[2] != "" {
				f.noteCast(u, scale)
			}
		}
		delete(m, failed[1])
	}
	return errTooManyProbes
}

func (f *fractions) planWithMarkers(part *tree.Node, m markers) (*tree.Plan, error) {
	for marker, uses := range m {
		for _, u := range uses {
			u.constant().SetText(marker)
		}
	}
	probe := part.Clone()
	for _, uses := range m {
		for _, u := range uses {
			u.constant().SetText(u.text)
		}
	}
	probe.Walk(func(n *tree.Node) {
		for (n.Op() == tree.OpTry || preparesCast(n)) && n.Arg(0) != nil { // they would hide a marker
			n.ReplaceWith(n.Arg(0))
		}
	})
	sql, err := f.stmt.Deserialize(probe)
	if err != nil {
		return nil, err
	}
	if probe.IsExpression() {
		sql = "SELECT " + sql
	}
	return f.tables.planner().Bound(sql)
}

// noteCast records that a use is cast to a number with so many decimals.
func (f *fractions) noteCast(u *fractionUse, scale int) {
	switch {
	case u.Decimals <= scale:
	case u.cast != nil:
		f.notices.reject(messageRoundedText)
	default:
		u.isRounded = true
	}
}

// findRoundingCasts examines the casts to integers and decimals in a plan.
func (f *fractions) findRoundingCasts(plan *tree.Plan, m markers) {
	var textScales []int // of the casts from other strings
	plan.WalkExpressions(func(n *tree.Bound) {
		scale, rounds := roundingOf(n)
		if !rounds {
			return
		}
		direct := m.in(n)
		for _, u := range direct {
			f.noteCast(u, scale)
		}
		if len(direct) == 0 && holdsText(n.Operand) {
			textScales = tree.AppendNew(textScales, scale)
		}
	})
	for _, scale := range textScales {
		if m.roundsText(plan, scale) {
			f.notices.reject(messageRoundedText)
		}
	}
}

// in returns the uses that an expression of a plan consists of, apart from casts and lists.
func (m markers) in(n *tree.Bound) (uses []*fractionUse) {
	switch {
	case n.Class == tree.BoundConstant:
		return m.among(n.Value)
	case n.Class == tree.BoundCast:
		return m.in(n.Operand)
	case n.Name == "list_value":
		for _, element := range n.Args {
			uses = append(uses, m.in(element)...)
		}
	}
	return uses
}

// among returns the uses among constant values.
func (m markers) among(values *tree.Value) (uses []*fractionUse) {
	for _, text := range values.Texts() {
		uses = append(uses, m[text]...)
	}
	return uses
}

// roundsText reports whether a cast to so many decimals rounds a marker that has become a column or an expression.
func (m markers) roundsText(plan *tree.Plan, scale int) bool {
	f := &textFlow{markers: m, scale: scale}
	f.flow.Expression = f.follow
	f.flow.Source = func(get *tree.Operator, _ int, input []origin) origin {
		return tree.ItemAt(input, 0) | f.originOfValues(get.Arguments)
	}
	f.flow.Run(plan)
	return f.isRounded
}

// roundingOf returns the decimals that an expression keeps, if it is a cast to integers or decimals.
func roundingOf(n *tree.Bound) (scale int, rounds bool) {
	scale, isExact := n.Type.Scale()
	return scale, isExact && n.Class == tree.BoundCast
}

// holdsText reports whether an expression is a string, or a list of them.
func holdsText(n *tree.Bound) bool { return n.Type.Element().ID() == "VARCHAR" }

// textFlow follows markers through the strings of a plan, to the casts that keep a certain number of decimals.
type textFlow struct {
	flow      tree.Flow[origin]
	markers   markers
	scale     int
	isRounded bool
}

// textCarriers are the functions that return a number as they have received it.
var textCarriers = tree.SetOf("list_value list_extract array_extract list_concat greatest least trim")

func (f *textFlow) originOfValues(values *tree.Value) origin {
	if slices.ContainsFunc(f.markers.among(values), func(u *fractionUse) bool { return u.Decimals > f.scale }) {
		return fromFraction
	}
	return 0
}

func (f *textFlow) follow(n *tree.Bound) (from origin) {
	class := n.Class
	switch class {
	case tree.BoundColumn:
		return f.flow.Column(n)
	case tree.BoundConstant:
		return f.originOfValues(n.Value)
	default:
	}
	for _, operand := range n.Parts {
		from |= f.follow(operand)
	}
	if scale, rounds := roundingOf(n); rounds && scale == f.scale && from != 0 && len(f.markers.in(n)) == 0 {
		f.isRounded = true
	}
	if (class != "" && !holdsText(n)) || (class == tree.BoundFunction && !textCarriers[n.Name]) {
		return 0
	}
	return from
}
