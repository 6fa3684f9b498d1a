package duck

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func isPivotColumn(n *tree.Node) bool { return len(tree.Peek[tree.PivotColumn](n).Expressions) > 0 }

// typePivots respells the values of each PIVOT as DuckDB prints those of its expressions, since it compares the two as
// strings.
func (r *run) typePivots(parsed *tree.Node) error {
	pivots := parsed.Find(isPivotColumn)
	if len(pivots) == 0 {
		return nil
	}
	types, err := r.pivotTypes(parsed.Clone())
	if err != nil {
		r.notices.reject(messageUntyped)
	}
	for i, kinds := range types {
		if cmp.Or(kinds...) == "" {
			continue
		}
		for _, entry := range tree.As[tree.PivotColumn](pivots[i]).Entries {
			if err := r.respell(entry, kinds); err != nil {
				return err
			}
		}
	}
	return nil
}

// pivotTypes returns the ScalarSQL of the expressions of each pivot column. To find them in the plan, it wraps each in
// a struct with a unique field name.
func (r *run) pivotTypes(probe *tree.Node) (types [][]string, err error) {
	fields := map[string]*string{}
	for _, pivot := range probe.Find(isPivotColumn) {
		expressions := tree.As[tree.PivotColumn](pivot).Expressions
		kinds := make([]string, len(expressions))
		types = append(types, kinds)
		for i, expression := range expressions {
			field := fmt.Sprint("_pivot_type_", len(fields))
			fields[field] = &kinds[i]
			if err := r.stmt.ReplaceExpression(expression, "struct_pack("+field+" := $1)", expression); err != nil {
				return nil, err
			}
		}
	}
	rendered, err := r.stmt.Render(probe)
	if err != nil {
		return nil, err
	}
	plan, err := r.tables.planner().Bound(rendered.SQL)
	if err != nil {
		return nil, err
	}
	plan.EachField(func(name string, of tree.Type) {
		if kind := fields[name]; kind != nil {
			*kind = of.ScalarSQL()
		}
	})
	return types, nil
}

// respell converts the values of an entry to these types, unless that rounds them. Its column keeps its name.
func (r *run) respell(entry *tree.Node, kinds []string) error {
	var names []string
	values, all := tree.PivotValues(entry, len(kinds))
	if values == nil {
		return nil
	}
	for i := range min(len(values), len(kinds)) {
		sql, err := r.stmt.ExpressionSQL(values[i])
		if err != nil {
			return err
		}
		if values[i].Kind() == tree.KindColumn { // a name stands for its text
			sql = tree.QuoteString(values[i].ColumnName())
		}
		name, _, err := r.db.query("SELECT coalesce((" + sql + ")::VARCHAR, 'NULL')")
		if err != nil {
			return err
		}
		names = append(names, name)
		if kinds[i] == "" {
			continue
		}
		if kinds[i] == tree.TypeInstant && tree.Zoned.MatchString(name) {
			sql = tree.QuoteString(tree.CanonicalTime(name))
		}
		cast := "CAST(" + sql + " AS " + kinds[i] + ")"
		text, equal, err := r.db.query("SELECT " + cast + "::VARCHAR WHERE " + cast + " = " + sql)
		if err != nil {
			return tree.Invalid("a value of PIVOT: " + fault.From(err).Message())
		}
		if equal && !r.fractions.isRoundedTo(name, text, kinds[i]) {
			if err := r.stmt.ReplaceExpression(values[i], tree.QuoteString(text)); err != nil {
				return err
			}
		}
	}
	entry.SetAlias(cmp.Or(entry.Alias(), strings.Join(names, "_")))
	all.SetAlias(entry.Alias())
	return nil
}
