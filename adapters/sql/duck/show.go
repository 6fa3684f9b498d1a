package duck

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const (
	// typeShow is the item of a FROM clause that SHOW, DESCRIBE and SUMMARIZE are parsed to.
	typeShow = "SHOW_REF"
	// allTables is the table_name of SHOW ALL TABLES.
	allTables = "__show_tables_expanded"
)

// tableLists returns the items of FROM clauses that list tables.
func tableLists(parsed node) (found []node) {
	parsed.walk(func(n node) {
		name := strings.ToLower(n.text("table_name"))
		if n.text("type") == typeShow && (name == `"tables"` || name == allTables || n.text("schema_name") == "main") {
			found = append(found, n)
		}
	})
	return found
}

// The replacements for SHOW TABLES and SHOW ALL TABLES. They read one row per metric, with its column names in one
// newline-separated string.
const (
	showTables    = `(SELECT name FROM %s())`
	showAllTables = `(SELECT 'memory' AS database, 'main' AS schema, name, split(names, chr(10)) AS column_names,
		list_resize(['TIMESTAMP', 'DOUBLE'], len(column_names), 'VARCHAR') AS column_types,
		false AS temporary FROM %s())`
)

// listTables makes an item of tableLists list all metrics. DuckDB knows only those that the statement names.
func (r *run) listTables(item node) error {
	listed, err := r.do(wire.Request{Metrics: true})
	if err != nil {
		return err
	}
	sql, described := showTables, wire.Response{}
	if item.text("table_name") == allTables {
		sql = showAllTables
		if described, err = r.do(wire.Request{Columns: listed.Names}); err != nil {
			return err
		}
	}
	rows := make([][]string, len(listed.Names))
	for i, name := range listed.Names {
		rows[i] = []string{name}
	}
	for i, t := range described.Tables {
		var names []string
		for _, c := range columnsOf(t.TagKeys) {
			names = append(names, c.name)
		}
		rows[i] = append(rows[i], strings.Join(names, "\n"))
	}
	metrics := stringTable([]string{"name", "names"}, rows)
	if !r.hold(*metrics.held.Load()) {
		return statement.ErrTooLarge
	}
	function, err := r.register("metrics", metrics)
	if err != nil {
		return err
	}
	return r.readFrom(item, fmt.Sprintf(sql, function))
}
