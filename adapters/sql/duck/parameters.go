package duck

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

func isParameter(n node) bool { return n.text("class") == "PARAMETER" }

// parameterNumber returns the n of $n, or 0 for anything else.
func parameterNumber(n node) int {
	number, _ := strconv.Atoi(n.text("identifier"))
	return number
}

// bind replaces the parameters of a statement by constants, so that all later steps treat them as literals. It returns
// the tree of the statement to run, and sets its SQL.
func (r *run) bind(original node, values []statement.Parameter) (node, error) {
	values = typeFactors(original, values)
	r.parameters = values
	if len(original.find(isParameter)) == 0 {
		return original, nil
	}
	parsed := original.clone()
	if err := r.keepNames(parsed, isParameter); err != nil {
		return nil, err
	}
	for _, parameter := range parsed.find(isParameter) {
		number := parameterNumber(parameter)
		if number < 1 || number > len(values) {
			return nil, fault.Newf(fault.Invalid, CodeInvalid, "the parameter $%s has no value",
				parameter.text("identifier"))
		}
		literal, err := r.literal(values[number-1])
		if err != nil {
			return nil, err
		}
		parameter.replaceWith(literal)
	}
	for _, n := range parsed.find(func(n node) bool { return n["named_param_map"] != nil }) {
		n["named_param_map"] = []any{}
	}
	return r.replace(parsed)
}

// typeFactors makes the untyped operands of multiplications numbers. DuckDB rejects a string literal there, which might
// also be an interval.
func typeFactors(parsed node, values []statement.Parameter) []statement.Parameter {
	values = slices.Clone(values)
	for _, product := range parsed.find(func(n node) bool { return n.text("function_name") == "*" }) {
		for _, factor := range nodes(product.list("children")) {
			if i := parameterNumber(factor) - 1; i >= 0 && i < len(values) {
				values[i].Type = cmp.Or(values[i].Type, statement.Float64)
			}
		}
	}
	return values
}

// literal returns the tree of a parameter's value.
func (r *run) literal(p statement.Parameter) (node, error) {
	sql, cast := "''", parameterCasts[p.Type]
	if p.Null {
		sql = "NULL"
	}
	if p.Null && p.Type == statement.Text {
		cast = "VARCHAR"
	}
	if p.Type == statement.Decimal {
		cast = cmp.Or(r.renderer.numeric, cast)
	}
	if cast != "" {
		sql += "::" + cast
	}
	literal, err := r.renderer.parseExpression(sql)
	if err != nil || p.Null {
		return literal, err
	}
	text := literal
	if cast != "" {
		text = literal.child("child")
	}
	text.child("value")["value"] = parameterText(p)
	return literal, nil
}

// examples are values of each type, other than "1".
var examples = map[statement.Type]string{
	statement.Date: "1970-01-01", statement.LocalTimestamp: "1970-01-01", statement.Timestamp: "1970-01-01",
	statement.Time: "00:00:00", statement.UUID: "00000000-0000-0000-0000-000000000000",
}

// bindExamples is bind for a statement that is only described. DuckDB does not describe a statement unless it can infer
// the type of every parameter, so they get arbitrary values. NULL would change the type of many expressions, and serves
// only where a string must have a meaning, as the unit of date_trunc does.
func (r *run) bindExamples(original node, declared []statement.Parameter) (node, error) {
	values := r.inferTypes(original, declared)
	for i, v := range values {
		values[i] = statement.Parameter{Type: v.Type, Text: cmp.Or(examples[v.Type], "1")}
	}
	parsed, err := r.bind(original, values)
	if err != nil || len(values) == 0 {
		return parsed, err
	}
	rejection := r.withClientPosition(r.widenEmptyResults(), "")
	if rejection == nil {
		return parsed, nil
	}
	for i, v := range r.parameters {
		values[i].Null = parameterCasts[v.Type] == ""
	}
	parsed, err = r.bind(original, values)
	if err != nil || r.widenEmptyResults() != nil {
		return nil, rejection
	}
	return parsed, nil
}

// inferTypes returns all parameters of a statement, with the types that the client has declared or else DuckDB infers.
func (r *run) inferTypes(parsed node, declared []statement.Parameter) []statement.Parameter {
	all := slices.Clone(declared)
	for _, parameter := range parsed.find(isParameter) {
		for len(all) < min(parameterNumber(parameter), statement.ParametersMax) {
			all = append(all, statement.Parameter{})
		}
	}
	for _, operand := range localOperands(parsed) {
		if i := parameterNumber(operand) - 1; i >= 0 && i < len(all) {
			all[i].Type = cmp.Or(all[i].Type, statement.LocalTimestamp)
		}
	}
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if len(all) == 0 || mapping.Prepare(r.db.conn, r.sql, &prepared) == mapping.StateError {
		return all // the statement may be valid with values
	}
	for i := range all {
		all[i].Type = cmp.Or(all[i].Type, clientTypes[mapping.ParamType(prepared, mapping.IdxT(i+1))].Type)
	}
	return all
}

// substitute returns the tree of an expression, with arguments in place of its parameters.
func (r *run) substitute(sql string, arguments []node) (node, error) {
	expression, err := r.renderer.parseExpression(sql)
	if err != nil {
		return nil, err
	}
	for _, parameter := range expression.find(isParameter) {
		number := parameterNumber(parameter)
		if number > len(arguments) {
			return nil, fault.New(fault.Invalid, CodeInvalid, "a function is called with too few arguments")
		}
		parameter.replaceWith(arguments[number-1].clone())
	}
	return expression, nil
}
