package duck

import (
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// overload is the key under which an expression has its signature, such as round(float).
const overload = "overload"

// operation returns the name that an expression has in signatures, and its operands.
func operation(n node) (name string, operands []node) {
	switch {
	case n[keyClass] == nil:
		return "", nil
	case n.text(keyClass) == "CAST" && isInteger(n):
		return "::int", []node{n.child(keyChild)}
	case stringOf(n) != "":
		return "literal", []node{n}
	case !isPlainCall(n):
		return "", nil
	case n.text(keyFunctionName) == "quantile_cont": // WITHIN GROUP
		for _, order := range nodes(n.child(keyOrderBys).list(keyOrders)) {
			operands = append(operands, order.child(keyExpression))
		}
	}
	return strings.ToLower(n.text(keyFunctionName)), append(operands, nodes(n.list(keyChildren))...)
}

func overloadFiles(n node) []string {
	name, operands := operation(n)
	return library().overloaded[withArity(name, len(operands))]
}

func (r *run) applies(file string) bool {
	return file != "" && file != fileMissing && (file != fileZoned || r.zone != zoneUTC)
}

func isDivision(n node) bool { return n.text(keyFunctionName) == "/" }

// sumOfWidened is the signature of a sum whose operand is a BIGINT only in DuckDB, as length(host) is. As a column of
// the result it keeps its type, on which programs rely.
const sumOfWidened = "sum(widened)"

// retyping lists the overloads that change a type on which others depend, in the order in which they are applied. Those
// without a macro matter only to a division, for which they get PostgreSQL's type.
var (
	retyping = []string{
		"cardinality(map)", "round(int", "trunc(int", "round/2(int", "trunc/2(int", "sum(int)", sumOfWidened,
		"/(int, int)", "date_trunc(text, date)",
	}
	retypedOperands = map[string]string{
		"round": "$1::DOUBLE", "trunc": "$1::DOUBLE", "round/2": "$1::HUGEINT", "trunc/2": "$1::HUGEINT",
		"sum": "$1::BIGINT",
	}
)

// typedExpressions returns the test for the expressions that may have an overload. It saves most statements a plan.
func (r *run) typedExpressions(parsed node) func(node) bool {
	divides, hasNumerics := len(parsed.find(isDivision)) > 0, hasCast(parsed, typeNumeric)
	hasJSON := len(parsed.find(func(n node) bool {
		return castsTo(n, "JSON") || n.text(keyType) == "LAMBDA" || strings.Contains(n.text(keyFunctionName), "json")
	})) > 0
	hasDifferences := len(parsed.find(func(n node) bool {
		return n.text(keyFunctionName) == "-" && n.item(keyChildren, 1).has(typeColumn)
	})) > 0
	return func(n node) bool {
		switch name, operands := operation(n); {
		case len(operands) == 0, name == "trunc" && castsTo(operands[0], "DOUBLE"): // as in INTERVAL 1 DAY
			return false
		case name == "literal":
			return looseTime.MatchString(stringOf(n)) || (r.zone != zoneUTC && offsetEnd.MatchString(stringOf(n)))
		case name == "::int":
			return !isInteger(operands[0]) && stringOf(operands[0]) == "" &&
				operands[0].text(keyFunctionName) != "trunc"
		case name == "+", name == "-":
			return len(operands) == 2 && (hasNumerics || r.zone != zoneUTC)
		case name == "avg":
			return hasDifferences
		case name == "||":
			return hasJSON
		default:
			return (divides && retypedOperands[name] != "") || slices.ContainsFunc(overloadFiles(n), r.applies)
		}
	}
}

// applyOverloads replaces the calls for whose operand types the library has a macro. It returns the tree of the
// statement to run, and sets its SQL.
func (r *run) applyOverloads(parsed node) (_ node, err error) {
	if parsed, err = r.translateZones(parsed); err != nil {
		return nil, err
	}
	isTyped := r.typedExpressions(parsed)
	if len(parsed.find(isTyped)) == 0 {
		return parsed, nil
	}
	if parsed, err = r.exposeOperands(parsed, isTyped); err != nil {
		return nil, err
	}
	divides := len(parsed.find(isDivision)) > 0
	for again := true; again && len(parsed.find(isTyped)) > 0; {
		if err := r.markSignatures(parsed, isTyped); err != nil {
			return nil, err
		}
		chosen := parsed.find(func(n node) bool { return r.applies(library().macros[n.text(overload)].file) })
		again = false
		for _, signature := range retyping {
			first := parsed.find(func(n node) bool { return strings.HasPrefix(n.text(overload), signature) })
			if !again && len(first) > 0 && (divides || isMacro(signature)) {
				chosen = first
				again = true
			}
		}
		if parsed, err = r.replaceCalls(parsed, chosen); err != nil {
			return nil, err
		}
	}
	return parsed, nil
}

// exposeOperands deals with the operands that cannot be found in a plan. Some have no offset, and get that of a macro.
// Constants in LIMIT and in table functions are folded, and so are translated as statements of their own.
func (r *run) exposeOperands(parsed node, isTyped func(node) bool) (node, error) {
	var folded []node
	changed, hasLambda := false, parsed.has("LAMBDA")
	parsed.walk(func(n node) {
		folded = append(folded, n.child(keyLimit), n.child(keyOffset))
		folded = append(folded, nodes(n.child(keyFunction).list(keyChildren))...)
		var operands []node
		if isTyped(n) {
			_, operands = operation(n)
		} else if n.text(keyClass) == "CAST" && n.child(keyChild).text(keyClass) == "SUBQUERY" {
			operands = []node{n.child(keyChild)}
		}
		for _, operand := range operands {
			if operand.number(keyQueryLocation) < 0 || isStar(operand) || operand.text(keyClass) == "SUBQUERY" ||
				(hasLambda && lastName(operand) != "" && !isDivision(n)) {
				wrap(operand, "pg_operand($1)")
				changed = true
			}
		}
	})
	for _, expression := range folded {
		if len(expression.find(isTyped)) > 0 && !expression.has(typeTable) {
			r.applyOverloadsAlone(expression)
			changed = true
		}
	}
	if !changed {
		return parsed, nil
	}
	return r.rewriteMarked(parsed)
}

// applyOverloadsAlone translates an expression unless it depends on its statement, whose plan then has it.
func (r *run) applyOverloadsAlone(expression node) {
	alone, err := r.renderer.template("SELECT 1")
	if err != nil {
		return
	}
	alone.top().item(keySelectList, 0).replaceWith(expression.clone())
	if alone, err = r.replace(alone); err != nil {
		return
	}
	if alone, err = r.applyOverloads(alone); err == nil {
		expression.replaceWith(alone.top().item(keySelectList, 0))
	}
}

// markSignatures records the signatures of expressions, from the plan of r.sql.
func (r *run) markSignatures(parsed node, isTyped func(node) bool) (err error) {
	plan, err := r.plan(r.sql, parsed, func(n node) bool { return isTyped(n) || decidesKind(n) })
	if err != nil && len(parsed.find(isDivision)) > 0 {
		plan, err = r.planWithRemainders(parsed)
	}
	if err != nil {
		if _, invalid := r.describe(r.sql); invalid != nil {
			return r.withClientPosition(invalid, "")
		}
		if parsed.has(typeShow) && len(parsed.find(isDivision)) == 0 { // DESCRIBE and SUMMARIZE may have no plan
			return nil
		}
		return fault.Wrap(err, fault.Unsupported, CodeInvalid,
			"the operand types of /, round or a cast cannot be determined in this statement; write // or round(x, 0)")
	}
	k := findKinds(parsed, plan)
	decide(parsed, isTyped, func(n node) (signature string, bound bool) {
		name, operands := operation(n)
		first := operands[0].number(keyQueryLocation)
		switch {
		case name == "literal":
			return "literal(" + k.targets[first] + ")", k.kinds[first] != ""
		case isDivision(n) && isInteger(operands[0]) && isInteger(n.item(keyChildren, 1)): // the binder may fold it
			return "/(int, int)", true
		case k.varying[first] && n.has("STAR"):
			err = fault.New(fault.Unsupported, CodeInvalid,
				"the columns of COLUMNS have different types; write an expression for each")
		case name == "sum" && k.small[first] == "":
			return "", k.kinds[first] != ""
		case name == "sum" && k.small[first] == "BIGINT":
			return sumOfWidened, true
		}
		kinds := joined(operands, k.kindOf)
		return name + "(" + kinds + ")", k.areKnown(operands)
	}, func(n node, signature string) { n[overload] = signature })
	return err
}

// planWithRemainders plans a statement that is valid only once a quotient is an integer, as in left(s, n / 2). It puts
// % in the place of /, which has that type.
func (r *run) planWithRemainders(parsed node) (node, error) {
	return r.planTree(parsed, func(probe node) error {
		for _, division := range probe.find(isDivision) {
			division[keyFunctionName] = "%"
		}
		isRemainder := func(n node) bool { return n.text(keyFunctionName) == "%" }
		return r.unfold(append(foldedLeaves(probe, isRemainder), windowLeaves(probe)...))
	})
}

// macro is the key under which a call has the overload that replaces it.
const macro = "macro"

// replaceCalls replaces expressions by the overloads of their signatures.
func (r *run) replaceCalls(parsed node, chosen []node) (node, error) {
	if len(chosen) == 0 {
		return parsed, nil
	}
	for _, n := range chosen {
		switch name, operands := operation(n); {
		case name == "::int":
			wrap(operands[0], quoteName(n.text(overload))+"($1)")
		case n.text(overload) == "literal(timestamptz)" && zoned.MatchString(stringOf(n)): // saves binding the macro
			wrap(n, quoteString(canonicalTime(stringOf(n), mapping.TypeTimestampTZ)))
		case isMacro(n.text(overload)):
			n[macro] = n[overload]
		case name == "sum" && (n.text(overload) != sumOfWidened || !isResultColumn(parsed, n)):
			wrap(n, retypedOperands[name])
			fallthrough
		default:
			wrap(operands[0], retypedOperands[name])
		}
	}
	return r.rewriteMarked(parsed)
}

func isResultColumn(parsed, expression node) bool {
	return slices.ContainsFunc(nodes(parsed.top().list(keySelectList)), func(item node) bool {
		return item.number(keyQueryLocation) == expression.number(keyQueryLocation)
	})
}

// rewriteMarked applies the macros and wrappers that a tree has.
func (r *run) rewriteMarked(parsed node) (node, error) {
	err := r.rewriteEach(parsed, func(n node) (string, []node) {
		switch name, operands := operation(n); {
		case n[macro] == nil:
			return "", nil
		case aggregateFunctions[name]:
			return callOf(n.text(macro), collected(n)...)
		default:
			return callOf(n.text(macro), operands...)
		}
	})
	if err != nil {
		return nil, err
	}
	return r.replace(parsed)
}
