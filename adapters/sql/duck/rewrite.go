package duck

import (
	"errors"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// rewrite replaces table lists, the SELECTs that can read partial aggregates instead of samples, sums of doubles, and
// time bounds that are slow to compare.
func (r *run) rewrite() error {
	parsed := r.stmt.Root.Clone()
	candidates, lists, bounds := r.candidates(parsed), tableLists(parsed), r.constants.ZonedBounds(parsed)
	sums := r.lineage.marked(parsed, isSum)
	hasBuckets := r.tables.instants && len(candidates) == 0 && parsed.Contains(func(n *tree.Node) bool {
		sql, _ := r.postgres.WithoutCalendar(n)
		return sql != ""
	})
	if len(candidates)+len(lists)+len(bounds)+len(sums) == 0 && !hasBuckets {
		return nil
	}
	want, err := r.resultColumns() // errors refer to the client's SQL, and precede any work on the nodes
	if err != nil {
		return err
	}
	if err := r.stmt.KeepNames(parsed, isSum); err != nil {
		return err
	}
	for _, list := range lists {
		if err := r.tables.listTables(parsed, list); err != nil {
			return err
		}
	}
	steps := r.tables.steps
	for _, c := range candidates {
		if err := r.tables.pushDown(c.plan, c.table); err != nil {
			return err
		}
	}
	for _, call := range sums {
		if !isSum(call) { // pushed down
			continue
		}
		if err := r.compensate(call); err != nil {
			return err
		}
	}
	for _, bound := range bounds {
		if err := r.castToTimestamp(bound); err != nil {
			return err
		}
	}
	if hasBuckets {
		if err := errors.Join(
			r.stmt.Rewrite(parsed, r.postgres.WithoutCalendar),
			r.postgres.DefineMacros(parsed),
		); err != nil {
			return err
		}
	}
	err = r.adopt(parsed, want)
	switch {
	case err == nil:
		return nil
	case len(lists) > 0:
		return fault.Wrap(err, fault.Invalid, tree.CodeInvalid, "a list of tables cannot be a part of this statement")
	case len(sums) > 0:
		r.notices.warn(warningInexact)
	}
	r.tables.steps = steps
	for _, c := range candidates {
		c.table.obstacle = err.Error()
	}
	return nil
}

// castToTimestamp wraps an expression in a cast. The time zone is UTC, so a comparison with it has the same result.
func (r *run) castToTimestamp(expression *tree.Node) error {
	cast, err := r.stmt.ParseExpression("CAST(NULL AS TIMESTAMP)")
	if err != nil {
		return err
	}
	tree.As[tree.Cast](cast).Operand = expression.Clone()
	expression.ReplaceWith(cast)
	return nil
}

// candidate is a SELECT that can read partials.
type candidate struct {
	plan  *pushdown.Partials
	table *table
}

// candidates returns the SELECTs of a statement that can read partials, and records why others cannot.
func (r *run) candidates(parsed *tree.Node) (found []candidate) {
	own := tree.WithNames(parsed)
	if tree.Peek[tree.Show](parsed.Query().From()).Form == "DESCRIBE" { // reads no rows
		return nil
	}
	parsed.Walk(func(n *tree.Node) {
		from := n.From()
		name := from.TableName()
		hidden := own[strings.ToLower(name)]
		if n.Kind() != tree.KindSelect || !r.tables.isMetric(from) || hidden {
			return
		}
		plan := pushdown.Examine(n, &r.tables.views[name].samples, r.constants)
		if plan.Obstacle != "" {
			r.tables.views[name].obstacle = plan.Obstacle
			return
		}
		found = append(found, candidate{plan: plan, table: r.tables.views[name]})
	})
	return found
}
