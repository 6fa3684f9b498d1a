package duck

import (
	"cmp"
	"slices"
	"strings"
)

// typeNumeric is the name of DOUBLE where it stands for PostgreSQL's numeric.
const typeNumeric = "PG_NUMERIC"

// integerTypes lacks HUGEINT, the type of a sum or an extract, which clients see as numeric.
var integerTypes = setOf("TINYINT SMALLINT INTEGER BIGINT UTINYINT USMALLINT UINTEGER INTEGER_LITERAL")

// valueType returns the type of a constant, a cast or an expression of a plan.
func valueType(n node) string {
	return cmp.Or(n.child(keyValue).child(keyType).text(keyID), n.child(keyCastType).text(keyID),
		n.child(keyReturnType).child(keyTypeInfo).text(keyAlias), typeOf(n))
}

func isInteger(n node) bool { return integerTypes[valueType(n)] }

// kindOf returns the name that overloads have for a type of DuckDB.
func kindOf(duckType string, from origin) string {
	switch isDouble := duckType == "DOUBLE" || duckType == "FLOAT"; {
	case integerTypes[duckType], duckType == "UBIGINT" && from&fromBigint == 0:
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
	case duckType == typeInstant:
		return "timestamptz"
	}
	kind, _, _ := strings.Cut(strings.ToLower(duckType), "_") // the precision of a timestamp
	return kind
}

// operandKinds has the kinds of a statement's expressions. The binder knows their types; lineage tells which doubles
// are floats in PostgreSQL. The others are numerics, as is avg(1). All keys are byte offsets.
type operandKinds struct {
	*lineage
	declared map[int]origin // where the syntax decides
	kinds    map[int]string
	targets  map[int]string // the kinds to which string literals are cast
	small    map[int]string // the types of the integers that are no bigint in PostgreSQL
	varying  map[int]bool   // one expression stands for several kinds, as COLUMNS(*) may
}

func findKinds(parsed, plan node) *operandKinds {
	k := &operandKinds{
		lineage: newLineage(), declared: map[int]origin{}, kinds: map[int]string{}, targets: map[int]string{},
		small: map[int]string{}, varying: map[int]bool{},
	}
	k.originOf = k.record
	parsed.walk(func(n node) {
		switch at := n.number(keyQueryLocation); {
		case at < 0:
		case castsTo(n, typeNumeric):
			k.declared[at] = 0
		case castsTo(n, "BIGINT", "UBIGINT"):
			k.declared[at] = fromBigint
		case castsTo(n, "DOUBLE", "FLOAT"), n.text(keyFunctionName) == "date_part" && !isExtract(n):
			k.declared[at] = fromFloat
		}
	})
	k.operator(plan)
	return k
}

// kindOf returns the kind of an expression of the statement. A macro may fold a literal, which the plan then lacks.
func (k *operandKinds) kindOf(n node) string {
	kind := k.kinds[n.number(keyQueryLocation)]
	if kind == "" && !isVariable(n) {
		return kindOf(valueType(n), 0)
	}
	return kind
}

// areKnown reports whether the operands of a call give its signature. A literal beside a variable does so only if the
// plan has that call, and not another of the same spelling in its place, as for a key of GROUP BY.
func (k *operandKinds) areKnown(operands []node) bool {
	isPlanned := func(n node) bool { return k.kinds[n.number(keyQueryLocation)] != "" }
	return k.kindOf(operands[0]) != "" &&
		(slices.ContainsFunc(operands, isPlanned) || !slices.ContainsFunc(operands, isVariable))
}

// record returns the origin of an expression of the plan, and records its kind and those of its operands.
func (k *operandKinds) record(n node) origin {
	from, at, operand := k.numberOrigin(n), offsetOf(n), n.child(keyChild)
	kind := kindOf(valueType(n), from)
	if operand.child(keyValue).text(keyValue) != "" && offsetOf(operand) >= 0 {
		k.targets[offsetOf(operand)] = kind
	}
	if at >= 0 && at != offsetOf(operand) { // a cast that the binder adds has the offset of its operand
		k.varying[at] = k.varying[at] || cmp.Or(k.kinds[at], kind) != kind
		k.kinds[at] = kind
		k.small[at] = ""
		if from&fromBigint == 0 {
			k.small[at] = valueType(n)
		}
	}
	return from
}

var (
	// PostgreSQL's floatFunctions always return a float, and its floatOfIntegers unless they receive a numeric.
	floatFunctions = setOf(`quantile_cont median random pi cbrt degrees radians sin cos tan corr covar_pop covar_samp
		regr_avgx regr_avgy regr_slope regr_intercept WINDOW_PERCENT_RANK WINDOW_CUME_DIST`)
	floatOfIntegers = setOf("floor ceil ceiling sqrt exp ln log log10 pow power ^")
	// Its integerFunctions never return a bigint, and its integerCarriers only if they receive one.
	integerFunctions = setOf(`length char_length character_length bit_length octet_length strlen strpos position
		array_length json_array_length WINDOW_NTILE`)
	integerCarriers = setOf(`+ - * // % & | abs mod gcd lcm greatest least min max mode quantile_disc BOUND_COLUMN_REF
		CASE_EXPR OPERATOR_CAST OPERATOR_COALESCE WINDOW_LAG WINDOW_LEAD WINDOW_FIRST_VALUE WINDOW_LAST_VALUE`)
	selectingParts = setOf("orders order_bys partitions when_expr filter filter_expr")
	floatCarriers  = setOf("DOUBLE FLOAT HUGEINT LIST STRUCT")
)

// decidesKind reports whether an expression gives a number an origin that its value does not show.
func decidesKind(n node) bool {
	name := n.text(keyFunctionName)
	return castsTo(n, "DOUBLE", "FLOAT") || floatFunctions[name] || floatOfIntegers[name] || integerFunctions[name] ||
		name == "epoch" || name == "date_part"
}

func (k *operandKinds) numberOrigin(n node) origin {
	binding := n.child(keyBinding)
	column := originAt(k.tables[binding.number(keyTableIndex)], binding.number(keyColumnIndex))
	from := (column | k.operandOrigins(n)) & (fromFloat | fromEpoch | fromBigint)
	declared, isDeclared := k.declared[offsetOf(n)]
	name, kind := cmp.Or(n.text(keyName), n.text(keyType)), valueType(n)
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
	case integerTypes[kind], kind == "UBIGINT":
		return fromBigint
	case kind != "" && !floatCarriers[kind]:
		return 0
	case name == "BOUND_REF":
		return k.parameter
	case floatFunctions[name], offsetOf(n) >= 0 && floatOfIntegers[name] &&
		!slices.ContainsFunc(nodes(n.list(keyChildren)), func(n node) bool { return k.kinds[offsetOf(n)] != "int" }):
		return fromFloat
	}
	return from
}

// operandOrigins combines the operands of n. A lambda comes last, because it receives the others.
func (k *operandKinds) operandOrigins(n node) (from origin) {
	for part, value := range n {
		if part == keyFunctionData || part == keyReturnType {
			continue
		}
		for _, operand := range k.expressions(value) {
			if !selectingParts[part] {
				from |= operand
			}
		}
	}
	outer := k.parameter
	k.parameter = from
	from |= originAt(k.expressions(n.child(keyFunctionData)[keyLambdaExpr]), 0)
	k.parameter = outer
	return from
}
