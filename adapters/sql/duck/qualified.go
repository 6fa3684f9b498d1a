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

// createViews makes a table function available under the name of its metric, in the schemas that a statement uses.
func (i *instance) createViews(parsed node, name, call string) error {
	view := quoteName(name) + " AS FROM " + call
	sql := "CREATE VIEW " + view
	isPublic := func(n node) bool { return sameName(n.text(keySchemaName), schemaPublic) }
	if len(parsed.find(isPublic)) > 0 {
		sql += "; CREATE SCHEMA IF NOT EXISTS " + schemaPublic + "; CREATE VIEW " + schemaPublic + "." + view
	}
	return i.exec(sql)
}

// columnPath returns the names of a column reference. If they begin with the qualified name of table, as in
// public.cpu.value, it omits the qualifier.
func columnPath(reference, table node) []any {
	path := reference.list(keyColumnNames)
	qualified := []string{table.text("catalog_name"), table.text(keySchemaName), table.text(keyTableName)}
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
