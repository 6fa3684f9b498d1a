package duck

import (
	"errors"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// Database is a DuckDB instance that runs one statement after another. Nothing of one is left for the next.
type Database struct {
	*instance
	options Options
	current *run // whose tables the table functions return; nil between statements
}

// Open performs all setup that does not depend on a statement.
func Open(o Options) (*Database, error) {
	d := &Database{options: o}
	return d, d.open()
}

func (d *Database) open() (err error) {
	if d.instance, err = open(d.options); err != nil {
		return err
	}
	return d.defineTableFunctions()
}

// resetSQL restores the global settings that a statement may change, and replaces the catalog that has its views,
// macros and types. DuckDB does not detach the catalog that is in use.
const resetSQL = `SET threads = 1; RESET default_null_order; RESET disabled_optimizers;
	ATTACH ':memory:' AS interim; USE interim; DETACH memory; ATTACH ':memory:' AS memory; USE memory; DETACH interim`

// reset removes all that a statement has left. Its tasks, session settings and random seed end with its connection.
func (d *Database) reset() error {
	err := errors.Join(d.exec(resetSQL), d.reconnect())
	d.current = nil
	if err == nil {
		return nil
	}
	d.close() // DuckDB invalidates an instance after a fatal error
	return d.open()
}

// reconnect replaces the connection, if any, and prepares an empty catalog for a statement.
func (i *instance) reconnect() error {
	mapping.Disconnect(&i.conn)
	if mapping.Connect(i.db, &i.conn) == mapping.StateError {
		return errors.New("connect to duckdb")
	}
	return i.exec("SET errors_as_json = true; " + localTime)
}
