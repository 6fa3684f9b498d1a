package duck

import (
	"cmp"
	"slices"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// binder gives values to the parameters of a statement.
type binder struct {
	*execution
	tables *tableSet
}

// bindArrays binds the arrays of a statement in DuckDB's dialect, and rejects values that it has no parameter for.
func (b *binder) bindArrays() error {
	if len(b.start.Parameters) == 0 {
		return nil
	}
	if count := tree.CountParameters(b.stmt.Root); len(b.start.Parameters) > count {
		return tree.Invalidf("the parameter $%d has a value, but is not in the statement; write it without quotes, "+
			"and in a shell as \\$%[1]d", count+1)
	}
	return b.arrays.Bind()
}

// bindParameters binds the client's values, or examples if the statement is only described.
func (b *binder) bindParameters() error {
	if b.start.Format == statement.Schema {
		return b.bindExamples(b.stmt.Root, b.start.Parameters)
	}
	return b.bind(b.stmt.Root, b.start.Parameters)
}

// bind replaces the parameters of a statement by constants, so that all later steps treat them as literals.
func (b *binder) bind(original *tree.Node, values []statement.Parameter) error {
	values = typeFactors(original, values)
	b.parameters = values
	if !original.Contains(tree.IsParameter) {
		return nil
	}
	parsed := original.Clone()
	if err := b.stmt.KeepNames(parsed, tree.IsParameter); err != nil {
		return err
	}
	for _, parameter := range parsed.Find(tree.IsParameter) {
		number := tree.ParameterNumber(parameter)
		if number < 1 || number > len(values) {
			return tree.Invalidf("the parameter $%s has no value", tree.As[tree.Parameter](parameter).Name)
		}
		if err := b.stmt.ReplaceExpression(parameter, b.stmt.Literal(values[number-1])); err != nil {
			return err
		}
	}
	if err := b.stmt.Replace(parsed); err != nil || b.postgres == nil {
		return err
	}
	// A parameter whose type DuckDB cannot infer, as in value * $1, has hidden the rejections of other calls.
	return b.postgres.SupplyMissing()
}

// typeFactors makes the untyped operands of multiplications numbers. DuckDB rejects a string literal there, which might
// also be an interval.
func typeFactors(parsed *tree.Node, values []statement.Parameter) []statement.Parameter {
	values = slices.Clone(values)
	for _, product := range parsed.Find(func(n *tree.Node) bool { return n.FunctionName() == "*" }) {
		for _, factor := range product.Args() {
			if i := tree.ParameterNumber(factor) - 1; i >= 0 && i < len(values) {
				values[i].Type = cmp.Or(values[i].Type, statement.Float64)
			}
		}
	}
	return values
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
var takesUnit = tree.SetOf("date_trunc date_trunc/3 datetrunc date_part datepart date_diff datediff date_sub datesub")

const exampleUnit = "day"

// unitParameters returns the indexes of the parameters that are units of time.
func unitParameters(parsed *tree.Node) map[int]bool {
	units := map[int]bool{}
	for _, call := range parsed.Find(func(n *tree.Node) bool { return takesUnit[n.FunctionName()] }) {
		unit := call.Arg(0)
		if unit.CastsTo("VARCHAR") {
			unit = unit.Operand()
		}
		if tree.IsParameter(unit) {
			units[tree.ParameterNumber(unit)-1] = true
		}
	}
	return units
}

// bindExamples is bind for a statement that is only described. DuckDB does not describe a statement unless it can infer
// the type of every parameter, so they get arbitrary values. NULL would change the type of many expressions, and serves
// only where a string must have a meaning that is not known here, as the format of strptime does.
func (b *binder) bindExamples(original *tree.Node, declared []statement.Parameter) error {
	values := b.inferTypes(original, declared)
	units := unitParameters(original)
	for i, v := range values {
		values[i] = exampleOf(v.Type)
		if units[i] {
			values[i].Text = exampleUnit
		}
	}
	if err := b.bind(original, values); err != nil || len(values) == 0 {
		return err
	}
	rejection := b.stmt.ClientError(b.tables.widenEmptyResults(), "")
	if rejection == nil {
		return nil
	}
	for i, v := range b.parameters {
		values[i].Null = tree.ParameterCasts[v.Type] == "" && !units[i]
	}
	if b.bind(original, values) != nil || b.tables.widenEmptyResults() != nil {
		return rejection
	}
	return nil
}

// inferTypes returns all parameters of a statement, with the types that the client has declared or else DuckDB infers.
func (b *binder) inferTypes(parsed *tree.Node, declared []statement.Parameter) []statement.Parameter {
	count := max(len(declared), tree.CountParameters(parsed))
	if b.postgres != nil {
		count = max(count, b.postgres.ParameterCount)
	}
	all := make([]statement.Parameter, count)
	copy(all, declared)
	for _, cast := range parsed.Find(func(n *tree.Node) bool { return n.CastsTo("TIMESTAMP", "DATE") }) {
		// DuckDB would infer the type with which the cast is compared.
		if i := tree.ParameterNumber(cast.Operand()) - 1; i >= 0 && i < len(all) {
			all[i].Type = cmp.Or(all[i].Type, zonelessParameters[cast.TypeID()])
		}
	}
	inferred, retries := b.parameterTypes(b.stmt.SQL(), len(all)), 0
	for i := range all {
		all[i].Type = cmp.Or(all[i].Type&^statement.Array, inferred[i])
	}
	for i := range all {
		if all[i].Type == statement.Unknown && len(all) > 1 && retries < inferenceRetriesMax {
			all[i].Type = b.inferAlone(parsed.Clone(), all, i)
			retries++
		}
	}
	return all
}

var zonelessParameters = map[string]statement.Type{"TIMESTAMP": statement.LocalTimestamp, "DATE": statement.Date}

const inferenceRetriesMax = 32

// inferAlone infers the type of parameter i with examples for the others. DuckDB gives up at the first parameter that
// it cannot resolve, but the meaning of a time with an offset depends on its type.
func (b *binder) inferAlone(probe *tree.Node, all []statement.Parameter, i int) statement.Type {
	all = typeFactors(probe, all)
	err := b.stmt.Rewrite(probe, func(n *tree.Node) (string, []*tree.Node) {
		if other := tree.ParameterNumber(n) - 1; other >= 0 && other < len(all) && other != i {
			return b.stmt.Literal(exampleOf(all[other].Type)), nil
		}
		return "", nil
	})
	for _, parameter := range probe.Find(tree.IsParameter) {
		tree.As[tree.Parameter](parameter).Name = "1"
	}
	sql, errRender := b.stmt.Deserialize(probe)
	if err != nil || errRender != nil {
		return statement.Unknown
	}
	return b.parameterTypes(sql, 1)[0]
}

// parameterTypes returns what DuckDB infers. It ignores errors, since the statement may be valid with values.
func (b *binder) parameterTypes(sql string, count int) []statement.Type {
	types := make([]statement.Type, count)
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if count == 0 || mapping.Prepare(b.db.conn, sql, &prepared) == mapping.StateError {
		return types
	}
	for i := range types {
		kind := mapping.ParamType(prepared, mapping.IdxT(i+1))
		types[i] = clientTypes[kind].Type
		if b.postgres != nil && isZoneless(kind) {
			types[i] = statement.LocalTimestamp
		}
	}
	return types
}
