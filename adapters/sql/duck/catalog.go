package duck

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// listing replaces one of DuckDB's lists of tables, which have only the metrics that the statement names.
type listing struct {
	sql     string // reads the function of catalogMetrics, or that of catalogColumns
	columns bool
}

// The listings of information_schema take their remaining columns from DuckDB's views.
var (
	showTables    = &listing{sql: `(SELECT table_name AS name FROM %s())`}
	showAllTables = &listing{columns: true, sql: `(SELECT 'memory' AS database, 'main' AS schema, table_name AS name,
		list(column_name ORDER BY ordinal_position::INTEGER) AS column_names,
		list(data_type ORDER BY ordinal_position::INTEGER) AS column_types,
		false AS temporary FROM %s() GROUP BY table_name ORDER BY table_name)`}
	informationListings = map[string]*listing{
		"tables": {sql: `(FROM information_schema.tables WHERE false UNION ALL BY NAME
			SELECT 'memory' AS table_catalog, $schema AS table_schema, table_name, 'BASE TABLE' AS table_type,
			'NO' AS is_insertable_into, 'NO' AS is_typed FROM %s())`},
		"columns": {columns: true, sql: `(FROM information_schema.columns WHERE false UNION ALL BY NAME
			SELECT 'memory' AS table_catalog, $schema AS table_schema, table_name, column_name, data_type,
			ordinal_position::INTEGER AS ordinal_position, 'YES' AS is_nullable FROM %s())`},
	}
)

// listingOf returns the replacement for an item of a FROM clause that lists tables, or nil.
func listingOf(item *tree.Node) *listing {
	name, schema := strings.ToLower(item.TableName()), item.SchemaName()
	switch kind := item.Kind(); {
	case kind == tree.KindTable && tree.SameName(schema, "information_schema"):
		return informationListings[name]
	case kind == tree.KindShow && name == "__show_tables_expanded":
		return showAllTables
	case kind == tree.KindShow && (name == `"tables"` || schema == "main"):
		return showTables
	}
	return nil
}

// tableList is an item of a FROM clause that lists tables.
type tableList struct {
	item *tree.Node
	only []string // the names that the WHERE clause accepts; nil if it may accept any
}

func tableLists(parsed *tree.Node) (found []tableList) {
	parsed.Walk(func(parent *tree.Node) {
		parent.Each(func(item *tree.Node) {
			if listingOf(item) == nil {
				return
			}
			list := tableList{item: item}
			if parent.Kind() == tree.KindSelect && item.Kind() == tree.KindTable {
				list.only = namedTables(parent)
			}
			found = append(found, list)
		})
	})
	return found
}

// namedTables returns the strings to which a SELECT from a list of tables restricts table_name, or nil.
func namedTables(query *tree.Node) (names []string) {
	from := query.From()
	if tree.As[tree.Select](query).Sample != nil || tree.As[tree.Table](from).Sample != nil ||
		len(from.ColumnAliases()) > 0 {
		return nil
	}
	for _, c := range tree.Conjuncts(query.Where()) {
		operands := map[tree.Op][]*tree.Node{tree.OpEqual: c.Compared(), tree.OpIn: c.Args()}[c.Op()]
		if len(operands) > 1 && tree.SameName(tree.OwnColumn(operands[0], from), "table_name") &&
			!slices.ContainsFunc(operands[1:], func(n *tree.Node) bool { return n.Text() == "" }) {
			for _, name := range operands[1:] {
				names = append(names, name.Text())
			}
		}
	}
	return names
}

// listTables makes an item of a statement list the caller's metrics.
func (ts *tableSet) listTables(parsed *tree.Node, list tableList) (err error) {
	item, replacement := list.item, listingOf(list.item)
	var function string
	if replacement.columns {
		function, err = ts.catalogColumns(list.only)
	} else {
		function, err = ts.catalogMetrics()
	}
	if err != nil {
		return err
	}
	sql := strings.ReplaceAll(fmt.Sprintf(replacement.sql, function), "$schema", tree.QuoteString(listedSchema(parsed)))
	if item.Is(tree.KindTable) {
		return ts.stmt.ReplaceNamedTable(parsed, item, sql)
	}
	return ts.stmt.ReplaceTable(item, sql)
}

// listedSchema returns the schema in which information_schema lists the metrics. It has two names, and listing both
// would show each metric twice, so it is main unless the statement compares table_schema with 'public'.
func listedSchema(parsed *tree.Node) string {
	schema := "main"
	parsed.Walk(func(n *tree.Node) {
		var hasColumn, hasPublic bool
		n.Each(func(operand *tree.Node) {
			hasColumn = hasColumn || tree.SameName(operand.ColumnName(), "table_schema")
			hasPublic = hasPublic || operand.Text() == tree.SchemaPublic
		})
		if hasColumn && hasPublic && n.IsExpression() {
			schema = tree.SchemaPublic
		}
	})
	return schema
}

// catalogMetrics returns the name of a table function that has the table_name of each metric.
func (ts *tableSet) catalogMetrics() (function string, err error) {
	listed, err := ts.link.do(wire.Request{Metrics: true})
	if err != nil {
		return "", err
	}
	return ts.registerCatalog([]string{"table_name"}, slices.Collect(slices.Chunk(listed.Names, 1)))
}

var columnTypeNames = map[mapping.Type]string{
	mapping.TypeTimestamp: "TIMESTAMP", mapping.TypeDouble: "DOUBLE", mapping.TypeVarchar: "VARCHAR",
}

// catalogColumns returns the name of a table function that has a row of strings for each column of these metrics, or of
// all if names is nil. Each metric costs a query.
func (ts *tableSet) catalogColumns(names []string) (function string, err error) {
	if names == nil {
		listed, err := ts.link.do(wire.Request{Metrics: true})
		if err != nil {
			return "", err
		}
		names = listed.Names
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	described, err := ts.link.requestColumns(wire.Request{Columns: names, OmitWide: true})
	if err != nil {
		return "", err
	}
	for _, warning := range described.Warnings {
		ts.notices.warn(warning)
	}
	var rows [][]string
	for i, t := range described.Tables {
		if !t.Exists {
			continue
		}
		for place, c := range columnsOf(t.TagKeys) {
			rows = append(rows, []string{names[i], strconv.Itoa(place + 1), c.name, columnTypeNames[c.kind]})
		}
	}
	return ts.registerCatalog([]string{"table_name", "ordinal_position", "column_name", "data_type"}, rows)
}

func (ts *tableSet) registerCatalog(names []string, rows [][]string) (function string, err error) {
	t := stringTable(names, rows)
	if !ts.link.hold(*t.held.Load()) {
		return "", statement.ErrTooLarge
	}
	return ts.register("metrics", t)
}
