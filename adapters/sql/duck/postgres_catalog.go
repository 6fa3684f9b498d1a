package duck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// catalogName returns the name under which the library may have an item of a FROM clause. As in
// PostgreSQL, a metric with such a name needs the schema public.
func (t *translation) catalogName(item node) string {
	name, schema := strings.ToLower(item.text(keyTableName)), strings.ToLower(item.text(keySchemaName))
	switch {
	case item.text(keyType) == typeTableFunction:
		return item.child(keyFunction).text(keyFunctionName) + "()"
	case item.text(keyType) != typeTable, strings.Contains(name, "."), schema == "" && t.withNames[name]:
		return ""
	case schema != "":
		return schema + "." + name
	}
	return name
}

// unknownTable returns the error for a table that is neither a metric nor in the catalog.
func (r *run) unknownTable(table node) error {
	name := table.text(keyTableName)
	schema := table.text(keySchemaName)
	inCatalog := sameName(schema, "information_schema") || (schema == "" && strings.HasPrefix(name, "pg_"))
	if r.dialect != statement.PostgreSQL || !inCatalog {
		return noMetric(name, table.text(position))
	}
	return at(fault.Newf(fault.NotFound, "metric_not_found",
		"relation %q does not exist: it is neither a metric nor in the supported part of PostgreSQL's catalog", name),
		table.text(position))
}

func aliasOf(table node) string { return cmp.Or(table.text(keyAlias), table.text(keyTableName)) }

// catalog replaces the catalog tables of a statement by table macros over the caller's metrics.
func (t *translation) catalog(parsed node) error {
	if err := t.narrowColumns(parsed); err != nil {
		return err
	}
	for i, item := range parsed.find(func(n node) bool { return library().tables[t.catalogName(n)] != "" }) {
		function := fmt.Sprintf("catalog_%d()", i)
		if err := t.defineTable(function, item); err != nil {
			return err
		}
		original := item.clone()
		unqualifyColumns(parsed, original)
		if err := t.readFrom(item, function); err != nil {
			return err
		}
		item[keyAlias] = aliasOf(original)
		item[keyColumnNameAlias] = original[keyColumnNameAlias]
		item[keySample] = original[keySample]
	}
	return nil
}

// defineTable creates a table macro for one reference to a catalog table, since each may need other metrics.
func (t *translation) defineTable(function string, item node) error {
	sql := library().tables[t.catalogName(item)]
	if strings.Contains(sql, "$columns") {
		only, _ := item[onlyMetrics].([]string)
		if t.start.Format == statement.Schema {
			only = []string{}
		}
		columns, err := t.catalogColumns(only)
		if err != nil {
			return err
		}
		sql = strings.ReplaceAll(sql, "$columns", columns)
	}
	sql, err := t.expand(sql)
	if err != nil {
		return err
	}
	return t.db.create("CREATE MACRO " + function + " AS TABLE " + sql)
}

// requiredItems returns the items of a FROM clause that have a part in each of its rows, and the join conditions that
// each row satisfies.
func requiredItems(from node) (items, conditions []node) {
	switch kind := from.text(keyJoinType); {
	case from.text(keyType) != "JOIN":
		return []node{from}, nil
	case from.text(keyRefType) != "REGULAR" && from.text(keyRefType) != "CROSS":
	case kind == "LEFT":
		return requiredItems(from.child(keyLeft))
	case kind == "INNER":
		left, onLeft := requiredItems(from.child(keyLeft))
		right, onRight := requiredItems(from.child(keyRight))
		return append(left, right...), slices.Concat(onLeft, onRight, conjuncts(from.child(keyCondition)))
	}
	return nil, nil
}

// conjuncts returns the conditions that AND combines.
func conjuncts(condition node) (all []node) {
	if condition != nil && condition.text(keyType) != "CONJUNCTION_AND" {
		return []node{condition}
	}
	for _, part := range nodes(condition.list(keyChildren)) {
		all = append(all, conjuncts(part)...)
	}
	return all
}

// foldEmpty replaces each SELECT that has no rows because of an empty table by one that only names its columns.
// Clients' queries for indexes, constraints and the like use many functions and types that DuckDB lacks.
func (t *translation) foldEmpty(parsed node) error {
	for _, query := range slices.Backward(parsed.find(t.isEmpty)) {
		items := nodes(query.list(keySelectList))
		if slices.ContainsFunc(items, isStar) {
			continue
		}
		folded, err := t.renderer.template("SELECT " + joined(items, func(item node) string {
			name := cmp.Or(item.text(keyAlias), lastName(item), item.text(keyFunctionName), "?column?")
			return "NULL AS " + quoteName(name)
		}) + " WHERE false")
		if err != nil {
			return err
		}
		query.replaceWith(folded.top())
	}
	return nil
}

func isStar(item node) bool { return item.text(keyClass) == "STAR" }

// lastName returns the column that a reference names, or "" for other expressions.
func lastName(reference node) (name string) {
	if path := reference.list(keyColumnNames); len(path) > 0 {
		name, _ = path[len(path)-1].(string)
	}
	return name
}

func (t *translation) isEmpty(query node) bool {
	if query.text(keyType) != typeSelect {
		return false
	}
	items, _ := requiredItems(query.child(keyFromTable))
	return slices.ContainsFunc(items, func(item node) bool {
		if t.catalogName(item) == "pg_proc" { // Its rows serve only to look up types.
			return len(query.find(func(n node) bool { return sameName(lastName(n), "typreceive") })) == 0
		}
		return library().empty[t.catalogName(item)] || t.isEmpty(item.child(keySubquery).child(keyNode))
	}) && !slices.ContainsFunc(nodes(query.list(keySelectList)), hasAggregate)
}

// hasAggregate reports whether an expression has a value even without rows.
func hasAggregate(n node) bool {
	found := isAggregateCall(n)
	if n.text(keyClass) != "SUBQUERY" {
		n.each(func(child node) { found = found || hasAggregate(child) })
	}
	return found
}

func isAggregateCall(n node) bool {
	name := n.text(keyFunctionName)
	return n.text(keyClass) != "WINDOW" && (aggregateFunctions[name] || isMacro("pg_aggregate_"+name))
}
