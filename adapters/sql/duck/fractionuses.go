package duck

import (
	"cmp"
	"sync"
	"unique"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// literalForm is how bind has written a parameter.
type literalForm uint8

const (
	asString  literalForm = 1 << iota // '0.15'
	asInteger                         // '0.15'::INTEGER, where a client has sent text for the type that was inferred
)

var literalForms = map[statement.Type]literalForm{
	statement.Unknown: asString, statement.Text: asString,
	statement.Int16: asInteger, statement.Int32: asInteger, statement.Int64: asInteger,
}

// fractions are the parameters of a statement, and the elements of its arrays, that are numbers with a fraction.
type fractions struct {
	*execution
	tables     *tableSet
	forms      map[string]literalForm // by their text
	checkedSQL string                 // a statement that is known to round none of them
}

func formsOf(values []statement.Parameter) map[string]literalForm {
	forms := map[string]literalForm{}
	for _, value := range values {
		form := literalForms[value.Type&^statement.Array]
		if form == 0 {
			continue
		}
		for _, text := range pgsql.Fractions(value.Text) {
			forms[text] |= form
		}
	}
	return forms
}

// isRoundedTo reports whether text is one of them, and has lost digits by a cast to an integer or a DECIMAL.
func (f *fractions) isRoundedTo(text, result, kind string) bool {
	given, _ := pgsql.ParseFraction(text)
	kept, _ := pgsql.ParseFraction(result)
	return f.forms[text] != 0 && kept != given && kind != "DOUBLE" && kind != "FLOAT"
}

// fractionUse is a place in a statement that has one of its fractions.
type fractionUse struct {
	pgsql.Fraction
	text      string
	form      literalForm
	literal   *tree.Node // the constant, with the cast of its form
	cast      *tree.Node // that the statement applies to it, if any
	isOperand bool       // of an expression, and not of a clause, a table function or a macro, which may cast it again
	place     place

	// What findRounding has found:
	isRounded   bool
	isEvaluated bool // by the binder, so the plan lacks it
}

// place is equal for the uses that must stay equal, such as those in a select item and in GROUP BY.
type place struct {
	query      int                   // numbers the SELECTs
	expression unique.Handle[string] // interned, or each element of a list would hash the whole list
	text       string
}

func (u *fractionUse) isInteger() bool { return u.form == asInteger }

// isText reports whether a parameter is still a string after the cast that the statement applies.
func (u *fractionUse) isText() bool {
	return u.form == asString && (u.cast == nil || u.cast.CastsTo("VARCHAR"))
}

// constant returns the constant in the literal.
func (u *fractionUse) constant() *tree.Node {
	return cmp.Or(u.literal.Operand(), u.literal)
}

// useAt returns the use whose literal is n, or nil.
func (f *fractions) useAt(n *tree.Node) *fractionUse {
	text, form := n.Text(), asString
	if n.CastsTo("SMALLINT", "INTEGER", "BIGINT") {
		text, form = n.Operand().Text(), asInteger
	}
	if f.forms[text]&form == 0 {
		return nil
	}
	fraction, _ := pgsql.ParseFraction(text)
	return &fractionUse{Fraction: fraction, text: text, form: form, literal: n}
}

// usesIn returns the uses in a part of a statement, except for those in its remoteArguments.
func (f *fractions) usesIn(part *tree.Node) (uses []*fractionUse) {
	if len(f.forms) == 0 {
		return nil
	}
	queries := 0
	var visit func(n, parent *tree.Node, query int)
	visit = func(n, parent *tree.Node, query int) {
		if n.Kind() == tree.KindSelect {
			queries++
			query = queries
		}
		var cast *tree.Node
		if n.Kind() == tree.KindCast {
			cast = n
		} else if preparesCast(n) && parent.CastsTo("DECIMAL") {
			cast = parent
		}
		expression := sync.OnceValue(func() unique.Handle[string] { return unique.Make(tree.Spelling(n)) })
		n.Each(func(child *tree.Node) {
			u := f.useAt(child)
			if u == nil {
				if !isRemoteCall(child) {
					visit(child, n, query)
				}
				return
			}
			u.cast, u.place = cast, place{query: query, expression: expression(), text: u.text}
			u.isOperand = n.IsExpression() && parent.Kind() != tree.KindTableFunction &&
				!pgdialect.IsMacro(n.FunctionName())
			uses = append(uses, u)
		})
	}
	visit(part, nil, 0)
	return uses
}

// preparesCast reports whether n is the call with which pgdialect wraps the operand of a cast to DECIMAL.
func preparesCast(n *tree.Node) bool { return n.FunctionName() == "pg_rounded" }

// isRemoteCall reports whether n is a call of aggregate() or promql(), which the nodes evaluate when DuckDB binds it.
func isRemoteCall(n *tree.Node) bool {
	name := n.TableCall().FunctionName()
	return n.Kind() == tree.KindTableFunction && (name == aggregateTable || tree.SameName(name, "promql"))
}

// remoteArguments returns the arguments of such calls, if any may have a fraction.
func (f *fractions) remoteArguments(parsed *tree.Node) (arguments []*tree.Node) {
	if len(f.forms) == 0 {
		return nil
	}
	for _, call := range parsed.Find(isRemoteCall) {
		arguments = append(arguments, call.TableCall().Args()...)
	}
	return arguments
}
