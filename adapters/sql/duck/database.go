package duck

import (
	"errors"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// Database is a DuckDB instance that runs one statement after another. Nothing of one is left for the next.
type Database struct {
	*instance
	options Options
	current *tableSet // whose tables the table functions return; nil between statements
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

// replaceCatalog replaces the catalog that has a statement's views, macros and types. DuckDB does not detach the catalog
// that is in use.
const replaceCatalog = `ATTACH ':memory:' AS interim; USE interim; DETACH memory; ATTACH ':memory:' AS memory;
USE memory; DETACH interim`

// reset removes all that a statement has left. Its tasks, session settings and random seed end with its connection.
func (d *Database) reset() error {
	var err error
	if len(d.undo) > 0 {
		err = d.exec(strings.Join(d.undo, "; "))
	}
	err = errors.Join(err, d.reconnect())
	d.current, d.undo = nil, nil
	if err == nil {
		return nil
	}
	d.close() // DuckDB invalidates an instance after a fatal error
	return d.open()
}

// change runs a statement whose effect outlasts the connection, and notes the one with which reset ends that.
func (i *instance) change(sql, undo string) error {
	i.undo = tree.AppendNew(i.undo, undo)
	return i.exec(sql)
}

// create runs statements that add to the catalog.
func (i *instance) create(sql string) error { return i.change(sql, replaceCatalog) }

// reconnect replaces the connection, if any.
func (i *instance) reconnect() error {
	mapping.Disconnect(&i.conn)
	if mapping.Connect(i.db, &i.conn) == mapping.StateError {
		return errors.New("connect to duckdb")
	}
	return nil
}
