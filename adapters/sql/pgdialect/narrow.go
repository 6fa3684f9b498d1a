package pgdialect

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// narrowColumns finds the metrics whose columns a statement needs, since each costs a query of the cluster. Clients
// select them by arbitrary expressions, so DuckDB evaluates those conditions that depend only on the metric.
func (t *translation) narrowColumns(parsed *tree.Node) error {
	if t.start.Format == statement.Schema {
		return nil
	}
	for _, query := range parsed.Find(tree.OfKind(tree.KindSelect)) {
		items, conditions := requiredItems(query.From())
		conditions = append(conditions, tree.Conjuncts(query.Where())...)
		for _, item := range items {
			from := t.metricsAs(item, items, conditions)
			if from == "" || len(item.ColumnAliases()) > 0 {
				continue
			}
			from, err := t.expand(from)
			if err != nil {
				return err
			}
			note(item).onlyMetrics = t.matchingMetrics(from, conditions)
		}
	}
	return nil
}

// metricsAs returns a FROM clause with a row for each metric, in which the conditions on a table of columns that
// concern only the metric are valid. It returns "" for other items.
func (t *translation) metricsAs(item *tree.Node, items, conditions []*tree.Node) string {
	alias := tree.QuoteName(tree.AliasOf(item))
	switch t.catalogName(item) {
	case "information_schema.columns":
		return "(SELECT table_name AS _metric, table_name, 'public' AS table_schema FROM $metrics()) " + alias
	case "pg_attribute":
	default:
		return ""
	}
	const oid = "pg_metric_oid(table_name)"
	from := "(SELECT table_name AS _metric, " + oid + " AS attrelid FROM $metrics()) " + alias
	for _, class := range items {
		joins := func(c *tree.Node) bool {
			sides := []*tree.Node{c.Left(), c.Right()}
			return c.Op() == tree.OpEqual && hasColumn(sides, item, "attrelid") &&
				hasColumn(sides, class, "oid")
		}
		if t.catalogName(class) == "pg_class" && slices.ContainsFunc(conditions, joins) {
			return from + " JOIN (SELECT " + oid + " AS oid, table_name AS relname FROM $metrics()) " +
				tree.QuoteName(tree.AliasOf(class)) + " ON oid = attrelid"
		}
	}
	return from
}

func hasColumn(expressions []*tree.Node, table *tree.Node, name string) bool {
	return slices.ContainsFunc(expressions, func(n *tree.Node) bool {
		path := n.Path()
		return tree.SameName(n.ColumnName(), name) && (len(path) == 1 || path[0] == tree.AliasOf(table))
	})
}

// matchingMetrics returns the metrics that satisfy all conditions that are valid in from, or nil if that fails. The
// statement itself reports errors.
func (t *translation) matchingMetrics(from string, conditions []*tree.Node) (names []string) {
	query := "SELECT to_json(coalesce(list(_metric), []))::VARCHAR FROM " + from + " WHERE true"
	var valid strings.Builder
	for _, condition := range conditions {
		if condition.Has(tree.KindTable) { // tables have not been checked yet
			continue
		}
		sql, err := t.boundSQL(condition.Clone())
		if err != nil {
			continue
		}
		if err := t.host.Check(query + " AND " + sql); err == nil {
			valid.WriteString(" AND " + sql)
		}
	}
	if list, _, err := t.host.Query(query + valid.String()); err != nil || json.Unmarshal([]byte(list), &names) != nil {
		return nil
	}
	return names
}

// boundSQL returns an expression with the values of its parameters. It modifies the expression.
func (t *translation) boundSQL(expression *tree.Node) (string, error) {
	for _, parameter := range expression.Find(tree.IsParameter) {
		if number := tree.ParameterNumber(parameter); number >= 1 && number <= len(t.start.Parameters) {
			if err := t.stmt.ReplaceExpression(parameter, t.stmt.Literal(t.start.Parameters[number-1])); err != nil {
				return "", err
			}
		}
	}
	sql, err := t.stmt.ExpressionSQL(expression)
	return "(" + sql + ")", err
}
