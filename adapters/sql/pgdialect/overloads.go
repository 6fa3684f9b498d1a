package pgdialect

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func overloadFiles(n *tree.Node) []string {
	name, operands := tree.Operation(n)
	return library().overloaded[withArity(name, len(operands))]
}

func (d *Dialect) applies(file string) bool {
	return file != "" && file != fileMissing && (file != fileZoned || d.zone != tree.ZoneUTC)
}

func isDivision(n *tree.Node) bool { return n.FunctionName() == "/" }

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
func (d *Dialect) typedExpressions(parsed *tree.Node) func(*tree.Node) bool {
	divides, hasNumerics := parsed.Contains(isDivision), tree.HasCast(parsed, typeNumeric)
	hasJSON := parsed.Contains(func(n *tree.Node) bool {
		return n.CastsTo("JSON") || n.Kind() == tree.KindLambda || strings.Contains(n.FunctionName(), "json")
	})
	hasDifferences := parsed.Contains(func(n *tree.Node) bool {
		return n.FunctionName() == "-" && n.Arg(1).Has(tree.KindColumn)
	})
	return func(n *tree.Node) bool {
		switch name, operands := tree.Operation(n); {
		case len(operands) == 0, name == "trunc" && operands[0].CastsTo("DOUBLE"): // as in INTERVAL 1 DAY
			return false
		case name == "literal":
			return looseTime.MatchString(n.Text()) || (d.zone != tree.ZoneUTC && tree.OffsetEnd.MatchString(n.Text()))
		case name == "::int":
			return !isInteger(operands[0]) && operands[0].Text() == "" &&
				operands[0].FunctionName() != "trunc"
		case name == "+", name == "-":
			return len(operands) == 2 && (hasNumerics || d.zone != tree.ZoneUTC)
		case name == "avg":
			return hasDifferences
		case name == "||":
			return hasJSON
		default:
			return (divides && retypedOperands[name] != "") || slices.ContainsFunc(overloadFiles(n), d.applies)
		}
	}
}

// ApplyOverloads replaces the calls for whose operand types the library has a macro.
func (d *Dialect) ApplyOverloads() error {
	if err := d.translateZones(); err != nil {
		return err
	}
	isTyped := d.typedExpressions(d.stmt.Root)
	if !d.stmt.Root.Contains(isTyped) {
		return nil
	}
	if err := d.exposeOperands(isTyped); err != nil {
		return err
	}
	divides := d.stmt.Root.Contains(isDivision)
	for again := true; again && d.stmt.Root.Contains(isTyped); {
		if err := d.markSignatures(isTyped); err != nil {
			return err
		}
		chosen := d.stmt.Root.Find(
			func(n *tree.Node) bool { return d.applies(library().macros[notesOf(n).overload].file) },
		)
		again = false
		for _, signature := range retyping {
			first := d.stmt.Root.Find(
				func(n *tree.Node) bool { return strings.HasPrefix(notesOf(n).overload, signature) },
			)
			if !again && len(first) > 0 && (divides || IsMacro(signature)) {
				chosen = first
				again = true
			}
		}
		if err := d.replaceCalls(chosen); err != nil {
			return err
		}
	}
	return nil
}

// exposeOperands deals with the operands that cannot be found in a plan. Some have no offset, and get that of a macro.
// Constants in LIMIT and in table functions are folded, and so are translated as statements of their own.
func (d *Dialect) exposeOperands(isTyped func(*tree.Node) bool) error {
	parsed := d.stmt.Root
	var folded []*tree.Node
	changed, hasLambda := false, parsed.Has(tree.KindLambda)
	parsed.Walk(func(n *tree.Node) {
		if limit := tree.Peek[tree.Modifier](n); limit.Limit != nil || limit.Offset != nil {
			folded = append(folded, limit.Limit, limit.Offset)
		}
		folded = append(folded, n.TableCall().Args()...)
		var operands []*tree.Node
		if isTyped(n) {
			_, operands = tree.Operation(n)
		} else if n.Kind() == tree.KindCast && n.Operand().Kind() == tree.KindSubquery {
			operands = []*tree.Node{n.Operand()}
		}
		for _, operand := range operands {
			if operand.Offset() < 0 || tree.IsStar(operand) || operand.Kind() == tree.KindSubquery ||
				(hasLambda && operand.ColumnName() != "" && !isDivision(n)) {
				tree.Wrap(operand, "pg_operand($1)")
				changed = true
			}
		}
	})
	for _, expression := range folded {
		if expression.Contains(isTyped) && !expression.Has(tree.KindTable) {
			d.applyOverloadsAlone(expression)
			changed = true
		}
	}
	if !changed {
		return nil
	}
	return d.rewriteMarked()
}

// applyOverloadsAlone translates an expression unless it depends on its statement, whose plan then has it.
func (d *Dialect) applyOverloadsAlone(expression *tree.Node) {
	alone, err := d.stmt.Template("SELECT 1")
	if err != nil {
		return
	}
	alone.Query().Items()[0].ReplaceWith(expression.Clone())
	outer := *d.stmt
	if d.stmt.Replace(alone) == nil && d.ApplyOverloads() == nil {
		expression.ReplaceWith(d.stmt.Root.Query().Items()[0])
	}
	*d.stmt = outer
}

// markSignatures records the signatures of expressions, from the plan of the statement.
func (d *Dialect) markSignatures(isTyped func(*tree.Node) bool) error {
	parsed := d.stmt.Root
	plan, err := d.host.Plan(func(n *tree.Node) bool { return isTyped(n) || decidesKind(n) })
	if err != nil && parsed.Contains(isDivision) {
		plan, err = d.planWithRemainders()
	}
	if err != nil {
		if invalid := d.host.Check(d.stmt.SQL()); invalid != nil {
			return d.stmt.ClientError(invalid, "")
		}
		if parsed.Has(tree.KindShow) && !parsed.Contains(isDivision) { // DESCRIBE and SUMMARIZE may have no plan
			return nil
		}
		return fault.Wrap(err, fault.Unsupported, tree.CodeInvalid,
			"the operand types of /, round or a cast cannot be determined in this statement; write // or round(x, 0)")
	}
	k := findKinds(parsed, plan)
	tree.Decide(parsed, isTyped, func(n *tree.Node) (signature string, bound bool) {
		name, operands := tree.Operation(n)
		first := operands[0].Offset()
		switch {
		case name == "literal":
			return "literal(" + k.targets[first] + ")", k.kinds[first] != ""
		case isDivision(n) && isInteger(operands[0]) && isInteger(n.Arg(1)): // the binder may fold it
			return "/(int, int)", true
		case k.varying[first] && n.Has(tree.KindStar):
			err = fault.New(fault.Unsupported, tree.CodeInvalid,
				"the columns of COLUMNS have different types; write an expression for each")
		case name == "sum" && k.small[first] == "":
			return "", k.kinds[first] != ""
		case name == "sum" && k.small[first] == "BIGINT":
			return sumOfWidened, true
		}
		kinds := tree.Joined(operands, k.kindOf)
		return name + "(" + kinds + ")", k.areKnown(operands)
	}, func(n *tree.Node, signature string) { note(n).overload = signature })
	return err
}

// planWithRemainders plans a statement that is valid only once a quotient is an integer, as in left(s, n / 2). It puts
// % in the place of /, which has that type.
func (d *Dialect) planWithRemainders() (*tree.Plan, error) {
	change := func(probe *tree.Node) {
		for _, division := range probe.Find(isDivision) {
			tree.As[tree.Call](division).Name = "%"
		}
	}
	return d.host.PlanChanged(change, func(n *tree.Node) bool { return n.FunctionName() == "%" })
}

// replaceCalls replaces expressions by the overloads of their signatures.
func (d *Dialect) replaceCalls(chosen []*tree.Node) error {
	if len(chosen) == 0 {
		return nil
	}
	for _, n := range chosen {
		switch name, operands := tree.Operation(n); {
		case name == "::int":
			tree.Wrap(operands[0], tree.QuoteName(notesOf(n).overload)+"($1)")
		case notesOf(n).overload == "literal(timestamptz)" && tree.Zoned.MatchString(n.Text()):
			tree.Wrap(n, tree.QuoteString(tree.CanonicalTime(n.Text()))) // saves binding the macro
		case IsMacro(notesOf(n).overload):
			note(n).macro = notesOf(n).overload
		case name == "sum" && (notesOf(n).overload != sumOfWidened || !isResultColumn(d.stmt.Root, n)):
			tree.Wrap(n, retypedOperands[name])
			fallthrough
		default:
			tree.Wrap(operands[0], retypedOperands[name])
		}
	}
	return d.rewriteMarked()
}

func isResultColumn(parsed, expression *tree.Node) bool {
	return slices.ContainsFunc(parsed.Query().Items(), func(item *tree.Node) bool {
		return item.Offset() == expression.Offset()
	})
}

// rewriteMarked applies the macros and wrappers that a tree has.
func (d *Dialect) rewriteMarked() error {
	err := d.stmt.Rewrite(d.stmt.Root, func(n *tree.Node) (string, []*tree.Node) {
		switch name, operands := tree.Operation(n); {
		case notesOf(n).macro == "":
			return "", nil
		case tree.AggregateFunctions[name]:
			return callOf(notesOf(n).macro, collected(n)...)
		default:
			return callOf(notesOf(n).macro, operands...)
		}
	})
	if err != nil {
		return err
	}
	return d.stmt.Replace(d.stmt.Root)
}
