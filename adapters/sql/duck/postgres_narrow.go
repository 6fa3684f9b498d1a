package duck

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// onlyMetrics is the key under which a table of columns has the names of the metrics that its SELECT can return.
const onlyMetrics = "only_metrics"

// narrowColumns finds the metrics whose columns a statement needs, since each costs a query of the cluster. Clients
// select them by arbitrary expressions, so DuckDB evaluates those conditions that depend only on the metric.
func (t *translation) narrowColumns(parsed node) error {
	if t.start.Format == statement.Schema {
		return nil
	}
	for _, query := range parsed.find(func(n node) bool { return n.text(keyType) == typeSelect }) {
		items, conditions := requiredItems(query.child(keyFromTable))
		conditions = append(conditions, conjuncts(query.child(keyWhereClause))...)
		for _, item := range items {
			from := t.metricsAs(item, items, conditions)
			if from == "" || len(item.list(keyColumnNameAlias)) > 0 {
				continue
			}
			from, err := t.expand(from)
			if err != nil {
				return err
			}
			item[onlyMetrics] = t.matchingMetrics(from, conditions)
		}
	}
	return nil
}

// metricsAs returns a FROM clause with a row for each metric, in which the conditions on a table of columns that
// concern only the metric are valid. It returns "" for other items.
func (t *translation) metricsAs(item node, items, conditions []node) string {
	alias := quoteName(aliasOf(item))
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
		joins := func(c node) bool {
			sides := []node{c.child(keyLeft), c.child(keyRight)}
			return c.text(keyType) == "COMPARE_EQUAL" && hasColumn(sides, item, "attrelid") &&
				hasColumn(sides, class, "oid")
		}
		if t.catalogName(class) == "pg_class" && slices.ContainsFunc(conditions, joins) {
			return from + " JOIN (SELECT " + oid + " AS oid, table_name AS relname FROM $metrics()) " +
				quoteName(aliasOf(class)) + " ON oid = attrelid"
		}
	}
	return from
}

func hasColumn(expressions []node, table node, name string) bool {
	return slices.ContainsFunc(expressions, func(n node) bool {
		path := n.list(keyColumnNames)
		return sameName(lastName(n), name) && (len(path) == 1 || path[0] == aliasOf(table))
	})
}

// matchingMetrics returns the metrics that satisfy all conditions that are valid in from, or nil if that fails. The
// statement itself reports errors.
func (t *translation) matchingMetrics(from string, conditions []node) (names []string) {
	query := "SELECT to_json(coalesce(list(_metric), []))::VARCHAR FROM " + from + " WHERE true"
	var valid strings.Builder
	for _, condition := range conditions {
		if condition.has(typeTable) { // tables have not been checked yet
			continue
		}
		sql, err := t.boundSQL(condition.clone())
		if err != nil {
			continue
		}
		if _, err := t.db.describe(query + " AND " + sql); err == nil {
			valid.WriteString(" AND " + sql)
		}
	}
	if list, _, err := t.db.query(query + valid.String()); err != nil || json.Unmarshal([]byte(list), &names) != nil {
		return nil
	}
	return names
}

// boundSQL returns an expression with the values of its parameters. It modifies the expression.
func (t *translation) boundSQL(expression node) (string, error) {
	for _, parameter := range expression.find(isParameter) {
		if number := parameterNumber(parameter); number >= 1 && number <= len(t.start.Parameters) {
			literal, err := t.renderer.parseExpression(t.literalSQL(t.start.Parameters[number-1]))
			if err != nil {
				return "", err
			}
			parameter.replaceWith(literal)
		}
	}
	sql, err := t.renderer.expression(expression)
	return "(" + sql + ")", err
}
