package tree

import (
	"slices"
	"strings"
)

const (
	logicalPivot  OperatorKind = "LOGICAL_PIVOT"
	logicalUnnest OperatorKind = "LOGICAL_UNNEST"
)

// Flow follows a property of values through the operators of a bound plan. Its Origin is a set of bits.
type Flow[Origin ~uint16] struct {
	// Expression returns the origin of an expression, for which it may call Column.
	Expression func(*Bound) Origin
	// Source returns that of a column of a table function, given those of the function's input, if it has one.
	Source func(get *Operator, column int, input []Origin) Origin

	tables     map[int][]Origin // the columns of the plan's operators, by table index
	correlated []Origin         // the outer columns that the current subquery reads
}

// Run examines a plan, and returns the origins of its columns.
func (f *Flow[Origin]) Run(plan *Plan) []Origin {
	f.tables = map[int][]Origin{}
	return f.operator(plan.Operator)
}

// Column returns the origin of a reference to a column, and none for other expressions.
func (f *Flow[Origin]) Column(reference *Bound) Origin {
	return ItemAt(f.tables[reference.Table], reference.Column)
}

// operator records the columns that an operator and its inputs define, and returns those of a query.
func (f *Flow[Origin]) operator(op *Operator) []Origin {
	inputs := f.inputs(op)
	columns := ItemAt(inputs, len(inputs)-1)
	for _, comparison := range op.Comparisons {
		f.Expression(comparison)
	}
	if op.Condition != nil {
		f.Expression(op.Condition)
	}
	values := mapped(op.Expressions, f.Expression)
	switch op.Kind {
	case Projection:
		columns = values
	case Get:
		columns = mapped(op.Columns, func(column int) Origin { return f.Source(op, column, columns) })
	case CTERef:
		columns = f.tables[op.CTEIndex]
	case DelimGet:
		columns = f.correlated
	case Union, "LOGICAL_RECURSIVE_CTE":
		columns = union(inputs)
	case "LOGICAL_EXCEPT", "LOGICAL_INTERSECT":
		columns = inputs[0]
	case Values:
		columns = union(slices.Collect(slices.Chunk(values, max(1, op.Width))))
	case Aggregate:
		f.tables[op.written.number("group_index")] = mapped(op.Groups, f.Expression)
		f.tables[op.written.number("aggregate_index")] = values
	case Windows:
		f.tables[op.written.number("window_index")] = values
	case logicalUnnest:
		f.tables[op.written.number("unnest_index")] = values
	case logicalPivot: // its input has the groups, a list for each aggregate, and a list of names
		pivot := op.written.child("bound_pivot")
		groups := pivot.number("group_count")
		aggregates := slices.Repeat(columns[groups:len(columns)-1], len(pivot.list("pivot_values")))
		f.tables[op.written.number("pivot_index")] = slices.Concat(columns[:groups], aggregates)
	default:
	}
	if op.TableIndex >= 0 {
		f.tables[op.TableIndex] = columns
	}
	return columns
}

// inputs examines the children of an operator. In CTEs and correlated subqueries the second child reads the first.
func (f *Flow[Origin]) inputs(op *Operator) (inputs [][]Origin) {
	outer := f.correlated
	for i, child := range op.Children {
		if i == 1 && strings.HasSuffix(string(op.Kind), "_CTE") {
			f.tables[op.TableIndex] = inputs[0]
		}
		if i == 1 && op.Kind == DelimJoin {
			f.correlated = mapped(op.Correlated, f.Expression)
		}
		inputs = append(inputs, f.operator(child))
	}
	f.correlated = outer
	return inputs
}

// union combines rows of origins column by column.
func union[Origin ~uint16](rows [][]Origin) (columns []Origin) {
	for _, row := range rows {
		for i, o := range row {
			if i == len(columns) {
				columns = append(columns, 0)
			}
			columns[i] |= o
		}
	}
	return columns
}
