package duck

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// integerTypes lacks HUGEINT, the type of a sum or an extract, which clients see as numeric.
var integerTypes = setOf("TINYINT SMALLINT INTEGER BIGINT UTINYINT USMALLINT UINTEGER")

// isInteger reports whether a constant, a cast or an expression of a plan is an integer.
func isInteger(n node) bool {
	return integerTypes[cmp.Or(n.child("value").child("type").text("id"), n.child("cast_type").text("id"), typeOf(n))]
}

func isDivision(n node) bool { return n.text("function_name") == "/" }

// divideIntegers makes / truncate where both operands are integers, as in PostgreSQL. DuckDB's setting for that would
// reject the division of an interval. It returns the tree of the statement to run, and sets its SQL.
func (r *run) divideIntegers(parsed node) (node, error) {
	dependsOnTypes := func(n node) bool {
		return isDivision(n) || (mayRoundTie(n) && len(roundedOperand(n).find(isRounding)) > 0)
	}
	changes := func(n node) bool { return isDivision(n) || isRounding(n) || isSum(n) }
	for len(parsed.find(dependsOnTypes)) > 0 { // a quotient may be the operand of another division
		divisions, err := r.integerDivisions(parsed)
		if err != nil || len(divisions) == 0 {
			return parsed, err
		}
		if err := r.keepNames(parsed, changes); err != nil {
			return nil, err
		}
		for _, call := range slices.Backward(divisions) {
			if err := r.translateIntegerCall(call); err != nil {
				return nil, err
			}
		}
		if parsed, err = r.replace(parsed); err != nil {
			return nil, err
		}
	}
	return parsed, nil
}

func (r *run) translateIntegerCall(call node) error {
	if isDivision(call) {
		call["function_name"] = "//"
		return nil
	}
	sql, operand := "$1::DOUBLE", call.item("children", 0)
	switch {
	case isSum(call):
		sql, operand = "$1::BIGINT", call
	case len(call.list("children")) > 1:
		sql = "$1::HUGEINT"
	}
	cast, err := r.substitute(sql, []node{operand})
	if err == nil {
		operand.replaceWith(cast)
	}
	return err
}

// isRounding reports whether an expression of a tree or a plan calls round or trunc.
func isRounding(n node) bool {
	name := cmp.Or(n.text("function_name"), n.text("name"))
	return (name == "round" || name == "trunc") && len(n.list("children")) > 0 && isPlainCall(n)
}

func roundedIntegers(parsed, plan node) []node {
	found := newLineage()
	for _, call := range plan.find(isRounding) {
		found.mark(call, isInteger(call))
	}
	found.markInsideCasts(parsed)
	return found.marked(parsed.find(isRounding))
}

// integerSums returns the sums that are a bigint in PostgreSQL, and have no cast yet. That of bigints is a numeric.
func integerSums(parsed, plan node) []node {
	calls := map[int][]node{} // by table index
	plan.walk(func(op node) {
		if table := max(op.number("aggregate_index"), op.number("window_index")); table >= 0 {
			calls[table] = nodes(op.list("expressions"))
		}
	})
	found := newLineage()
	plan.walk(func(reference node) { // which has the offset of its call
		binding := reference.child("binding")
		if table, i := calls[binding.number("table_index")], binding.number("column_index"); i >= 0 && i < len(table) {
			kind := table[i].item("arguments", 0).text("id")
			found.mark(reference, table[i].text("name") == "sum" && (kind == "INTEGER" || kind == "SMALLINT"))
		}
	})
	for _, cast := range parsed.find(func(n node) bool { return n.text("class") == "CAST" }) {
		found.calls[cast.child("child").number("query_location")] = false
	}
	return found.marked(parsed.find(isSum))
}

// planOperands returns the plan of r.sql for a translation that depends on types.
func (r *run) planOperands(parsed node) (node, error) {
	plan, err := r.plan(parsed)
	if err != nil {
		if _, invalid := r.db.describe(r.sql); invalid != nil {
			return nil, r.withClientPosition(invalid, "")
		}
		return nil, fault.Wrap(err, fault.Unsupported, CodeInvalid,
			"the operand types of /, round or a cast cannot be determined in this statement; write // or round(x, 0)")
	}
	return plan, nil
}

// integerDivisions returns some of the divisions of integers, unless there are none. Roundings and sums come first
// if they have another type in PostgreSQL.
func (r *run) integerDivisions(parsed node) ([]node, error) {
	literals := parsed.find(func(n node) bool { // the plan lacks those in LIMIT and in the arguments of table functions
		return isDivision(n) && isInteger(n.item("children", 0)) && isInteger(n.item("children", 1))
	})
	if len(literals) > 0 {
		return literals, nil
	}
	plan, err := r.planOperands(parsed)
	if err != nil {
		return nil, err
	}
	if calls := roundedIntegers(parsed, plan); len(calls) > 0 {
		return calls, nil
	}
	if calls := integerSums(parsed, plan); len(calls) > 0 {
		return calls, nil
	}
	// The plan casts integers to DOUBLE. If the client has written that cast, // does not truncate either.
	found := newLineage()
	for _, call := range plan.find(func(n node) bool { return n.text("name") == "/" }) {
		found.mark(call, isInteger(call.item("children", 0).child("child")) &&
			isInteger(call.item("children", 1).child("child")))
	}
	found.markInsideCasts(parsed)
	return found.marked(parsed.find(isDivision)), nil
}
