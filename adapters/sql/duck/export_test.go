package duck

import _ "github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine" // links the extensions that the program has

// Close frees the database.
func (d *Database) Close() { d.close() }
