package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

func (c *Call) embedded() *Call         { return c }
func (f *FromItem) embedded() *FromItem { return f }
func (q *Query) embedded() *Query       { return q }

func (n *Node) content() any {
	if n == nil {
		return nil
	}
	return n.body
}

// bodyOf returns the fields of n, or nil if it has others.
func bodyOf[Body any](n *Node) *Body {
	switch body := n.content().(type) {
	case *Body:
		return body
	case interface{ embedded() *Body }:
		return body.embedded()
	}
	return nil
}

// As returns the fields of a node, which the caller may change. It panics if the node has no such fields.
func As[Body any](n *Node) *Body {
	body := bodyOf[Body](n)
	if body == nil {
		panic(fmt.Sprintf("tree: a node of the kind %q is no %T", n.Kind(), body))
	}
	return body
}

// Peek returns a copy of the fields of a node, which is empty if the node has no such fields.
func Peek[Body any](n *Node) (fields Body) {
	if body := bodyOf[Body](n); body != nil {
		return *body
	}
	return fields
}

// FunctionName returns the name that a call calls.
func (n *Node) FunctionName() string {
	switch body := n.content().(type) {
	case *Function:
		return body.Name
	case *Window:
		return body.Name
	}
	return ""
}

// Args returns the arguments of a call, or the operands of an operator or a conjunction.
func (n *Node) Args() []*Node {
	switch body := n.content().(type) {
	case *Function:
		return body.Args
	case *Window:
		return body.Args
	case *operator:
		return body.Args
	}
	return nil
}

// Arg returns one of Args, or nil.
func (n *Node) Arg(i int) *Node {
	return ItemAt(n.Args(), i)
}

// ArgOrders returns the ORDER BY among the arguments of a call without OVER.
func (n *Node) ArgOrders() []*Node { return Peek[Modifier](Peek[Function](n).OrderBy).Orders }

// Operand returns what is cast, collated, or compared with a subquery.
func (n *Node) Operand() *Node {
	switch body := n.content().(type) {
	case *Cast:
		return body.Operand
	case *Subquery:
		return body.Operand
	case *collate:
		return body.Operand
	}
	return nil
}

// Left returns the first operand of a comparison.
func (n *Node) Left() *Node { return Peek[comparison](n).Left }

// Right returns the second operand of a comparison.
func (n *Node) Right() *Node { return Peek[comparison](n).Right }

// Compared returns the operands of a comparison or of BETWEEN.
func (n *Node) Compared() []*Node {
	switch body := n.content().(type) {
	case *comparison:
		return []*Node{body.Left, body.Right}
	case *Between:
		return []*Node{body.Input, body.Lower, body.Upper}
	}
	return nil
}

// Path returns the names of a reference to a column.
func (n *Node) Path() []string {
	if reference, is := n.content().(*ColumnRef); is {
		return reference.Path
	}
	return nil
}

// ColumnName returns the last of Path.
func (n *Node) ColumnName() string {
	path := n.Path()
	return ItemAt(path, len(path)-1)
}

// Value returns the value of a literal.
func (n *Node) Value() *Value { return Peek[Constant](n).Value }

// Text returns the value of a string literal.
func (n *Node) Text() string { return n.Value().Text() }

// SetText changes the value of a string literal.
func (n *Node) SetText(text string) {
	constant := As[Constant](n)
	constant.Value = &Value{constant.Value.written.with("value", text)}
}

// CastType returns the type to which a cast converts.
func (n *Node) CastType() Type {
	if cast, is := n.content().(*Cast); is {
		return Type{cast.To.written}
	}
	return Type{}
}

// SetCastType changes the type of a cast.
func (n *Node) SetCastType(to Type) {
	As[Cast](n).To = new(decoder).node("cast_type", to.written) // whose parts were accepted before
}

// CastsTo reports whether n is a cast to a type with one of the names.
func (n *Node) CastsTo(names ...string) bool {
	to := n.CastType()
	return n.Kind() == KindCast && slices.Contains(names, strings.ToUpper(cmp.Or(to.UserName(), to.ID())))
}

// TypeID returns the type of a literal or a cast.
func (n *Node) TypeID() string { return cmp.Or(n.Value().Type().ID(), n.CastType().ID()) }

// TableName returns the name of a table, also after SHOW.
func (n *Node) TableName() string {
	switch body := n.content().(type) {
	case *Table:
		return body.Name
	case *Show:
		return body.Name
	}
	return ""
}

// SchemaName returns the schema before TableName.
func (n *Node) SchemaName() string { return cmp.Or(Peek[Table](n).Schema, Peek[Show](n).Schema) }

// TableCall returns the call of a table function.
func (n *Node) TableCall() *Node { return Peek[TableFunction](n).Call }

// ColumnAliases returns the names that an item of a FROM clause, or the definition of a CTE, gives to its columns.
func (n *Node) ColumnAliases() []string {
	switch body := n.content().(type) {
	case *cteDefinition:
		return body.ColumnAliases
	case *RecursiveCTE:
		return body.ColumnAliases
	}
	return Peek[FromItem](n).ColumnAliases
}

// Query returns the outermost query of a statement, or that of a subquery in an expression or in FROM.
func (n *Node) Query() *Node {
	switch body := n.content().(type) {
	case *Subquery:
		return body.Statement.child("node")
	case *DerivedTable:
		return body.Statement.child("node")
	}
	return n.child("statements").child("node")
}

// Items returns the select list of a SELECT.
func (n *Node) Items() []*Node { return Peek[Select](n).Items }

// From returns the FROM clause of a SELECT.
func (n *Node) From() *Node { return Peek[Select](n).From }

// Where returns the condition of a SELECT.
func (n *Node) Where() *Node { return Peek[Select](n).Where }

// GroupBy returns the keys by which a SELECT groups.
func (n *Node) GroupBy() []*Node { return Peek[Select](n).GroupBy }

// Modifiers returns ORDER BY, DISTINCT and LIMIT of a query.
func (n *Node) Modifiers() []*Node { return Peek[Query](n).Modifiers }

// Branches returns the queries that a set operation or a recursive CTE combines.
func (n *Node) Branches() []*Node {
	if recursive, is := n.content().(*RecursiveCTE); is {
		return []*Node{recursive.Left, recursive.Right}
	}
	return Peek[setOperation](n).Branches
}

// CTE is a clause of WITH.
type CTE struct {
	Name       string
	Definition *Node // all that follows the name
	Query      *Node // in Definition
}

// CTEs returns the WITH clauses of a query.
func (n *Node) CTEs() (all []CTE) {
	eachIn(Peek[Query](n).With.unknownPart("map"), func(entry *Node) {
		definition := entry.child("value")
		all = append(all, CTE{entry.written.text("key"), definition, definition.child("query").child("node")})
	})
	return all
}

// PivotValues returns the expressions in an entry of a PivotColumn with this many expressions, and the node that has
// them all. It returns none if the entry has only names, which stand for their text.
func PivotValues(entry *Node, width int) (values []*Node, all *Node) {
	switch all = entry.child("star_expr"); {
	case all == nil:
		return nil, nil
	case width > 1:
		return all.Args(), all
	default:
		return []*Node{all}, all
	}
}

// NewCast returns a cast that the client has not written.
func NewCast(operand *Node, to Type, try bool) *Node {
	n := new(decoder).node("", object{
		"class": string(KindCast), "type": "OPERATOR_CAST", "alias": "", "try_cast": try, "child": nil,
		"cast_type": map[string]any(to.written),
	})
	As[Cast](n).Operand = operand
	return n
}
