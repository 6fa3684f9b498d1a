package duck

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// typeNumeric is the name of DOUBLE where it stands for PostgreSQL's numeric. PostgreSQL rounds the ties of a numeric
// away from zero, and those of a float to even. DuckDB does the former in round, and the latter in casts.
const typeNumeric = "PG_NUMERIC"

// decimalRound rounds the first 15 digits of a double, which are its numeric in PostgreSQL. DuckDB would round 1.005
// down, because the nearest double is slightly less.
const decimalRound = `round(CASE WHEN abs($1 * 10 ^ $2::INT) < 1e14
	THEN round(printf('%.15g', $1 * 10 ^ $2::INT)::DOUBLE, 0) / 10 ^ $2::INT ELSE $1 END, $2::INT)::` + typeNumeric

// roundingMacros keep an operand from being repeated in the statement, which PIVOT would reject.
var roundingMacros = `CREATE MACRO pg_round_float(x) AS if(abs(x - trunc(x)) = 0.5, 2 * round(x / 2), round(x));
	CREATE MACRO pg_round_numeric(x) AS ` + strings.NewReplacer("$1", "x", "$2", "0").Replace(decimalRound)

func hasCast(expression node, types ...string) bool {
	return len(expression.find(func(n node) bool { return castsTo(n, types...) })) > 0
}

// roundsNumeric reports whether a call rounds a numeric, which has become a double, to a number of decimals.
func roundsNumeric(call node) bool {
	return call.text("function_name") == "round" && len(call.list("children")) == 2 &&
		hasCast(call.item("children", 0), "DOUBLE", typeNumeric)
}

// roundedOperand returns what an expression of a tree or a plan rounds to a whole number, or nil.
func roundedOperand(n node) node {
	switch {
	case (n.text("function_name") == "round" || n.text("name") == "round") && len(n.list("children")) == 1 &&
		isPlainCall(n):
		return n.item("children", 0)
	case n.text("type") == "OPERATOR_CAST" && isInteger(n):
		return n.child("child")
	}
	return nil
}

// mayRoundTie omits the casts that the parser adds to INTERVAL 1 DAY, and those of parameters.
func mayRoundTie(n node) bool {
	operand := roundedOperand(n)
	return operand != nil && !isInteger(operand) && stringOf(operand) == "" && operand.text("function_name") != "trunc"
}

// roundTies gives round and the casts to integers the results of PostgreSQL. It returns the tree of the statement to
// run, and sets its SQL.
func (r *run) roundTies(parsed node) (node, error) {
	candidates := parsed.find(mayRoundTie)
	if len(candidates) == 0 {
		return parsed, nil
	}
	plan, err := r.planOperands(parsed)
	if err != nil {
		return nil, err
	}
	kinds := newNumberKinds(parsed)
	kinds.operator(plan)
	const key = "rounding"
	for _, n := range foldedRoundings(parsed) {
		n[key] = rounding(n, hasCast(n, "DOUBLE", "FLOAT"))
	}
	for _, found := range []*lineage{kinds.floats, kinds.numerics} {
		if found.mixed {
			return nil, fault.New(fault.Unsupported, CodeInvalid,
				"the columns of COLUMNS are rounded in different ways; write an expression for each")
		}
		found.markInsideCasts(parsed)
		for _, n := range found.marked(slices.Clone(candidates)) {
			n[key] = rounding(n, found == kinds.floats)
		}
	}
	changes := func(n node) bool { return n.text(key) != "" }
	if !slices.ContainsFunc(candidates, changes) {
		return parsed, nil
	}
	if err := errors.Join(r.keepNames(parsed, changes), r.db.exec(roundingMacros)); err != nil {
		return nil, err
	}
	for _, n := range slices.Backward(parsed.find(changes)) {
		rounded, err := r.substitute(n.text(key), []node{roundedOperand(n)})
		if err != nil {
			return nil, err
		}
		if n.text("class") == "CAST" {
			n = n.child("child")
		}
		n.replaceWith(rounded)
	}
	return r.replace(parsed)
}

// foldedRoundings returns the roundings of doubles in LIMIT and in table functions, whose constants a plan lacks.
func foldedRoundings(parsed node) (found []node) {
	parsed.walk(func(clause node) {
		if kind := clause.text("type"); kind == "LIMIT_MODIFIER" || kind == typeTableFunction {
			found = append(found, clause.find(func(n node) bool {
				return mayRoundTie(n) && !n.has(typeColumn) && hasCast(n, "DOUBLE", "FLOAT", typeNumeric)
			})...)
		}
	})
	return found
}

// rounding returns the SQL that rounds the operand of n, or "" if n already does so correctly.
func rounding(n node, isFloat bool) string {
	switch isCast := n.text("class") == "CAST"; {
	case isFloat && !isCast:
		return "pg_round_float($1)"
	case isFloat:
		return ""
	case hasCast(n, typeNumeric):
		return "pg_round_numeric($1)"
	case isCast:
		return "round($1)"
	}
	return ""
}

// numberKinds finds out which doubles of a plan are floats in PostgreSQL. The others are numerics, as is avg(1).
type numberKinds struct {
	*lineage
	declared         map[int]origin // by byte offset: fromFloat or 0, where the syntax decides
	floats, numerics *lineage       // mark the expressions that round each kind
}

func newNumberKinds(parsed node) *numberKinds {
	k := &numberKinds{lineage: newLineage(), declared: map[int]origin{}, floats: newLineage(), numerics: newLineage()}
	k.originOf = k.kind
	parsed.walk(func(n node) {
		switch at := n.number("query_location"); {
		case castsTo(n, typeNumeric):
			k.declared[at] = 0
		case castsTo(n, "DOUBLE", "FLOAT"), n.text("function_name") == "date_part" && !isExtract(n):
			k.declared[at] = fromFloat
		}
	})
	delete(k.declared, -1)
	return k
}

// isExtract reports whether a call of date_part was written as extract, which returns a numeric.
func isExtract(call node) bool { return call.text("schema") != "" }

var (
	// PostgreSQL's floatFunctions always return a float, and its floatOfIntegers unless they receive a numeric.
	floatFunctions = setOf(`quantile_cont median random pi cbrt degrees radians sin cos tan corr covar_pop covar_samp
		regr_avgx regr_avgy regr_slope regr_intercept WINDOW_PERCENT_RANK WINDOW_CUME_DIST BOUND_REF`)
	floatOfIntegers = setOf("floor ceil ceiling sqrt exp ln log log10 pow power ^")
	selectingParts  = setOf("orders partitions when_expr filter filter_expr")
	floatCarriers   = setOf("DOUBLE FLOAT HUGEINT LIST STRUCT")
)

// kind returns fromFloat if an expression of the plan is a float, and marks the roundings in it.
func (k *numberKinds) kind(n node) (from origin) {
	binding := n.child("binding")
	from = originAt(k.tables[binding.number("table_index")], binding.number("column_index")) & fromFloat
	for part, value := range n {
		for _, operand := range k.expressions(value) {
			if !selectingParts[part] {
				from |= operand
			}
		}
	}
	if operand := roundedOperand(n); operand != nil {
		kind := cmp.Or(typeOf(operand), operand.child("value").child("type").text("id"))
		inexact := kind == "DOUBLE" || kind == "FLOAT"
		k.floats.mark(n, inexact && from != 0)
		k.numerics.mark(n, inexact && from == 0)
	}
	declared, isDeclared := k.declared[offsetOf(n)]
	switch name := cmp.Or(n.text("name"), n.text("type")); {
	case isDeclared:
		return declared
	case typeOf(n) != "" && !floatCarriers[typeOf(n)]:
		return 0
	case floatFunctions[name], floatOfIntegers[name] && !slices.ContainsFunc(nodes(n.list("children")), k.isFraction):
		return fromFloat
	}
	return from
}

// isFraction reports whether an argument is anything but an integer that the binder has cast.
func (k *numberKinds) isFraction(argument node) bool {
	_, isDeclared := k.declared[offsetOf(argument)]
	return isDeclared || !isInteger(argument.child("child"))
}
