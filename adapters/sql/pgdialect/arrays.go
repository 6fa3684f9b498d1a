package pgdialect

import (
	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// Arrays gives the array parameters of a statement their meaning in PostgreSQL. They have that in both dialects.
type Arrays struct {
	// Elements has the indexes of the parameters that stand for an element of an array, while it is described.
	Elements map[int]bool

	stmt  *tree.Statement
	start wire.Start
}

// NewArrays returns the Arrays of a statement.
func NewArrays(stmt *tree.Statement, start wire.Start) *Arrays {
	return &Arrays{Elements: map[int]bool{}, stmt: stmt, start: start}
}

// Bind replaces the arrays of a statement in DuckDB's dialect. Translate does that for PostgreSQL's.
func (a *Arrays) Bind() error {
	parsed := a.stmt.Root
	mark := func(operand *tree.Node) {
		if tree.IsParameter(operand) {
			note(operand).arrayOperand = true
		}
	}
	parsed.Walk(func(n *tree.Node) {
		switch name := n.FunctionName(); {
		case n.CastsTo("LIST"), takesArray[name]:
			n.Each(mark)
		case name == "contains": // as IN $1 is parsed, which would search a string for a part
			mark(n.Arg(0))
		}
	})
	if err := a.stmt.Rewrite(parsed, a.replacementOfArray); err != nil {
		return err
	}
	return a.stmt.Replace(parsed)
}

// replacementOfArray turns array parameters and literals into lists of their elements, and = ANY of a list into IN.
// Each element then takes its type from the context, and a condition on a tag is pushed down.
func (a *Arrays) replacementOfArray(n *tree.Node) (sql string, arguments []*tree.Node) {
	unnest := tree.ItemAt(n.Query().Items(), 0)
	switch {
	case tree.IsParameter(n):
		return a.arrayParameter(n), []*tree.Node{n}
	case notesOf(n).arrayOperand && n.Text() != "":
		return a.listOf(statement.Parameter{Text: n.Text()}), nil
	case n.CastsTo("LIST") && len(tree.ElementsOf(n.Operand())) > 0:
		for _, element := range tree.ElementsOf(n.Operand()) {
			arguments = append(arguments, tree.NewCast(element, n.CastType().Child(), tree.As[tree.Cast](n).Try))
		}
		return "[" + tree.Numbered("$", arguments) + "]", arguments
	case comparesEqual(n) && unnest.FunctionName() == "unnest" &&
		unnest.Position() == 0 && len(tree.ElementsOf(unnest.Arg(0))) > 0: // the parser's own unnest
		arguments = append([]*tree.Node{n.Operand()}, tree.ElementsOf(unnest.Arg(0))...)
		// Without the cast, the parser would merge IN with a NOT around it.
		return "($1 IN (" + tree.Numbered("$", arguments)[len("$1, "):] + "))::BOOLEAN", arguments
	}
	return "", nil
}

// comparesEqual reports whether n is = ANY of a subquery, or IN.
func comparesEqual(n *tree.Node) bool {
	return tree.Op(tree.Peek[tree.Subquery](n).Comparison) == tree.OpEqual
}

// arrayParameter returns the SQL for a parameter if it is an array. To describe a statement it stands for an element.
func (a *Arrays) arrayParameter(parameter *tree.Node) string {
	i := tree.ParameterNumber(parameter) - 1
	value := tree.ItemAt(a.start.Parameters, i)
	switch isArray := value.Type&statement.Array != 0; {
	case !isArray && (!notesOf(parameter).arrayOperand || tree.ParameterCasts[value.Type] != ""):
		return ""
	case a.start.Format == statement.Schema:
		a.Elements[i] = true
		return "[$1]"
	}
	return a.listOf(value)
}

// listOf returns the SQL for an array in PostgreSQL's text format, or "" for any other string.
func (a *Arrays) listOf(array statement.Parameter) string {
	kind := array.Type &^ statement.Array
	typed := a.stmt.Literal(statement.Parameter{Type: kind, Null: true})
	elements, valid := pgsql.ParseArray(array.Text)
	switch {
	case array.Null:
		return "cast_to_type(NULL, [" + typed + "])"
	case !valid:
		return ""
	case len(elements) == 0:
		return "[" + typed + "][:0]"
	}
	return "[" + tree.Joined(elements, func(element statement.Parameter) string {
		element.Type = kind
		return a.stmt.Literal(element)
	}) + "]"
}
