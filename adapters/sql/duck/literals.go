package duck

import (
	"slices"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

const messageUntyped = "a literal in PIVOT, in a row, or in lag or lead could be compared as a string or lose its " +
	"UTC offset in this statement; give it a type, as in TIMESTAMP '2025-10-26 00:00:00', or simplify the statement"

// typeLiterals makes literals mean what they do in a plain comparison, where DuckDB would compare them as strings or
// bypass the casts of offset.go. It returns the tree of the statement to run, and sets its SQL and lineage.
func (r *run) typeLiterals(original node) (node, error) {
	if !original.has(typePivot) && len(original.find(needsCasts)) == 0 {
		return original, nil
	}
	want, err := r.describe(r.sql)
	if err != nil {
		return nil, r.withClientPosition(err, "")
	}
	parsed := original.clone()
	if err := r.typePivots(parsed); err != nil {
		return nil, err
	}
	if err := r.keepNames(parsed, needsCasts); err != nil {
		return nil, err
	}
	for _, n := range slices.Backward(parsed.find(needsCasts)) {
		for _, c := range missingCasts(n) {
			value := "$1"
			if text := stringOf(c.value); r.instants && zoned.MatchString(text) { // DuckDB's own cast needs the seconds
				canonical := quoteString(canonicalTime(text, mapping.TypeTimestampTZ))
				value = "if(typeof($2) = '" + typeInstant + "', " + canonical + ", $1)"
			}
			cast, err := r.substitute("cast_to_type("+value+", $2)", []node{c.value, c.like})
			if err != nil {
				return nil, err
			}
			cast.item(keyChildren, 0)[keyAlias] = ""
			cast.item(keyChildren, 1)[keyAlias] = ""
			c.value.replaceWith(cast)
		}
	}
	if adopted := r.adopt(parsed, want) == nil; !adopted {
		r.reject(messageUntyped)
		return original, nil
	}
	if parsed, err = r.parseAgain(); err == nil {
		r.trace(parsed)
	}
	return parsed, err
}

// missingCast is an expression that must get the type of another.
type missingCast struct{ value, like node }

func needsCasts(n node) bool { return len(missingCasts(n)) > 0 }

func isVariable(n node) bool { return n != nil && n.text(keyClass) != "CONSTANT" }

// missingCasts returns the casts that the operands of an expression need.
func missingCasts(n node) []missingCast {
	switch n.text(keyType) {
	case "WINDOW_LAG", "WINDOW_LEAD":
		value, like := n.child("default_expr"), n.item(keyChildren, 0)
		if isVariable(like) && (isVariable(value) || stringOf(value) != "") {
			return []missingCast{{value: value, like: like}}
		}
	case "COMPARE_IN":
		return fieldCasts(nodes(n.list(keyChildren)))
	case "COMPARE_EQUAL", "COMPARE_NOTEQUAL", "COMPARE_DISTINCT_FROM", "COMPARE_NOT_DISTINCT_FROM":
		return fieldCasts([]node{n.child(keyLeft), n.child(keyRight)})
	}
	return nil
}

// fieldCasts returns the casts for the string literals in rows, structs or lists that are compared with each other.
func fieldCasts(operands []node) (casts []missingCast) {
	fields := map[any][]node{}
	for _, operand := range operands {
		for i, field := range nodes(operand.list(keyChildren)) {
			switch operand.text(keyFunctionName) {
			case "row":
				fields[i] = append(fields[i], field)
			case "struct_pack", "list_value": // the elements of a list have no names, and share one type
				fields[field.text(keyAlias)] = append(fields[field.text(keyAlias)], field)
			}
		}
	}
	for _, compared := range fields {
		casts = append(casts, fieldCasts(compared)...)
		like := slices.IndexFunc(compared, isVariable)
		for _, field := range compared {
			if like >= 0 && stringOf(field) != "" {
				casts = append(casts, missingCast{value: field, like: compared[like]})
			}
		}
	}
	return casts
}
