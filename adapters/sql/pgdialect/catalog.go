package pgdialect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// catalogName returns the name under which the library may have an item of a FROM clause. As in
// PostgreSQL, a metric with such a name needs the schema public.
func (t *translation) catalogName(item *tree.Node) string {
	name, schema := strings.ToLower(item.TableName()), strings.ToLower(item.SchemaName())
	switch {
	case item.Kind() == tree.KindTableFunction:
		return item.TableCall().FunctionName() + "()"
	case item.Kind() != tree.KindTable, strings.Contains(name, "."), schema == "" && t.withNames[name]:
		return ""
	case schema != "":
		return schema + "." + name
	}
	return name
}

// catalog replaces the catalog tables of a statement by table macros over the caller's metrics.
func (t *translation) catalog(parsed *tree.Node) error {
	if err := t.narrowColumns(parsed); err != nil {
		return err
	}
	for i, item := range parsed.Find(func(n *tree.Node) bool { return library().tables[t.catalogName(n)] != "" }) {
		function := fmt.Sprintf("catalog_%d()", i)
		if err := t.defineTable(function, item); err != nil {
			return err
		}
		if err := t.stmt.ReplaceNamedTable(parsed, item, function); err != nil {
			return err
		}
	}
	return nil
}

// defineTable creates a table macro for one reference to a catalog table, since each may need other metrics.
func (t *translation) defineTable(function string, item *tree.Node) error {
	sql := library().tables[t.catalogName(item)]
	if strings.Contains(sql, "$columns") {
		only := notesOf(item).onlyMetrics
		if t.start.Format == statement.Schema {
			only = []string{}
		}
		columns, err := t.host.ListColumns(only)
		if err != nil {
			return err
		}
		sql = strings.ReplaceAll(sql, "$columns", columns)
	}
	sql, err := t.expand(sql)
	if err != nil {
		return err
	}
	return t.host.Create("CREATE MACRO " + function + " AS TABLE " + sql)
}

// requiredItems returns the items of a FROM clause that have a part in each of its rows, and the join conditions that
// each row satisfies.
func requiredItems(from *tree.Node) (items, conditions []*tree.Node) {
	switch join := tree.Peek[tree.Join](from); {
	case from.Kind() != tree.KindJoin:
		return []*tree.Node{from}, nil
	case join.Form != "REGULAR" && join.Form != "CROSS":
	case join.Type == "LEFT":
		return requiredItems(join.Left)
	case join.Type == "INNER":
		left, onLeft := requiredItems(join.Left)
		right, onRight := requiredItems(join.Right)
		return append(left, right...), slices.Concat(onLeft, onRight, tree.Conjuncts(join.Condition))
	}
	return nil, nil
}

// foldEmpty replaces each SELECT that has no rows because of an empty table by one that only names its columns.
// Clients' queries for indexes, constraints and the like use many functions and types that DuckDB lacks.
func (t *translation) foldEmpty(parsed *tree.Node) error {
	for _, query := range slices.Backward(parsed.Find(t.isEmpty)) {
		items := query.Items()
		if slices.ContainsFunc(items, tree.IsStar) {
			continue
		}
		folded, err := t.stmt.Template("SELECT " + tree.Joined(items, func(item *tree.Node) string {
			name := cmp.Or(item.Alias(), item.ColumnName(), item.FunctionName(), "?column?")
			return "NULL AS " + tree.QuoteName(name)
		}) + " WHERE false")
		if err != nil {
			return err
		}
		query.ReplaceWith(folded.Query())
	}
	return nil
}

func (t *translation) isEmpty(query *tree.Node) bool {
	if query.Kind() != tree.KindSelect {
		return false
	}
	items, _ := requiredItems(query.From())
	return slices.ContainsFunc(items, func(item *tree.Node) bool {
		if t.catalogName(item) == "pg_proc" { // Its rows serve only to look up types.
			return !query.Contains(func(n *tree.Node) bool { return tree.SameName(n.ColumnName(), "typreceive") })
		}
		return library().empty[t.catalogName(item)] || t.isEmpty(item.Query())
	}) && !slices.ContainsFunc(query.Items(), hasAggregate)
}

// hasAggregate reports whether an expression has a value even without rows.
func hasAggregate(n *tree.Node) bool {
	found := IsAggregateCall(n)
	if n.Kind() != tree.KindSubquery {
		n.Each(func(child *tree.Node) { found = found || hasAggregate(child) })
	}
	return found
}

// IsAggregateCall reports whether n calls an aggregate of DuckDB or of the library, without OVER.
func IsAggregateCall(n *tree.Node) bool {
	name := n.FunctionName()
	return n.Kind() != tree.KindWindow && (tree.AggregateFunctions[name] || IsMacro("pg_aggregate_"+name))
}
