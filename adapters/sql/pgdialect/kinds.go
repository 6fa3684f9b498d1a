package pgdialect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// typeNumeric is the name of DOUBLE where it stands for PostgreSQL's numeric.
const typeNumeric = "PG_NUMERIC"

func isInteger(n *tree.Node) bool { return tree.IntegerTypes[n.TypeID()] }

// origin is what PostgreSQL knows of a number, and DuckDB's type does not show.
type origin uint16

const (
	fromFloat  origin = 1 << iota // a double that is no numeric
	fromEpoch                     // a Unix time, which has 16 digits
	fromBigint                    // an integer that is at least a bigint
)

// boundType returns the type of an expression of a plan.
func boundType(n *tree.Bound) string { return cmp.Or(n.Value.Type().ID(), n.Type.Alias(), n.Type.ID()) }

// kindOf returns the name that overloads have for a type of DuckDB.
func kindOf(duckType string, from origin) string {
	switch isDouble := duckType == "DOUBLE" || duckType == "FLOAT"; {
	case tree.IntegerTypes[duckType], duckType == "UBIGINT" && from&fromBigint == 0:
		return "int"
	case isDouble && from&fromFloat != 0:
		return "float"
	case isDouble && from&fromEpoch != 0:
		return "epoch"
	case isDouble:
		return "numeric"
	case duckType == "HUGEINT", strings.HasPrefix(duckType, "DECIMAL"):
		return "decimal"
	case duckType == "VARCHAR", duckType == "STRING_LITERAL":
		return "text"
	case duckType == tree.TypeInstant:
		return "timestamptz"
	}
	kind, _, _ := strings.Cut(strings.ToLower(duckType), "_") // the precision of a timestamp
	return kind
}

// operandKinds has the kinds of a statement's expressions. The binder knows their types; flow tells which doubles
// are floats in PostgreSQL. The others are numerics, as is avg(1). All keys are byte offsets.
type operandKinds struct {
	flow      tree.Flow[origin]
	parameter origin         // of the current lambda
	declared  map[int]origin // where the syntax decides
	kinds     map[int]string
	targets   map[int]string // the kinds to which string literals are cast
	small     map[int]string // the types of the integers that are no bigint in PostgreSQL
	varying   map[int]bool   // one expression stands for several kinds, as COLUMNS(*) may
}

func findKinds(parsed *tree.Node, plan *tree.Plan) *operandKinds {
	k := &operandKinds{
		declared: map[int]origin{}, kinds: map[int]string{}, targets: map[int]string{},
		small: map[int]string{}, varying: map[int]bool{},
	}
	k.flow = tree.Flow[origin]{Expression: k.record, Source: originOfSource}
	parsed.Walk(func(n *tree.Node) {
		switch at := n.Offset(); {
		case at < 0:
		case n.CastsTo(typeNumeric):
			k.declared[at] = 0
		case n.CastsTo("BIGINT", "UBIGINT"):
			k.declared[at] = fromBigint
		case n.CastsTo("DOUBLE", "FLOAT"), n.FunctionName() == "date_part" && !isExtract(n):
			k.declared[at] = fromFloat
		}
	})
	k.flow.Run(plan)
	return k
}

// originOfSource returns the origin of a column of a table function. The numbers of a metric are floats or bigints.
func originOfSource(get *tree.Operator, _ int, input []origin) origin {
	if get.Function != "generate_series" && len(input) == 0 {
		return fromFloat | fromBigint
	}
	return tree.ItemAt(input, 0)
}

// kindOf returns the kind of an expression of the statement. A macro may fold a literal, which the plan then lacks.
func (k *operandKinds) kindOf(n *tree.Node) string {
	kind := k.kinds[n.Offset()]
	if kind == "" && !tree.IsVariable(n) {
		return kindOf(n.TypeID(), 0)
	}
	return kind
}

// areKnown reports whether the operands of a call give its signature. A literal beside a variable does so only if the
// plan has that call, and not another of the same spelling in its place, as for a key of GROUP BY.
func (k *operandKinds) areKnown(operands []*tree.Node) bool {
	isPlanned := func(n *tree.Node) bool { return k.kinds[n.Offset()] != "" }
	return k.kindOf(operands[0]) != "" &&
		(slices.ContainsFunc(operands, isPlanned) || !slices.ContainsFunc(operands, tree.IsVariable))
}

// record returns the origin of an expression of the plan, and records its kind and those of its operands.
func (k *operandKinds) record(n *tree.Bound) origin {
	from, at, operand := k.numberOrigin(n), n.Offset, n.Operand
	kind := kindOf(boundType(n), from)
	if operand.Value.Text() != "" && operand.Offset >= 0 {
		k.targets[operand.Offset] = kind
	}
	if at >= 0 && at != operand.Offset { // a cast that the binder adds has the offset of its operand
		k.varying[at] = k.varying[at] || cmp.Or(k.kinds[at], kind) != kind
		k.kinds[at] = kind
		k.small[at] = ""
		if from&fromBigint == 0 {
			k.small[at] = boundType(n)
		}
	}
	return from
}

var (
	// PostgreSQL's floatFunctions always return a float, and its floatOfIntegers unless they receive a numeric.
	floatFunctions = tree.SetOf(
		`quantile_cont median random pi cbrt degrees radians sin cos tan corr covar_pop covar_samp
		regr_avgx regr_avgy regr_slope regr_intercept WINDOW_PERCENT_RANK WINDOW_CUME_DIST`,
	)
	floatOfIntegers = tree.SetOf("floor ceil ceiling sqrt exp ln log log10 pow power ^")
	// Its integerFunctions never return a bigint, and its integerCarriers only if they receive one.
	integerFunctions = tree.SetOf(`length char_length character_length bit_length octet_length strlen strpos position
		array_length json_array_length WINDOW_NTILE`)
	integerCarriers = tree.SetOf(
		`+ - * // % & | abs mod gcd lcm greatest least min max mode quantile_disc BOUND_COLUMN_REF
		CASE_EXPR OPERATOR_CAST OPERATOR_COALESCE WINDOW_LAG WINDOW_LEAD WINDOW_FIRST_VALUE WINDOW_LAST_VALUE`,
	)
	floatCarriers = tree.SetOf("DOUBLE FLOAT HUGEINT LIST STRUCT")
)

// decidesKind reports whether an expression gives a number an origin that its value does not show.
func decidesKind(n *tree.Node) bool {
	name := n.FunctionName()
	return n.CastsTo("DOUBLE", "FLOAT") || floatFunctions[name] || floatOfIntegers[name] || integerFunctions[name] ||
		name == "epoch" || name == "date_part"
}

func (k *operandKinds) numberOrigin(n *tree.Bound) origin {
	from := k.flow.Column(n) | k.operandOrigins(n)
	declared, isDeclared := k.declared[n.Offset]
	name, kind := cmp.Or(n.Name, string(n.Op)), boundType(n)
	if name == "epoch" {
		from |= fromEpoch
	}
	switch {
	case isDeclared:
		return declared | from&fromEpoch
	case kind == "INTEGER", kind == "SMALLINT", integerFunctions[name]:
		return 0
	case (kind == "BIGINT" || kind == "UBIGINT") && integerCarriers[name]:
		return from & fromBigint
	case tree.IntegerTypes[kind], kind == "UBIGINT":
		return fromBigint
	case kind != "" && !floatCarriers[kind]:
		return 0
	case n.Class == tree.BoundRef:
		return k.parameter
	case floatFunctions[name], n.Offset >= 0 && floatOfIntegers[name] &&
		!slices.ContainsFunc(n.Args, func(n *tree.Bound) bool { return k.kinds[n.Offset] != "int" }):
		return fromFloat
	}
	return from
}

// operandOrigins combines the operands of n. A lambda comes last, because it receives the others.
func (k *operandKinds) operandOrigins(n *tree.Bound) (from origin) {
	for _, part := range n.Parts {
		switch part.Role {
		case tree.RoleData:
		case tree.RoleSelector:
			k.record(part)
		default:
			from |= k.record(part)
		}
	}
	if n.Lambda != tree.Absent {
		outer := k.parameter
		k.parameter = from
		from |= k.record(n.Lambda)
		k.parameter = outer
	}
	return from
}
