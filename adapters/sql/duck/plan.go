package duck

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// boundShapes are the expressions of plans, after readExpressionOfPlan. Plans omit the keys that are empty.
var boundShapes = shapes{
	"BOUND_AGGREGATE": {keyName}, "BOUND_BETWEEN": {keyInput, keyLower, keyUpper},
	"BOUND_CASE": {keyCaseChecks, keyElseExpr}, "BOUND_CAST": {keyChild, keyReturnType},
	"BOUND_COLUMN_REF": {keyBinding}, "BOUND_COMPARISON": {keyLeft, keyRight}, "BOUND_CONJUNCTION": {keyChildren},
	"BOUND_CONSTANT": {keyValue}, "BOUND_DEFAULT": nil, "BOUND_FUNCTION": {keyName, keyReturnType},
	"BOUND_LAMBDA_REF": nil, "BOUND_OPERATOR": nil, "BOUND_PARAMETER": nil, "BOUND_REF": {keyIndex},
	"BOUND_UNNEST": {keyChild}, "BOUND_WINDOW": {keyStart, keyEnd},
}

// operatorShapes are the operators that this package reads. It assumes nothing about the rows of others.
var operatorShapes = shapes{
	"LOGICAL_GET": {keyName, keyTableIndex}, "LOGICAL_PROJECTION": {keyTableIndex}, "LOGICAL_CTE_REF": {keyCTEIndex},
	"LOGICAL_AGGREGATE_AND_GROUP_BY": {"group_index", "aggregate_index"}, "LOGICAL_WINDOW": {"window_index"},
	"LOGICAL_TOP_N": {keyOrders, keyLimit, keyOffset}, "LOGICAL_DISTINCT": {"distinct_type"},
	"LOGICAL_COMPARISON_JOIN": {keyJoinType}, "LOGICAL_DELIM_JOIN": {keyJoinType}, typeAsOfJoin: {keyJoinType},
	"LOGICAL_ANY_JOIN": {keyJoinType, keyCondition}, "LOGICAL_MATERIALIZED_CTE": {keyTableIndex},
	"LOGICAL_UNION": {"column_count"}, "LOGICAL_PIVOT": {"bound_pivot"}, "LOGICAL_UNNEST": {"unnest_index"},
}

// serializePlan returns the plan of a statement. options are those of json_serialize_plan.
func (r *run) serializePlan(sql, options string) (node, error) {
	restore, err := r.hideTableFunctions()
	if err != nil {
		return nil, err
	}
	serialized, _, err := r.db.query("SELECT json_serialize_plan(" + quoteString(sql) + ", " + options + ") AS plan")
	if err := errors.Join(err, restore()); err != nil {
		return nil, err
	}
	found, err := decodeTree(nonFinite.Replace(withoutRepeatedLambdas(serialized)))
	if err != nil {
		return nil, err
	}
	plan := found.item(keyPlans, 0)
	if plan == nil {
		return nil, errors.New(found.text(keyErrorMessage))
	}
	return plan, r.readPlan(plan)
}

// nonFinite replaces the constants that JSON lacks. A plan can do without them.
var nonFinite = strings.NewReplacer(
	`"value":Infinity`, `"value":null`, `"value":-Infinity`, `"value":null`, `"value":NaN`, `"value":null`)

// withoutRepeatedLambdas empties the arguments that are lambdas. The data of their function has each again, so every
// level of nesting doubles the size of a plan.
func withoutRepeatedLambdas(serialized string) string {
	const opening = `{"expression_class":"BOUND_LAMBDA"`
	var kept strings.Builder
	for {
		before, rest, found := strings.Cut(serialized, opening)
		kept.WriteString(before)
		if !found {
			return kept.String()
		}
		kept.WriteString(opening + "}")
		end := 0
		for depth, quoted := 1, false; depth > 0 && end < len(rest); end++ {
			switch c := rest[end]; {
			case c == '\\':
				end++
			case c == '"':
				quoted = !quoted
			case c == '{' && !quoted:
				depth++
			case c == '}' && !quoted:
				depth--
			}
		}
		serialized = rest[min(end, len(rest)):]
	}
}

// readPlan checks a part of a plan, and gives it the form on which the rest of this package relies.
func (r *run) readPlan(n node) (err error) {
	if children := n.list(keyChildren); n[keyFunctionData] != nil && len(children) > 0 { // which has the lambdas
		n[keyChildren] = slices.DeleteFunc(children, func(child any) bool {
			argument, _ := child.(map[string]any)
			return argument[keyExpressionClass] == "BOUND_LAMBDA"
		})
	}
	n.each(func(child node) { err = cmp.Or(err, r.readPlan(child)) })
	if path := n.child("qname").list("path"); len(path) > 0 {
		n[keyName] = path[len(path)-1]
		delete(n, "qname")
	}
	switch kind := n.text(keyType); {
	case n[keyExpressionClass] != nil:
		readExpressionOfPlan(n)
		return cmp.Or(err, boundShapes.check(n, n.text(keyExpressionClass)))
	case operatorShapes[kind] != nil:
		r.readStandIn(n)
		separatePredicate(n)
		return cmp.Or(err, operatorShapes.check(n, kind))
	}
	return err
}

// readExpressionOfPlan gives casts, comparisons and BETWEEN, which DuckDB writes as calls, classes of their own.
func readExpressionOfPlan(n node) {
	var parts []string
	switch kind := n.text(keyType); {
	case isUnfolded(n):
		removeWrapper(n)
		return
	case n.text(keyExpressionClass) != "BOUND_FUNCTION":
		return
	case kind == "OPERATOR_CAST":
		n[keyExpressionClass], parts = "BOUND_CAST", []string{keyChild}
	case kind == "COMPARE_BETWEEN":
		n[keyExpressionClass], parts = "BOUND_BETWEEN", []string{keyInput, keyLower, keyUpper}
	case strings.HasPrefix(kind, "COMPARE_"):
		n[keyExpressionClass], parts = "BOUND_COMPARISON", []string{keyLeft, keyRight}
	default:
		return
	}
	if operands := n.list(keyChildren); len(operands) == len(parts) {
		for i, part := range parts {
			n[part] = operands[i]
		}
	}
	maps.Copy(n, n.child(keyFunctionData))
	for _, key := range []string{keyChildren, keyFunctionData, keyName, "arguments"} {
		delete(n, key)
	}
}

// roundingOf returns the decimals that an expression keeps, if it is a cast to integers or decimals.
func roundingOf(n node) (scale int, rounds bool) {
	if n.text(keyExpressionClass) != "BOUND_CAST" {
		return 0, false
	}
	return scaleOf(n.child(keyReturnType))
}

// holdsText reports whether an expression is a string, or a list of them.
func holdsText(n node) bool { return elementType(n.child(keyReturnType)).text(keyID) == "VARCHAR" }

// separatePredicate moves the conditions of a join that do not compare its two sides to its predicate.
func separatePredicate(join node) {
	var comparisons, others []any
	for _, condition := range nodes(join.list(keyConditions)) {
		if condition.child(keyRight) == nil {
			others = append(others, condition[keyLeft])
		} else {
			comparisons = append(comparisons, map[string]any(condition))
		}
	}
	if len(others) > 0 {
		join[keyConditions] = comparisons
		join[keyPredicate] = map[string]any{keyType: "CONJUNCTION_AND", keyChildren: others}
	}
}

// planPrefix makes a statement the input of a table function. There its plan refers to columns by table index and keeps
// their offsets in the text. The spaces keep these apart from offsets in the definitions of macros.
var planPrefix = strings.Repeat(" ", 4096) + "FROM summary((SELECT 1 FROM ("

// offsetOf returns the byte offset of an expression of the plan in the statement. It is negative inside a macro.
func offsetOf(expression node) int { return expression.number(keyQueryLocation) - len(planPrefix) }

// boundPlan returns the bound, unoptimized plan of a statement, with DuckDB's offsets.
func (r *run) boundPlan(sql string) (node, error) {
	plan, err := r.serializePlan(planPrefix+sql+"\n)))", "optimize := false, skip_null := true, skip_empty := true")
	return plan.item(keyChildren, 0).item(keyChildren, 0).item(keyChildren, 0), err
}

// plan returns the bound plan of sql, whose expressions have the offsets of its tree, parsed. Those that matter are not
// folded into constants, unless DuckDB requires a constant somewhere in their place.
func (r *run) plan(sql string, parsed node, matters func(node) bool) (node, error) {
	isUnlocated := func(n node) bool {
		s, moved := spanOf(n)
		return moved && s.start < 0 && (isVariable(n) || matters(n))
	}
	if len(windowLeaves(parsed)) > 0 {
		unfold := func(probe node) error {
			return r.unfold(append(foldedLeaves(probe, matters), windowLeaves(probe)...))
		}
		if plan, err := r.planTree(parsed, unfold); err == nil {
			return plan, nil
		}
	}
	if len(foldedLeaves(parsed, matters)) > 0 {
		unfold := func(probe node) error { return r.unfold(foldedLeaves(probe, matters)) }
		if plan, err := r.planTree(parsed, unfold); err == nil {
			return plan, nil
		}
	}
	if len(parsed.find(isUnlocated)) > 0 {
		if plan, err := r.planTree(parsed, func(node) error { return nil }); err == nil {
			return plan, nil
		}
	}
	plan, err := r.boundPlan(sql)
	adoptOffsets(plan, parsed)
	return plan, err
}

// planTree returns the bound plan of a changed copy of a tree, with the offsets of the original.
func (r *run) planTree(parsed node, change func(node) error) (node, error) {
	probe := parsed.clone()
	probe.walk(func(n node) {
		delete(n, position)
		if at := n.number(keyQueryLocation); at >= 0 {
			n[position] = strconv.Itoa(at)
		}
	})
	if err := change(probe); err != nil {
		return nil, err
	}
	rendered, err := r.renderer.statement(probe)
	if err != nil {
		return nil, err
	}
	plan, err := r.boundPlan(rendered.sql)
	adoptOffsets(plan, rendered.tree)
	characters := charactersOf(rendered.sql)
	plan.walk(func(n node) {
		if at := offsetOf(n); at >= 0 && at < len(characters) {
			delete(n, keyQueryLocation)
			if original, err := strconv.Atoi(rendered.positions[strconv.Itoa(characters[at])]); err == nil {
				setOffset(n, len(planPrefix)+original)
			}
		}
	})
	return plan, err
}

// adoptOffsets gives the expressions of a plan the offsets that they have in the statement's tree. Of those that begin
// at one offset, the length tells which is meant. The binder gives a select item the offset of its number or alias in
// GROUP BY.
func adoptOffsets(plan, parsed node) {
	byStart := map[int][]node{} // the outermost first
	parsed.walk(func(n node) {
		if s, moved := spanOf(n); moved && s.start >= 0 {
			byStart[s.start] = append(byStart[s.start], n)
		}
	})
	items := groupedItems(parsed)
	plan.walk(func(n node) {
		start := offsetOf(n)
		for _, candidate := range byStart[start] {
			if s, _ := spanOf(candidate); s.inside < start+n.number(keyLocationLength) {
				setOffset(n, len(planPrefix)+candidate.number(keyQueryLocation))
				break
			}
		}
	})
	plan.walk(func(op node) {
		for _, group := range nodes(op.list(keyGroups)) {
			if at, moved := items[offsetOf(group)]; moved {
				setOffset(group, len(planPrefix)+at)
			}
		}
	})
}
