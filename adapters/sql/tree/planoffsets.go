package tree

import "strings"

// PlanPrefix makes a statement the input of a table function. There its plan refers to columns by table index and keeps
// their offsets in the text. The spaces keep these apart from offsets in the definitions of macros.
var PlanPrefix = strings.Repeat(" ", 4096) + "FROM summary((SELECT 1 FROM ("

// noOffset is that of an expression of a plan without one. It differs from that of a Node without one.
var noOffset = -1 - len(PlanPrefix)

// Planner returns the plan of a statement. options are those of json_serialize_plan.
type Planner func(sql, options string) (*Plan, error)

// Optimized returns the plan by which DuckDB would run a statement.
func (p Planner) Optimized(sql string) (*Plan, error) {
	return p(sql, "optimize := true, skip_null := true")
}

// Bound returns the bound, unoptimized plan of a statement, with DuckDB's offsets.
func (p Planner) Bound(sql string) (*Plan, error) {
	plan, err := p(PlanPrefix+sql+"\n)))", "optimize := false, skip_null := true, skip_empty := true")
	if err != nil {
		return nil, err
	}
	for range 3 { // the operators of the prefix
		plan.Operator = append(plan.Children, &Operator{})[0]
	}
	plan.written = plan.Operator.written
	return plan, nil
}

// Located is Bound with the offsets of the statement's tree.
func (p Planner) Located(sql string, root *Node) (*Plan, error) {
	plan, err := p.Bound(sql)
	if err == nil {
		plan.adoptOffsets(root)
	}
	return plan, err
}

// Changed returns the bound plan of a changed copy of a tree, with the offsets of the original. change returns the
// expressions to unfold.
func (p Planner) Changed(s *Statement, root *Node, change func(probe *Node) (leaves []*Node)) (*Plan, error) {
	probe := root.Clone()
	probe.Walk(func(n *Node) { n.position = Position(n.offset + 1) }) // which Render maps
	if err := s.unfold(change(probe)); err != nil {
		return nil, err
	}
	rendered, err := s.Render(probe)
	if err != nil {
		return nil, err
	}
	plan, err := p.Located(rendered.SQL, rendered.root)
	if err != nil {
		return nil, err
	}
	positions := PositionsOf(rendered.SQL)
	plan.WalkExpressions(func(b *Bound) {
		if b.Offset >= 0 && b.Offset < len(positions) {
			if b.Offset = int(rendered.positions[positions[b.Offset]]) - 1; b.Offset < 0 {
				b.Offset = noOffset
			}
		}
	})
	return plan, nil
}

// adoptOffsets gives the expressions of a plan the offsets that they have in the statement's tree. Of those that begin
// at one offset, the length tells which is meant. The binder gives a select item the offset of its number or alias in
// GROUP BY.
func (p *Plan) adoptOffsets(root *Node) {
	byStart := map[int][]*Node{} // the outermost first
	root.Walk(func(n *Node) {
		if n.span != nil && n.span.start >= 0 {
			byStart[n.span.start] = append(byStart[n.span.start], n)
		}
	})
	p.WalkExpressions(func(b *Bound) {
		for _, candidate := range byStart[b.Offset] {
			if candidate.span.inside < b.Offset+b.length {
				b.Offset = candidate.offset
				break
			}
		}
	})
	items := GroupedItems(root)
	p.Walk(func(op *Operator) {
		for _, group := range op.Groups {
			if at, moved := items[group.Offset]; moved && op.Kind == Aggregate {
				group.Offset = at
			}
		}
	})
}

// DuckDB's binder replaces a constant argument of a function by its value, so that a plan lacks the types and the
// sources of its parts. An expression that depends on a parameter is not constant, and neither are those around it.
// The binder also drops the offsets of the columns in a window function's arguments, but keeps those of their wrappers.
const unfolded = "CASE WHEN $1::BOOLEAN THEN NULL END" // with the expression after ELSE

// unfold wraps some expressions of a statement.
func (s *Statement) unfold(leaves []*Node) error {
	for _, leaf := range leaves {
		wrapped, err := s.ParseExpression(unfolded)
		if err != nil {
			return err
		}
		inner := *leaf // its parts may be leaves too
		inner.alias = ""
		As[caseWhen](wrapped).Else, wrapped.position = &inner, leaf.position
		leaf.ReplaceWith(wrapped)
	}
	return nil
}

// isUnfolded reports whether an expression of a plan is such a wrapper. The parameters of clients are bound by then.
func isUnfolded(o object) (is bool) {
	if o.text("type") == "CASE_EXPR" {
		condition := o.first("case_checks").child("when_expr")
		condition.walk(func(part object) { is = is || part.text("type") == "VALUE_PARAMETER" })
	}
	return is
}

// removeUnfolding replaces such a wrapper in a plan by its expression. A column takes the wrapper's offset.
func removeUnfolding(o object) {
	inner := o.child("else_expr")
	if inner.text("expression_class") == string(BoundColumn) {
		inner["query_location"], inner["query_location_length"] = o["query_location"], o["query_location_length"]
	}
	o.replaceWith(inner)
}
