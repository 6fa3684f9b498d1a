package duck

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const typePivot = "PIVOT"

// isPivotColumn reports whether n is one "expressions IN (entries)" of a PIVOT.
func isPivotColumn(n node) bool { return len(n.list(keyPivotExpressions)) > 0 }

// typePivots respells the values of each PIVOT as DuckDB prints those of its expressions, since it compares the two as
// strings.
func (r *run) typePivots(parsed node) error {
	pivots := parsed.find(isPivotColumn)
	if len(pivots) == 0 {
		return nil
	}
	types, err := r.pivotTypes(parsed.clone())
	if err != nil {
		r.reject(messageUntyped)
	}
	for i, kinds := range types {
		if cmp.Or(kinds...) == "" {
			continue
		}
		for _, entry := range nodes(pivots[i].list("entries")) {
			if err := r.respell(entry, kinds); err != nil {
				return err
			}
		}
	}
	return nil
}

// pivotTypes returns the scalarType of the expressions of each pivot column. To find them in the plan, it wraps each in
// a struct with a unique field name.
func (r *run) pivotTypes(probe node) (types [][]string, err error) {
	fields := map[string]*string{}
	for _, pivot := range probe.find(isPivotColumn) {
		expressions := nodes(pivot.list(keyPivotExpressions))
		kinds := make([]string, len(expressions))
		types = append(types, kinds)
		for i, expression := range expressions {
			field := fmt.Sprint("_pivot_type_", len(fields))
			fields[field] = &kinds[i]
			wrapped, err := r.substitute("struct_pack("+field+" := $1)", []node{expression})
			if err != nil {
				return nil, err
			}
			expression.replaceWith(wrapped)
		}
	}
	rendered, err := r.renderer.statement(probe)
	if err != nil {
		return nil, err
	}
	plan, err := r.boundPlan(rendered.sql)
	plan.walk(func(n node) {
		if kind := fields[n.text("first")]; kind != nil {
			*kind = scalarType(n.child("second"))
		}
	})
	return types, err
}

// scalarType returns the SQL for a type of a plan, or "" for strings and nested types.
func scalarType(kind node) string {
	switch id, details := kind.text(keyID), kind.child(keyTypeInfo); {
	case id == "DECIMAL":
		return fmt.Sprintf("DECIMAL(%d, %d)", details.number(keyWidth), details.number(keyScale))
	case id == "TIMESTAMP_SEC":
		return "TIMESTAMP_S"
	case id == "VARCHAR", id == "NULL", details != nil:
		return ""
	default:
		return id
	}
}

// respell converts the values of an entry to these types, unless that rounds them. Its column keeps its name.
func (r *run) respell(entry node, kinds []string) error {
	var names []string
	values := pivotValues(entry, len(kinds))
	if values == nil {
		return nil
	}
	for i := range min(len(values), len(kinds)) {
		sql, err := r.renderer.expression(values[i])
		if err != nil {
			return err
		}
		if values[i].text(keyClass) == typeColumn { // a name stands for its text
			sql = quoteString(lastName(values[i]))
		}
		name, _, err := r.db.query("SELECT coalesce((" + sql + ")::VARCHAR, 'NULL')")
		if err != nil {
			return err
		}
		names = append(names, name)
		if kinds[i] == "" {
			continue
		}
		if kinds[i] == typeInstant && zoned.MatchString(name) {
			sql = quoteString(canonicalTime(name, mapping.TypeTimestampTZ))
		}
		cast := "CAST(" + sql + " AS " + kinds[i] + ")"
		text, equal, err := r.db.query("SELECT " + cast + "::VARCHAR WHERE " + cast + " = " + sql)
		if err != nil {
			return fault.New(fault.Invalid, CodeInvalid, "a value of PIVOT: "+fault.From(err).Message())
		}
		if equal && !r.fractions.isRoundedTo(name, text, kinds[i]) {
			respelled, err := r.renderer.parseExpression(quoteString(text))
			if err != nil {
				return err
			}
			values[i].replaceWith(respelled)
		}
	}
	entry[keyAlias] = cmp.Or(entry.text(keyAlias), strings.Join(names, "_"))
	entry.child(keyStarExpr)[keyAlias] = entry[keyAlias]
	return nil
}
