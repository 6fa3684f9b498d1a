package duck

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// serializePlan returns the plan of a statement. options are those of json_serialize_plan.
func (ts *tableSet) serializePlan(sql, options string) (*tree.Plan, error) {
	restore, err := ts.hideTableFunctions()
	if err != nil {
		return nil, err
	}
	serialized, _, err := ts.db.query(
		"SELECT json_serialize_plan(" + tree.QuoteString(sql) + ", " + options + ") AS plan",
	)
	if err := errors.Join(err, restore()); err != nil {
		return nil, err
	}
	return tree.ReadPlan(serialized)
}

func (ts *tableSet) planner() tree.Planner { return ts.serializePlan }

// plan returns the bound plan of sql, whose expressions have the offsets of its tree, parsed. Those that matter are not
// folded into constants, unless DuckDB requires a constant somewhere in their place.
func (ts *tableSet) plan(sql string, parsed *tree.Node, matters func(*tree.Node) bool) (*tree.Plan, error) {
	folded := func(probe *tree.Node) []*tree.Node { return foldedLeaves(probe, matters) }
	isUnlocated := func(n *tree.Node) bool { return tree.IsUnlocated(n) && (tree.IsVariable(n) || matters(n)) }
	if len(windowLeaves(parsed)) > 0 {
		all := func(probe *tree.Node) []*tree.Node { return append(folded(probe), windowLeaves(probe)...) }
		if plan, err := ts.planner().Changed(ts.stmt, parsed, all); err == nil {
			return plan, nil
		}
	}
	if len(folded(parsed)) > 0 {
		if plan, err := ts.planner().Changed(ts.stmt, parsed, folded); err == nil {
			return plan, nil
		}
	}
	if parsed.Contains(isUnlocated) {
		if plan, err := ts.planner().
			Changed(ts.stmt, parsed, func(*tree.Node) []*tree.Node { return nil }); err == nil {
			return plan, nil
		}
	}
	return ts.planner().Located(sql, parsed)
}
