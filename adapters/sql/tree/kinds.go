package tree

import "strings"

// Kind says what a Node is, and so which fields it has.
type Kind string

// The kinds of expressions.
const (
	KindBetween     Kind = "BETWEEN"
	KindCase        Kind = "CASE"
	KindCast        Kind = "CAST"
	KindCollate     Kind = "COLLATE"
	KindColumn      Kind = "COLUMN_REF"
	KindComparison  Kind = "COMPARISON"
	KindConjunction Kind = "CONJUNCTION"
	KindConstant    Kind = "CONSTANT"
	KindFunction    Kind = "FUNCTION"
	KindLambda      Kind = "LAMBDA"
	KindOperator    Kind = "OPERATOR" // such as NOT, IN and COALESCE; + is a function
	KindParameter   Kind = "PARAMETER"
	KindPositional  Kind = "POSITIONAL_REFERENCE"
	KindStar        Kind = "STAR"
	KindSubquery    Kind = "SUBQUERY"
	KindTypeName    Kind = "TYPE"
	KindWindow      Kind = "WINDOW"
)

// The kinds of items of a FROM clause.
const (
	KindDerivedTable  Kind = "DERIVED_TABLE" // a subquery
	KindJoin          Kind = "JOIN"
	KindNoTable       Kind = "EMPTY"
	KindPivot         Kind = "PIVOT"
	KindShow          Kind = "SHOW_REF" // SHOW, DESCRIBE and SUMMARIZE
	KindTable         Kind = "BASE_TABLE"
	KindTableFunction Kind = "TABLE_FUNCTION"
)

// The kinds of queries, and of what is around them.
const (
	KindStatement    Kind = "STATEMENT"
	KindSelect       Kind = "SELECT_NODE"
	KindSetOperation Kind = "SET_OPERATION_NODE"
	KindRecursiveCTE Kind = "RECURSIVE_CTE_NODE"
	KindDistinct     Kind = "DISTINCT_MODIFIER"
	KindLimit        Kind = "LIMIT_MODIFIER"
	KindOrderBy      Kind = "ORDER_MODIFIER"
)

// Op is the operation of an expression, in a syntax tree or a plan.
type Op string

// The operations that passes tell apart.
const (
	OpEqual          Op = "COMPARE_EQUAL"
	OpNotEqual       Op = "COMPARE_NOTEQUAL"
	OpLess           Op = "COMPARE_LESSTHAN"
	OpLessOrEqual    Op = "COMPARE_LESSTHANOREQUALTO"
	OpGreater        Op = "COMPARE_GREATERTHAN"
	OpGreaterOrEqual Op = "COMPARE_GREATERTHANOREQUALTO"
	OpDistinct       Op = "COMPARE_DISTINCT_FROM"
	OpNotDistinct    Op = "COMPARE_NOT_DISTINCT_FROM"
	OpBetween        Op = "COMPARE_BETWEEN"
	OpIn             Op = "COMPARE_IN"
	OpAnd            Op = "CONJUNCTION_AND"
	OpOr             Op = "CONJUNCTION_OR"
	OpNot            Op = "OPERATOR_NOT"
	OpIsNull         Op = "OPERATOR_IS_NULL"
	OpIsNotNull      Op = "OPERATOR_IS_NOT_NULL"
	OpCoalesce       Op = "OPERATOR_COALESCE"
	OpTry            Op = "OPERATOR_TRY"
	OpArray          Op = "ARRAY_CONSTRUCTOR"
	OpCall           Op = "BOUND_FUNCTION" // in a plan
	OpLag            Op = "WINDOW_LAG"
	OpLead           Op = "WINDOW_LEAD"
	OpRank           Op = "WINDOW_RANK"
	OpRowNumber      Op = "WINDOW_ROW_NUMBER"
)

// IsLess reports whether o is < or <=.
func (o Op) IsLess() bool { return o == OpLess || o == OpLessOrEqual }

// IsGreater reports whether o is > or >=.
func (o Op) IsGreater() bool { return o == OpGreater || o == OpGreaterOrEqual }

// IsComparison reports whether o compares its operands in any way.
func (o Op) IsComparison() bool { return strings.HasPrefix(string(o), "COMPARE_") }

// The fields of expressions. A tag has DuckDB's key, and ! after it if a node without that key is rejected.
type (
	// Call is a call of a function or an operator such as +.
	Call struct {
		Name         string  `key:"function_name!"`
		Schema       string  `key:"schema"` // main for extract, which is a call of date_part
		Catalog      string  `key:"catalog"`
		Args         []*Node `key:"children!"`
		Distinct     bool    `key:"distinct"`
		IsOperator   bool    `key:"is_operator"`
		ExportsState bool    `key:"export_state"`
		CountedRows  string  // the o of count(o.*), which has lost its argument
	}
	// Function is a Call without OVER.
	Function struct {
		Call
		Filter  *Node `key:"filter!"`
		OrderBy *Node `key:"order_bys!"` // a Modifier
	}
	// Window is a Call with OVER.
	Window struct {
		Call
		Orders    []*Node `key:"orders!"`     // in OVER
		ArgOrders []*Node `key:"arg_orders!"` // among the arguments
		Start     string  `key:"start!"`      // of the frame, such as UNBOUNDED_PRECEDING
		End       string  `key:"end!"`
		EndOffset *Node   `key:"end_expr"`
		Default   *Node   `key:"default_expr"` // of lag and lead
	}
	// Cast is CAST, TRY_CAST or ::. Node.CastType and SetCastType access its type.
	Cast struct {
		Operand       *Node `key:"child!"`
		To            *Node `key:"cast_type!"`
		Try           bool  `key:"try_cast"`
		WrittenAsCall bool  // date(time)
	}
	// Between is BETWEEN.
	Between struct {
		Input *Node `key:"input!"`
		Lower *Node `key:"lower!"`
		Upper *Node `key:"upper!"`
	}
	// Star is *, or COLUMNS.
	Star struct {
		Table             string   `key:"relation_name!"`
		IsColumns         bool     `key:"columns"`
		Pattern           *Node    `key:"expr"` // of COLUMNS
		Excluded          []string `key:"exclude_list"`
		ExcludedQualified []*Node  `key:"qualified_exclude_list"`
		Replaced          []*Node  `key:"replace_list"`
		Renamed           []*Node  `key:"rename_list"`
	}
	// Subquery is a query in an expression.
	Subquery struct {
		Statement  *Node  `key:"subquery!"`
		Form       string `key:"subquery_type"` // ANY also for IN
		Operand    *Node  `key:"child"`         // before ANY
		Comparison string `key:"comparison_type"`
	}
	// ColumnRef is a reference to a column.
	ColumnRef struct {
		Path []string `key:"column_names!"`
	}
	// Parameter is such as $1.
	Parameter struct {
		Name string `key:"identifier!"`
	}
	// Constant is a literal.
	Constant struct {
		Value *Value `key:"value!"`
	}
	comparison struct {
		Left  *Node `key:"left!"`
		Right *Node `key:"right!"`
	}
	operator struct {
		Args []*Node `key:"children!"`
	}
	collate struct {
		Operand *Node `key:"child!"`
	}
	caseWhen struct {
		Checks []*Node `key:"case_checks!"`
		Else   *Node   `key:"else_expr!"`
	}
	lambda struct {
		Parameters *Node `key:"lhs!"`
		Result     *Node `key:"expr!"`
	}
	typeName struct {
		Name string `key:"type_name!"`
	}
)

// The fields of the items of a FROM clause.
type (
	// FromItem is what all items have.
	FromItem struct {
		ColumnAliases []string `key:"column_name_alias"`
		Sample        *Node    `key:"sample"`
	}
	// Table is a table with a name.
	Table struct {
		FromItem
		Name    string `key:"table_name!"`
		Schema  string `key:"schema_name!"`
		Catalog string `key:"catalog_name"`
		At      *Node  `key:"at_clause"`
	}
	// Show is SHOW, DESCRIBE or SUMMARIZE.
	Show struct {
		FromItem
		Form    string `key:"show_type!"`
		Name    string `key:"table_name"`
		Schema  string `key:"schema_name"`
		Catalog string `key:"catalog_name"`
		Query   *Node  `key:"query"`
	}
	// TableFunction is a call in FROM.
	TableFunction struct {
		FromItem
		Call       *Node  `key:"function!"`
		Ordinality string `key:"with_ordinality"`
		Source     *Node  `key:"source"` // see NameTables
	}
	// DerivedTable is a query in FROM.
	DerivedTable struct {
		FromItem
		Statement *Node `key:"subquery!"`
	}
	// Join is a join of two items.
	Join struct {
		FromItem
		Left      *Node    `key:"left!"`
		Right     *Node    `key:"right!"`
		Type      string   `key:"join_type!"` // such as INNER or LEFT
		Form      string   `key:"ref_type!"`  // such as REGULAR, CROSS or NATURAL
		Condition *Node    `key:"condition"`
		Using     []string `key:"using_columns"`
	}
	pivot struct {
		FromItem
		Columns    []*Node `key:"pivots!"`
		Aggregates []*Node `key:"aggregates"`
	}
	// PivotColumn is one "expressions IN (entries)" of a PIVOT. See PivotValues.
	PivotColumn struct {
		Expressions []*Node `key:"pivot_expressions"`
		Entries     []*Node `key:"entries"`
	}
)

// The fields of queries, and of their clauses.
type (
	// Query is what all queries have.
	Query struct {
		With      *Node   `key:"cte_map"` // see Node.CTEs
		Modifiers []*Node `key:"modifiers"`
	}
	// Select is a SELECT.
	Select struct {
		Query
		Items        []*Node `key:"select_list!"`
		From         *Node   `key:"from_table!"`
		Where        *Node   `key:"where_clause!"`
		GroupBy      []*Node `key:"group_expressions!"`
		GroupingSets [][]int `key:"group_sets"`         // indexes into GroupBy
		Grouping     string  `key:"aggregate_handling"` // FORCE_AGGREGATES for GROUP BY ALL
		Having       *Node   `key:"having!"`
		Qualify      *Node   `key:"qualify"`
		Sample       *Node   `key:"sample"`
	}
	// RecursiveCTE is the query of a clause of WITH RECURSIVE.
	RecursiveCTE struct {
		Query
		Name          string   `key:"cte_name!"`
		ColumnAliases []string `key:"aliases"`
		Left          *Node    `key:"left!"`
		Right         *Node    `key:"right!"`
	}
	setOperation struct {
		Query
		Branches []*Node `key:"children!"`
	}
	// Modifier is ORDER BY, DISTINCT or LIMIT.
	Modifier struct {
		Orders     []*Node `key:"orders"`
		DistinctOn []*Node `key:"distinct_on_targets"`
		Limit      *Node   `key:"limit"`
		Offset     *Node   `key:"offset"`
	}
	// Order is a key of ORDER BY.
	Order struct {
		Key       *Node  `key:"expression"`
		Direction string `key:"type"` // DESCENDING for DESC
	}
	cteDefinition struct {
		ColumnAliases []string `key:"aliases"`
	}
)

// The kinds that a statement may have, by DuckDB's names. It is rejected if it has another.
var (
	expressionBodies = map[Kind]layout{
		KindBetween: layoutOf[Between](), KindCase: layoutOf[caseWhen](), KindCast: layoutOf[Cast](),
		KindCollate: layoutOf[collate](), KindColumn: layoutOf[ColumnRef](), KindComparison: layoutOf[comparison](),
		KindConjunction: layoutOf[operator](), KindConstant: layoutOf[Constant](), KindLambda: layoutOf[lambda](),
		KindFunction: layoutOf[Function](), KindOperator: layoutOf[operator](), KindStar: layoutOf[Star](),
		KindParameter: layoutOf[Parameter](), KindSubquery: layoutOf[Subquery](), KindWindow: layoutOf[Window](),
		KindTypeName: layoutOf[typeName](), KindPositional: {}, "DEFAULT": {},
	}
	queryBodies = map[Kind]layout{
		KindSelect: layoutOf[Select](), KindSetOperation: layoutOf[setOperation](),
		KindRecursiveCTE: layoutOf[RecursiveCTE](),
	}
	tableBodies = map[Kind]layout{
		KindTable: layoutOf[Table](), KindTableFunction: layoutOf[TableFunction](), KindJoin: layoutOf[Join](),
		KindDerivedTable: layoutOf[DerivedTable](), KindPivot: layoutOf[pivot](), KindShow: layoutOf[Show](),
		"EXPRESSION_LIST": layoutOf[FromItem](), KindNoTable: layoutOf[FromItem](),
	}
)

// clauseBodies has the other nodes with fields, by the key under which their parent has them.
var clauseBodies = map[string]layout{
	"modifiers": layoutOf[Modifier](), "order_bys": layoutOf[Modifier](), "orders": layoutOf[Order](),
	"arg_orders": layoutOf[Order](), "pivots": layoutOf[PivotColumn](), "value": layoutOf[cteDefinition](),
}
