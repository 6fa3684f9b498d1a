package pushdown

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// Table is a reference to a metric.
type Table struct {
	Metric   string
	Columns  []tree.Column
	Selected Selection // the samples that the statement reads
}

// Planning is what Select needs to know of a statement.
type Planning struct {
	Tables  []*Table
	TableOf func(get *tree.Operator) *Table           // nil unless it reads one of Tables
	Search  func(wire.Request) (wire.Response, error) // for the newest samples; nil if there may be none
	Zone    string                                    // of the session
	Now     time.Time
}

// Select narrows each table to the samples that an optimized plan needs. The caller must confirm the searches.
func Select(plan *tree.Plan, planning Planning) ([]Search, error) {
	p := &planner{Planning: planning, ctes: map[int]row{}}
	if p.Zone != tree.ZoneUTC {
		p.zoneOffset = zoneOffsetMax
	}
	p.operator(plan.Operator, nil)
	p.narrow()
	for _, f := range p.references {
		if s := f.subquery; s != nil && f.lacksLowerBound() && s.lacksLowerBound() { // its samples may begin later
			s.Selection = p.search(s.table, s.Selection, wire.Aggregate{}, math.MaxInt)
			p.narrow()
		}
	}
	for _, t := range p.Tables {
		t.Selected = Selection{}
	}
	for _, f := range p.references {
		f.table.Selected = f.table.Selected.or(f.Selection)
	}
	return p.searches, p.failure
}

// planner finds the samples that can affect a statement's result, in DuckDB's optimized plan. DuckDB still evaluates
// the whole statement, so it suffices that none of them is missing.
type planner struct {
	Planning
	zoneOffset float64 // the most by which the session's time zone can differ from UTC

	references []*reference
	filters    []filter
	ctes       map[int]row // by table index
	correlated row         // the outer columns that the current subquery reads
	searches   []Search
	failure    error
}

// reference is a scan of a metric in the plan.
type reference struct {
	Selection // the samples that it needs
	grouping
	table    *Table
	subquery *reference // one with whose times its own are compared
}

// filter is a condition without which a sample of target affects nothing.
type filter struct {
	target    *reference
	in        row
	condition *tree.Bound
}

// row has the output columns of an operator. It is empty if their number is unknown.
type row []estimate

func (t row) at(i int) estimate {
	return tree.ItemAt(t, i)
}

// sealed returns the columns of an operator whose rows depend on other rows of its input.
func (t row) sealed() row {
	t = slices.Clone(t)
	for i := range t {
		t[i].sealed, t[i].inputs = true, nil
	}
	return t
}

// mapped applies the projection map of a filter or a join, if it has one.
func (t row) mapped(indexes []int) (columns row) {
	if len(indexes) == 0 {
		return t
	}
	for _, index := range indexes {
		columns = append(columns, t.at(index))
	}
	return columns
}

// readBy returns the columns of an operator that reads the row again. That of a recursive CTE is not known yet.
func (t row) readBy(op *tree.Operator) row {
	if op.Width != len(t) {
		return make(row, op.Width)
	}
	return t
}

// references returns those that a condition on the row can narrow.
func (t row) references() (found []*reference) {
	for _, e := range t {
		for _, in := range e.inputs {
			found = tree.AppendNew(found, in.of)
		}
	}
	return found
}

// operator examines a subtree of the plan, and returns its columns. filter is what follows it, if anything.
func (p *planner) operator(op *tree.Operator, filter []*tree.Bound) row {
	in, right := p.children(op)
	expressions := op.Expressions
	switch op.Kind {
	case tree.Get:
		return p.get(op)
	case tree.Projection:
		return p.project(in, expressions)
	case tree.Filter:
		p.filter(in, in, expressions)
		return in.mapped(op.Projected)
	case tree.CrossProduct, tree.ComparisonJoin, tree.AnyJoin, tree.DelimJoin, tree.AsOfJoin:
		return p.join(op, in, right)
	case tree.Aggregate:
		return p.aggregate(op, in)
	case tree.OrderBy:
		return in.mapped(op.Projected)
	case tree.TopN, tree.Limit, tree.Distinct, tree.Windows:
		p.keepFirstRows(op, in, filter)
		if len(in) > 0 {
			return append(in.sealed(), make(row, len(expressions))...)
		}
	case tree.MaterializedCTE:
		return right
	case tree.CTERef:
		return p.ctes[op.CTEIndex].readBy(op)
	case tree.DelimGet:
		return p.correlated.readBy(op)
	case tree.Values:
		if len(expressions) == op.Width { // one row
			return p.project(nil, expressions)
		}
	case tree.Union:
		return make(row, op.Width)
	default:
	}
	return nil
}

// children examines the inputs of an operator, and returns the first two. The second may read the first.
func (p *planner) children(op *tree.Operator) (left, right row) {
	outer := p.correlated
	var filter []*tree.Bound
	if op.Kind == tree.Filter {
		filter = op.Expressions
	}
	for i, child := range op.Children {
		if i > 0 {
			right = p.operator(child, filter)
			continue
		}
		left = p.operator(child, filter)
		switch op.Kind {
		case tree.MaterializedCTE:
			p.ctes[op.TableIndex] = left.sealed()
		case tree.DelimJoin:
			p.correlated = p.project(left, op.Correlated).sealed()
		default:
		}
	}
	p.correlated = outer
	return left, right
}

func (p *planner) get(op *tree.Operator) row {
	table := p.TableOf(op)
	if table == nil && (len(op.Children) > 0 || op.Reorders) {
		return nil
	}
	columns := make(row, len(op.Columns))
	if table == nil {
		return columns
	}
	f := &reference{Selection: Everything, table: table}
	p.references = append(p.references, f)
	for i, index := range op.Columns {
		if index >= 0 && index < len(f.table.Columns) {
			columns[i].input = input{of: f, Column: f.table.Columns[index]}
			columns[i].inputs = []input{columns[i].input}
		}
		if columns[i].Name == tree.ColumnTime {
			columns[i].unit = 1
		}
	}
	return columns
}

func (p *planner) project(in row, expressions []*tree.Bound) (columns row) {
	for _, expression := range expressions {
		e := p.estimate(in, expression)
		e.inputs = in.inputsOf(expression)
		e.sealed = e.sealed || e.constant != nil
		columns = append(columns, e)
	}
	return columns
}

// filter records conditions on a row. dropped has the columns of the inputs whose rows count only if all are true.
func (p *planner) filter(in, dropped row, conditions []*tree.Bound) {
	for _, condition := range requirements(conditions...) {
		for _, f := range in.references() {
			drops := slices.Contains(dropped.references(), f)
			if drops {
				p.filters = append(p.filters, filter{target: f, in: in, condition: condition})
			}
			if !drops || !p.delegate(f, in, condition) {
				f.distinguishBy(in, condition)
			}
		}
	}
}

// roundsMax bounds the joins across which a bound is carried against the order of the plan.
const roundsMax = 8

// narrow applies the filters. One may compare with another reference, which a later one narrows.
func (p *planner) narrow() {
	for range min(len(p.references), roundsMax) {
		for _, f := range p.filters {
			f.target.Selection = f.target.and(p.satisfying(f.target, f.in, f.condition))
		}
	}
}

func (p *planner) join(op *tree.Operator, left, right row) row {
	if len(left) == 0 || len(right) == 0 {
		return nil
	}
	both := slices.Concat(left, right)
	var conditions []*tree.Bound
	for _, c := range op.Comparisons { // each becomes an expression over both
		c.Right.Walk(func(n *tree.Bound) {
			if n.Class == tree.BoundRef {
				n.Index += len(left)
			}
		})
		conditions = append(conditions, tree.NewComparison(c.Left, c.Comparison, c.Right))
	}
	conditions = append(conditions, cmp.Or(op.Condition, tree.Absent), cmp.Or(op.Predicate, tree.Absent))
	kind := cmp.Or(op.JoinType, "INNER")
	dropped := map[string]row{"INNER": both, "SEMI": both, "LEFT": right, "ANTI": right, "RIGHT": left}[kind]
	if op.Kind == tree.AsOfJoin {
		if (kind != "INNER" && kind != "LEFT") || op.Predicate != nil {
			return nil
		}
		p.keepNearest(both, dropped, conditions)
		right = right.sealed()
	}
	p.filter(both, dropped, conditions)
	left, right = left.mapped(op.LeftProjected), right.mapped(op.RightProjected)
	switch kind {
	case "INNER", "LEFT", "RIGHT", "FULL":
		return slices.Concat(left, right)
	case "SINGLE":
		return slices.Concat(left, right.sealed())
	case "SEMI", "ANTI":
		return left
	case "MARK":
		return slices.Concat(left, make(row, 1))
	}
	return nil
}

// choosing are the aggregates that return one of the values of their first argument.
var choosing = tree.SetOf("min max first last any_value arg_min arg_max min_by max_by")

func (p *planner) aggregate(op *tree.Operator, in row) row {
	groups, calls := op.Groups, op.Expressions
	p.keepLastOfGroups(in, groups, calls)
	columns := p.project(in, groups)
	if op.GroupingSets > 1 {
		columns = columns.sealed()
	}
	results := make(row, len(calls)+op.GroupingFunctions)
	for i, call := range calls {
		if choosing[call.Name] && call.Type.ID() != "LIST" {
			results[i] = p.estimate(in, call.Arg(0))
		}
	}
	return append(columns, results.sealed()...)
}
