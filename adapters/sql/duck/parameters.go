package duck

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

func isParameter(n node) bool { return n.text(keyClass) == "PARAMETER" }

// parameterNumber returns the n of $n, or 0 for anything else.
func parameterNumber(n node) int {
	number, _ := strconv.Atoi(n.text(keyIdentifier))
	return number
}

func countParameters(parsed node) (count int) {
	parsed.walk(func(n node) { count = max(count, parameterNumber(n)) })
	return min(count, statement.ParametersMax)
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
				parameter.text(keyIdentifier))
		}
		literal, err := r.renderer.parseExpression(r.literalSQL(values[number-1]))
		if err != nil {
			return nil, err
		}
		parameter.replaceWith(literal)
	}
	return r.replace(parsed)
}

// typeFactors makes the untyped operands of multiplications numbers. DuckDB rejects a string literal there, which might
// also be an interval.
func typeFactors(parsed node, values []statement.Parameter) []statement.Parameter {
	values = slices.Clone(values)
	for _, product := range parsed.find(func(n node) bool { return n.text(keyFunctionName) == "*" }) {
		for _, factor := range nodes(product.list(keyChildren)) {
			if i := parameterNumber(factor) - 1; i >= 0 && i < len(values) {
				values[i].Type = cmp.Or(values[i].Type, statement.Float64)
			}
		}
	}
	return values
}

// literalSQL returns the SQL of a parameter's value.
func (r *run) literalSQL(p statement.Parameter) string {
	sql, cast := quoteString(parameterText(p)), parameterCasts[p.Type]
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
	return sql
}

// examples are values of each type, other than "1".
var examples = map[statement.Type]string{
	statement.Date: "1970-01-01", statement.LocalTimestamp: "1970-01-01", statement.Timestamp: "1970-01-01",
	statement.Time: "00:00:00", statement.UUID: "00000000-0000-0000-0000-000000000000",
}

func exampleOf(t statement.Type) statement.Parameter {
	return statement.Parameter{Type: t, Text: cmp.Or(examples[t], "1")}
}

// takesUnit are the functions whose first argument is a unit of time, such as exampleUnit.
var takesUnit = setOf("date_trunc date_trunc/3 datetrunc date_part datepart date_diff datediff date_sub datesub")

const exampleUnit = "day"

// unitParameters returns the indexes of the parameters that are units of time.
func unitParameters(parsed node) map[int]bool {
	units := map[int]bool{}
	for _, call := range parsed.find(func(n node) bool { return takesUnit[n.text(keyFunctionName)] }) {
		unit := call.item(keyChildren, 0)
		if castsTo(unit, "VARCHAR") {
			unit = unit.child(keyChild)
		}
		if isParameter(unit) {
			units[parameterNumber(unit)-1] = true
		}
	}
	return units
}

// bindExamples is bind for a statement that is only described. DuckDB does not describe a statement unless it can infer
// the type of every parameter, so they get arbitrary values. NULL would change the type of many expressions, and serves
// only where a string must have a meaning that is not known here, as the format of strptime does.
func (r *run) bindExamples(original node, declared []statement.Parameter) (node, error) {
	values := r.inferTypes(original, declared)
	units := unitParameters(original)
	for i, v := range values {
		values[i] = exampleOf(v.Type)
		if units[i] {
			values[i].Text = exampleUnit
		}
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
		values[i].Null = parameterCasts[v.Type] == "" && !units[i]
	}
	parsed, err = r.bind(original, values)
	if err != nil || r.widenEmptyResults() != nil {
		return nil, rejection
	}
	return parsed, nil
}

// inferTypes returns all parameters of a statement, with the types that the client has declared or else DuckDB infers.
func (r *run) inferTypes(parsed node, declared []statement.Parameter) []statement.Parameter {
	all := make([]statement.Parameter, max(len(declared), r.parameterCount, countParameters(parsed)))
	copy(all, declared)
	for _, cast := range parsed.find(func(n node) bool { return castsTo(n, "TIMESTAMP", "DATE") }) {
		// DuckDB would infer the type with which the cast is compared.
		if i := parameterNumber(cast.child(keyChild)) - 1; i >= 0 && i < len(all) {
			all[i].Type = cmp.Or(all[i].Type, zonelessParameters[valueType(cast)])
		}
	}
	inferred, retries := r.parameterTypes(r.sql, len(all)), 0
	for i := range all {
		all[i].Type = cmp.Or(all[i].Type&^statement.Array, inferred[i])
	}
	for i := range all {
		if all[i].Type == statement.Unknown && len(all) > 1 && retries < inferenceRetriesMax {
			all[i].Type = r.inferAlone(parsed.clone(), all, i)
			retries++
		}
	}
	return all
}

var zonelessParameters = map[string]statement.Type{"TIMESTAMP": statement.LocalTimestamp, "DATE": statement.Date}

const inferenceRetriesMax = 32

// inferAlone infers the type of parameter i with examples for the others. DuckDB gives up at the first parameter that
// it cannot resolve, but the meaning of a time with an offset depends on its type.
func (r *run) inferAlone(probe node, all []statement.Parameter, i int) statement.Type {
	all = typeFactors(probe, all)
	err := r.rewriteEach(probe, func(n node) (string, []node) {
		if other := parameterNumber(n) - 1; other >= 0 && other < len(all) && other != i {
			return r.literalSQL(exampleOf(all[other].Type)), nil
		}
		return "", nil
	})
	for _, parameter := range probe.find(isParameter) {
		parameter[keyIdentifier] = "1"
	}
	sql, errRender := r.renderer.deserialize(probe)
	if err != nil || errRender != nil {
		return statement.Unknown
	}
	return r.parameterTypes(sql, 1)[0]
}

// parameterTypes returns what DuckDB infers. It ignores errors, since the statement may be valid with values.
func (r *run) parameterTypes(sql string, count int) []statement.Type {
	types := make([]statement.Type, count)
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if count == 0 || mapping.Prepare(r.db.conn, sql, &prepared) == mapping.StateError {
		return types
	}
	for i := range types {
		kind := mapping.ParamType(prepared, mapping.IdxT(i+1))
		types[i] = clientTypes[kind].Type
		if r.dialect == statement.PostgreSQL && isZoneless(kind) {
			types[i] = statement.LocalTimestamp
		}
	}
	return types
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
