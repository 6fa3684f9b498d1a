package duck

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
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
func (r *run) findRounding(part node, uses []*fractionUse) error {
	m, byPlace := markers{}, map[place]string{}
	for _, u := range uses {
		if byPlace[u.place] == "" {
			byPlace[u.place] = markerPrefix + strconv.Itoa(len(byPlace))
		}
		m[byPlace[u.place]] = append(m[byPlace[u.place]], u)
		u.isRounded, u.isEvaluated = false, false
	}
	for range probesMax {
		plan, err := r.planWithMarkers(part, m)
		if err == nil {
			r.findRoundingCasts(plan, m)
			return nil
		}
		failed := failedCast.FindStringSubmatch(err.Error())
		if failed == nil || m[failed[1]] == nil {
			return err
		}
		for _, u := range m[failed[1]] {
			u.isEvaluated = true
			if scale, _ := strconv.Atoi(failed[3]); failed[2] != "" {
				r.noteCast(u, scale)
			}
		}
		delete(m, failed[1])
	}
	return errTooManyProbes
}

func (r *run) planWithMarkers(part node, m markers) (node, error) {
	for marker, uses := range m {
		for _, u := range uses {
			u.constant()[keyValue] = marker
		}
	}
	probe := part.clone()
	for _, uses := range m {
		for _, u := range uses {
			u.constant()[keyValue] = u.text
		}
	}
	probe.walk(func(n node) {
		for n.text(keyType) == "OPERATOR_TRY" || preparesCast(n) { // they would hide a marker
			n.replaceWith(n.item(keyChildren, 0))
		}
	})
	if probe[keyStatements] == nil {
		sql, err := r.renderer.deserializeExpression(probe)
		if err != nil {
			return nil, err
		}
		return r.boundPlan("SELECT " + sql)
	}
	sql, err := r.renderer.deserialize(probe)
	if err != nil {
		return nil, err
	}
	return r.boundPlan(sql)
}

// noteCast records that a use is cast to a number with so many decimals.
func (r *run) noteCast(u *fractionUse, scale int) {
	switch {
	case u.Decimals <= scale:
	case u.cast != nil:
		r.reject(messageRoundedText)
	default:
		u.isRounded = true
	}
}

// findRoundingCasts examines the casts to integers and decimals in a plan.
func (r *run) findRoundingCasts(plan node, m markers) {
	var textScales []int // of the casts from other strings
	plan.walk(func(n node) {
		scale, rounds := roundingOf(n)
		if !rounds {
			return
		}
		direct := m.in(n)
		for _, u := range direct {
			r.noteCast(u, scale)
		}
		if len(direct) == 0 && holdsText(n.child(keyChild)) {
			textScales = appendNew(textScales, scale)
		}
	})
	for _, scale := range textScales {
		if m.roundsText(plan, scale) {
			r.reject(messageRoundedText)
		}
	}
}

// in returns the uses that an expression of a plan consists of, apart from casts and lists.
func (m markers) in(n node) (uses []*fractionUse) {
	switch {
	case n.text(keyExpressionClass) == "BOUND_CONSTANT":
		return m.among(n[keyValue])
	case n.text(keyExpressionClass) == "BOUND_CAST":
		return m.in(n.child(keyChild))
	case n.text(keyName) == "list_value":
		for _, element := range nodes(n.list(keyChildren)) {
			uses = append(uses, m.in(element)...)
		}
	}
	return uses
}

// among returns the uses among constant values.
func (m markers) among(values any) (uses []*fractionUse) {
	node{keyValue: values}.walk(func(value node) { uses = append(uses, m[value.text(keyValue)]...) })
	return uses
}

// roundsText reports whether a cast to so many decimals rounds a marker that has become a column or an expression.
func (m markers) roundsText(plan node, scale int) bool {
	f := &textFlow{lineage: newLineage(), markers: m, scale: scale}
	f.originOf = f.follow
	for _, get := range plan.find(func(n node) bool { return n.text(keyType) == "LOGICAL_GET" }) {
		f.generators[generatorKey(get)] = f.originOfValues(get[keyParameters])
	}
	f.operator(plan)
	return f.isRounded
}

// textFlow follows markers through the strings of a plan, to the casts that keep a certain number of decimals.
type textFlow struct {
	*lineage
	markers   markers
	scale     int
	isRounded bool
}

// textCarriers are the functions that return a number as they have received it.
var textCarriers = setOf("list_value list_extract array_extract list_concat greatest least trim")

func (f *textFlow) originOfValues(values any) origin {
	if slices.ContainsFunc(f.markers.among(values), func(u *fractionUse) bool { return u.Decimals > f.scale }) {
		return fromFraction
	}
	return 0
}

func (f *textFlow) follow(n node) (from origin) {
	class := n.text(keyExpressionClass)
	switch class {
	case "BOUND_COLUMN_REF":
		binding := n.child(keyBinding)
		return originAt(f.tables[binding.number(keyTableIndex)], binding.number(keyColumnIndex)) & fromFraction
	case "BOUND_CONSTANT":
		return f.originOfValues(n[keyValue])
	}
	n.each(func(operand node) { from |= f.follow(operand) })
	if scale, rounds := roundingOf(n); rounds && scale == f.scale && from != 0 && len(f.markers.in(n)) == 0 {
		f.isRounded = true
	}
	if (class != "" && !holdsText(n)) || (class == "BOUND_FUNCTION" && !textCarriers[n.text(keyName)]) {
		return 0
	}
	return from
}
