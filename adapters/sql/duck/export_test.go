package duck

import (
	"testing"

	_ "github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine" // links the extensions that the program has
)

// Close frees the database.
func (d *Database) Close() { d.close() }

// NameInDuckDB returns the name of the first column of a statement that nothing has rewritten.
func NameInDuckDB(t *testing.T, sql string) string {
	t.Helper()
	columns, err := openForTest(t).describe(sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return columns[0].name
}
