package duck

import (
	"cmp"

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
	for len(parsed.find(isDivision)) > 0 { // a quotient may be the operand of another division
		divisions, err := r.integerDivisions(parsed)
		if err != nil || len(divisions) == 0 {
			return parsed, err
		}
		if err := r.keepNames(parsed, isDivision); err != nil {
			return nil, err
		}
		for _, call := range divisions {
			call["function_name"] = "//"
		}
		if parsed, err = r.replace(parsed); err != nil {
			return nil, err
		}
	}
	return parsed, nil
}

// integerDivisions returns some of the divisions of integers, unless there are none.
func (r *run) integerDivisions(parsed node) ([]node, error) {
	literals := parsed.find(func(n node) bool { // the plan lacks those in LIMIT and in the arguments of table functions
		return isDivision(n) && isInteger(n.item("children", 0)) && isInteger(n.item("children", 1))
	})
	if len(literals) > 0 {
		return literals, nil
	}
	plan, err := r.db.plan(r.sql)
	if err != nil {
		if _, invalid := r.db.describe(r.sql); invalid != nil {
			return nil, r.withClientPosition(invalid, "")
		}
		return nil, fault.Wrap(err, fault.Unsupported, CodeInvalid,
			"the operands of / cannot be determined in this statement; write // instead")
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
