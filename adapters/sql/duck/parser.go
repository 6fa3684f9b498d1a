package duck

import (
	"errors"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// parser is the tree.Engine, which converts between SQL and syntax trees. A statement needs several conversions, so
// they are prepared once, on a connection that binds nothing else.
type parser struct {
	conn                   mapping.Connection
	serialize, deserialize conversion
}

// conversion is a prepared statement that takes a string and returns one.
type conversion struct{ prepared mapping.PreparedStatement }

func (p *parser) open(db mapping.Database) error {
	if mapping.Connect(db, &p.conn) == mapping.StateError {
		return errors.New("connect to duckdb")
	}
	return errors.Join(
		p.serialize.prepare(p.conn, "SELECT system.json_serialize_sql($1::VARCHAR)"),
		p.deserialize.prepare(p.conn, "SELECT system.json_deserialize_sql($1::VARCHAR::JSON)"),
	)
}

// Serialize is json_serialize_sql.
func (p *parser) Serialize(sql string) (string, error) { return p.serialize.call(sql) }

// Deserialize is json_deserialize_sql.
func (p *parser) Deserialize(serialized string) (string, error) {
	return p.deserialize.call(serialized)
}

func (p *parser) close() {
	mapping.DestroyPrepare(&p.serialize.prepared)
	mapping.DestroyPrepare(&p.deserialize.prepared)
	mapping.Disconnect(&p.conn)
}

func (c *conversion) prepare(conn mapping.Connection, sql string) error {
	if mapping.Prepare(conn, sql, &c.prepared) == mapping.StateError {
		return engineError(sql, mapping.PrepareError(c.prepared))
	}
	return nil
}

func (c *conversion) call(text string) (string, error) {
	if mapping.BindVarcharLength(c.prepared, 1, text, mapping.IdxT(len(text))) == mapping.StateError {
		return "", errInvalidText
	}
	defer mapping.ClearBindings(c.prepared)
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	if mapping.ExecutePrepared(c.prepared, &result) == mapping.StateError {
		return "", engineError("", mapping.ResultError(&result))
	}
	converted, some := lastString(&result)
	if !some {
		return "", errors.New("a statement was not parsed")
	}
	return converted, nil
}

var errInvalidText = tree.Invalid("the statement is not valid UTF-8")
