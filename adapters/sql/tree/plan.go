package tree

// Plan is DuckDB's plan of a statement.
type Plan struct {
	*Operator // the last one
	written   object
}

// OperatorKind says what an Operator does.
type OperatorKind string

// The operators that passes read. They assume nothing about the rows of others.
const (
	Aggregate       OperatorKind = "LOGICAL_AGGREGATE_AND_GROUP_BY"
	AnyJoin         OperatorKind = "LOGICAL_ANY_JOIN"
	AsOfJoin        OperatorKind = "LOGICAL_ASOF_JOIN"
	ComparisonJoin  OperatorKind = "LOGICAL_COMPARISON_JOIN"
	CrossProduct    OperatorKind = "LOGICAL_CROSS_PRODUCT"
	CTERef          OperatorKind = "LOGICAL_CTE_REF"
	DelimGet        OperatorKind = "LOGICAL_DELIM_GET"  // the outer columns in a correlated subquery
	DelimJoin       OperatorKind = "LOGICAL_DELIM_JOIN" // with a correlated subquery
	Distinct        OperatorKind = "LOGICAL_DISTINCT"
	Filter          OperatorKind = "LOGICAL_FILTER"
	Get             OperatorKind = "LOGICAL_GET" // a table function
	Limit           OperatorKind = "LOGICAL_LIMIT"
	MaterializedCTE OperatorKind = "LOGICAL_MATERIALIZED_CTE"
	OrderBy         OperatorKind = "LOGICAL_ORDER_BY"
	Projection      OperatorKind = "LOGICAL_PROJECTION"
	TopN            OperatorKind = "LOGICAL_TOP_N"
	Union           OperatorKind = "LOGICAL_UNION"
	Values          OperatorKind = "LOGICAL_EXPRESSION_GET"
	Windows         OperatorKind = "LOGICAL_WINDOW"
)

// Operator is a step of a plan. It has the fields that apply to its kind.
type Operator struct {
	Kind        OperatorKind
	Children    []*Operator
	Expressions []*Bound // of Values, row after row
	TableIndex  int      // by which a column, or a CTERef, refers to it
	CTEIndex    int
	Width       int   // the number of columns of Union, Values, CTERef and DelimGet
	Projected   []int // the columns that Filter and OrderBy pass on, unless they pass on all

	Function  string // of Get
	Arguments *Value
	Rows      int   // the argument num_rows
	Columns   []int // of the function, that it reads
	Reorders  bool  // it does not return all of these, or not in this order

	JoinType                      string
	Comparisons                   []*Bound // of a join's two sides
	Condition, Predicate          *Bound   // any other; nil if there is none
	Correlated                    []*Bound // the outer columns that the subquery of DelimJoin reads
	LeftProjected, RightProjected []int

	Groups            []*Bound // of Aggregate, or the keys of Distinct
	GroupingSets      int
	GroupingFunctions int
	IsPlainDistinct   bool      // without ON
	Orders            []SortKey // of TopN and Distinct
	RowsMax           int       // of TopN, with its offset

	parts   []*Bound // all its expressions, and objects that hold some
	written object
}

// SortKey is a key by which a plan sorts.
type SortKey struct {
	Key        *Bound
	Descending bool
}

// Class says what a Bound is.
type Class string

// The classes that passes tell apart.
const (
	BoundAggregate Class = "BOUND_AGGREGATE"
	BoundCase      Class = "BOUND_CASE"
	BoundCast      Class = "BOUND_CAST"
	BoundColumn    Class = "BOUND_COLUMN_REF" // by Table and Column
	BoundConstant  Class = "BOUND_CONSTANT"
	BoundFunction  Class = "BOUND_FUNCTION"
	BoundRef       Class = "BOUND_REF" // by Index: a column of an optimized plan, or the parameter of a lambda
	BoundWindow    Class = "BOUND_WINDOW"
)

// Role is what a Bound is to the one that has it.
type Role uint8

// The roles.
const (
	RoleOperand  Role = iota
	RoleArgument      // one of Args
	RoleSelector      // it chooses or orders rows or values, as FILTER and WHEN do
	RoleData          // what the binder has given to a function, such as its lambda
)

// Bound is an expression of a plan. Without a Class it only holds others, as a WHEN or a join's comparison does. An
// operand that it lacks is Absent, so that fields can be chained.
type Bound struct {
	Class  Class
	Op     Op
	Role   Role
	Name   string // of a function
	Type   Type
	Offset int // as in the tree of the statement; negative inside a macro
	Value  *Value

	Index, Table, Column int

	Parts                        []*Bound // all operands
	Args, Checks, Partitions     []*Bound
	Operand, Lambda, Filter      *Bound
	Left, Right                  *Bound
	Input, Lower, Upper          *Bound
	Then, Else                   *Bound // of one of Checks, and of their CASE
	ExcludesLower, ExcludesUpper bool
	Comparison                   Op        // of one of Operator.Comparisons
	Orders, ArgOrders            []SortKey // of a window

	length int
}

// Absent stands for an operand that does not exist. It must not be modified.
var Absent = func() *Bound {
	b := new(Bound)
	*b = emptyBound(b)
	return b
}()

func emptyBound(absent *Bound) Bound {
	return Bound{
		Offset: noOffset, Index: -1, Table: -1, Column: -1, Operand: absent, Lambda: absent, Filter: absent,
		Left: absent, Right: absent, Input: absent, Lower: absent, Upper: absent, Then: absent, Else: absent,
	}
}

// NewComparison returns a comparison that the plan implies.
func NewComparison(left *Bound, op Op, right *Bound) *Bound {
	b := emptyBound(Absent)
	b.Op, b.Left, b.Right, b.Parts = op, left, right, []*Bound{left, right}
	return &b
}

// Arg returns one of Args, or Absent.
func (b *Bound) Arg(i int) *Bound {
	if i < len(b.Args) {
		return b.Args[i]
	}
	return Absent
}

// Walk calls visit for b and all its parts.
func (b *Bound) Walk(visit func(*Bound)) {
	visit(b)
	for _, part := range b.Parts {
		part.Walk(visit)
	}
}

// Walk calls visit for o and all its inputs.
func (o *Operator) Walk(visit func(*Operator)) {
	visit(o)
	for _, child := range o.Children {
		child.Walk(visit)
	}
}

// WalkExpressions calls visit for all expressions of a plan.
func (p *Plan) WalkExpressions(visit func(*Bound)) {
	p.Walk(func(o *Operator) {
		for _, part := range o.parts {
			part.Walk(visit)
		}
	})
}

// EachField calls visit for the fields of all structs in the types of a plan.
func (p *Plan) EachField(visit func(name string, kind Type)) {
	p.written.walk(func(o object) {
		if name := o.text("first"); name != "" {
			visit(name, Type{o.child("second")})
		}
	})
}
