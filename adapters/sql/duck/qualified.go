package duck

import "fmt"

// schemaPublic is PostgreSQL's default schema, which tools write before table names. It has the same metrics as main.
const schemaPublic = "public"

// inMetricSchema reports whether a table's qualifier, if any, leads to the metrics. DuckDB's parser takes the database
// of memory.cpu for a schema.
func inMetricSchema(table node) bool {
	schema := table.text(keySchemaName)
	return schema == "" || sameName(schema, "main") || sameName(schema, schemaPublic) || sameName(schema, "memory")
}

// dropDatabaseNames turns metrics.public.cpu into public.cpu. The PostgreSQL port has one database under any name, and
// ODBC's driver qualifies tables with that of the login.
func dropDatabaseNames(parsed node) {
	databases := map[string]bool{}
	parsed.walk(func(n node) {
		if n.text(keyType) == typeTable && sameName(n.text(keySchemaName), schemaPublic) {
			databases[foldCase(n.text(keyCatalogName))] = true
			n[keyCatalogName] = ""
		}
	})
	parsed.walk(func(n node) {
		if path := n.list(keyColumnNames); len(path) == 4 && databases[foldCase(fmt.Sprint(path[0]))] {
			n[keyColumnNames] = path[1:]
		}
	})
}

// viewSQL returns the statement that makes an item of a FROM clause available under a name.
func viewSQL(name, item string) string {
	return "CREATE OR REPLACE VIEW " + quoteName(name) + " AS FROM " + item
}

// createViews makes an item of a FROM clause available under the name of its metric, in the schemas that a statement
// uses.
func (i *instance) createViews(parsed node, name, item string) error {
	sql := viewSQL(name, item)
	isPublic := func(n node) bool { return sameName(n.text(keySchemaName), schemaPublic) }
	if len(parsed.find(isPublic)) > 0 {
		sql += "; CREATE SCHEMA IF NOT EXISTS " + schemaPublic + "; CREATE VIEW " + schemaPublic + "." + quoteName(
			name,
		) +
			" AS FROM memory.main." + quoteName(
			name,
		)
	}
	return i.create(sql)
}

// columnPath returns the names of a column reference. If they begin with the qualified name of table, as in
// public.cpu.value, it omits the qualifier.
func columnPath(reference, table node) []any {
	path := reference.list(keyColumnNames)
	qualified := []string{table.text(keyCatalogName), table.text(keySchemaName), table.text(keyTableName)}
	if len(path) < 3 || len(path) > len(qualified)+1 || table.text(keyAlias) != "" {
		return path
	}
	for i, name := range qualified[len(qualified)+1-len(path):] {
		if !sameName(name, fmt.Sprint(path[i])) {
			return path
		}
	}
	return path[len(path)-2:]
}

// unqualifyColumns prepares the column references in query for the replacement of table by something without a schema.
func unqualifyColumns(query, table node) {
	for _, reference := range query.find(func(n node) bool { return n.text(keyClass) == typeColumn }) {
		reference[keyColumnNames] = columnPath(reference, table)
	}
}
