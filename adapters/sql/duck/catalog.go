package duck

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// typeShow is the item of a FROM clause that SHOW, DESCRIBE and SUMMARIZE are parsed to.
const typeShow = "SHOW_REF"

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
func listingOf(item node) *listing {
	name, schema := strings.ToLower(item.text(keyTableName)), item.text(keySchemaName)
	switch kind := item.text(keyType); {
	case kind == typeTable && sameName(schema, "information_schema"):
		return informationListings[name]
	case kind == typeShow && name == "__show_tables_expanded":
		return showAllTables
	case kind == typeShow && (name == `"tables"` || schema == "main"):
		return showTables
	}
	return nil
}

// tableList is an item of a FROM clause that lists tables.
type tableList struct {
	item node
	only []string // the names that the WHERE clause accepts; nil if it may accept any
}

func tableLists(parsed node) (found []tableList) {
	parsed.walk(func(parent node) {
		parent.each(func(item node) {
			if listingOf(item) == nil {
				return
			}
			list := tableList{item: item}
			if parent.text(keyType) == typeSelect && item.text(keyType) == typeTable {
				list.only = namedTables(parent)
			}
			found = append(found, list)
		})
	})
	return found
}

// namedTables returns the strings to which a SELECT from a list of tables restricts table_name, or nil.
func namedTables(query node) (names []string) {
	from := query.child(keyFromTable)
	if query[keySample] != nil || from[keySample] != nil || len(from.list(keyColumnNameAlias)) > 0 {
		return nil
	}
	p := &pushdown{columns: []column{tagColumn("table_name")}, from: from, table: aliasOf(from)}
	for _, c := range conjuncts(query.child(keyWhereClause)) {
		operands := nodes(map[string][]any{
			compareEqual: {c[keyLeft], c[keyRight]}, "COMPARE_IN": c.list(keyChildren),
		}[c.text(keyType)])
		if len(operands) > 1 && p.isColumn(operands[0], "table_name") &&
			!slices.ContainsFunc(operands[1:], func(n node) bool { return stringOf(n) == "" }) {
			for _, name := range operands[1:] {
				names = append(names, stringOf(name))
			}
		}
	}
	return names
}

// listTables makes an item of a statement list the caller's metrics.
func (r *run) listTables(parsed node, list tableList) (err error) {
	item, replacement := list.item, listingOf(list.item)
	var function string
	if replacement.columns {
		function, err = r.catalogColumns(list.only)
	} else {
		function, err = r.catalogMetrics()
	}
	if err != nil {
		return err
	}
	original := item.clone()
	sql := strings.ReplaceAll(fmt.Sprintf(replacement.sql, function), "$schema", quoteString(listedSchema(parsed)))
	if err := r.readFrom(item, sql); err != nil {
		return err
	}
	if original.text(keyType) == typeTable {
		unqualifyColumns(parsed, original)
		item[keyAlias] = cmp.Or(original.text(keyAlias), original.text(keyTableName))
		item[keyColumnNameAlias] = original[keyColumnNameAlias]
		item[keySample] = original[keySample]
	}
	return nil
}

// listedSchema returns the schema in which information_schema lists the metrics. It has two names, and listing both
// would show each metric twice, so it is main unless the statement compares table_schema with 'public'.
func listedSchema(parsed node) string {
	schema := "main"
	parsed.walk(func(n node) {
		var hasColumn, hasPublic bool
		n.each(func(operand node) {
			hasColumn = hasColumn || sameName(lastName(operand), "table_schema")
			hasPublic = hasPublic || stringOf(operand) == schemaPublic
		})
		if hasColumn && hasPublic && n.text(keyClass) != "" {
			schema = schemaPublic
		}
	})
	return schema
}

// catalogMetrics returns the name of a table function that has the table_name of each metric.
func (r *run) catalogMetrics() (function string, err error) {
	listed, err := r.do(wire.Request{Metrics: true})
	if err != nil {
		return "", err
	}
	return r.registerCatalog([]string{"table_name"}, slices.Collect(slices.Chunk(listed.Names, 1)))
}

var columnTypeNames = map[mapping.Type]string{
	mapping.TypeTimestamp: "TIMESTAMP", mapping.TypeDouble: "DOUBLE", mapping.TypeVarchar: "VARCHAR",
}

// catalogColumns returns the name of a table function that has a row of strings for each column of these metrics, or of
// all if names is nil. Each metric costs a query.
func (r *run) catalogColumns(names []string) (function string, err error) {
	if names == nil {
		listed, err := r.do(wire.Request{Metrics: true})
		if err != nil {
			return "", err
		}
		names = listed.Names
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	described, err := r.requestColumns(wire.Request{Columns: names, OmitWide: true})
	if err != nil {
		return "", err
	}
	for _, warning := range described.Warnings {
		r.warn(warning)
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
	return r.registerCatalog([]string{"table_name", "ordinal_position", "column_name", "data_type"}, rows)
}

func (r *run) registerCatalog(names []string, rows [][]string) (function string, err error) {
	t := stringTable(names, rows)
	if !r.hold(*t.held.Load()) {
		return "", statement.ErrTooLarge
	}
	return r.register("metrics", t)
}

// requestColumns sends a request for the columns of any number of metrics, in parts that the node accepts.
func (r *run) requestColumns(request wire.Request) (all wire.Trailer, err error) {
	for names := range slices.Chunk(request.Columns, wire.ColumnsMax) {
		part, err := r.do(wire.Request{Columns: names, OmitWide: request.OmitWide})
		if err != nil {
			return all, err
		}
		all.Tables = append(all.Tables, part.Tables...)
		all.Warnings = append(all.Warnings, part.Warnings...)
	}
	return all, nil
}
