package postgres

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// prepared is one statement. Nothing is prepared in the sandbox: each execution sends the text.
type prepared struct {
	text    string
	start   int    // of text in the client's message, in bytes
	keyword string // the first, in lower case; "" for an empty statement

	parameters []uint32           // OIDs; 0 where the type is unknown
	columns    []statement.Column // nil until they are known; the client relies on them from then on
	described  bool               // parameters has all of them, with their inferred types
	bytes      int64              // held for it
	references int                // by its name and its portals; 0 in a simple query
}

// portal is a statement with the values of its parameters.
type portal struct {
	statement  *prepared
	parameters []statement.Parameter
	formats    formats  // of the columns
	callerKey  string   // of the token as it was when the statement ran; "" before
	spool      [][]byte // blocks of whole DataRow messages that the client has not fetched
	fetched    int      // bytes of the first block
	bytes      int64    // held for it, including the spool
}

// formats are format codes: none for text, one for all values, or one for each.
type formats []int16

func (f formats) isBinary(i int) bool {
	return len(f) > 0 && f[min(i, len(f)-1)] == pgproto3.BinaryFormat
}

func (f formats) check(values int) error {
	isUnknown := func(code int16) bool { return code != pgproto3.TextFormat && code != pgproto3.BinaryFormat }
	if (len(f) > 1 && len(f) != values) || slices.ContainsFunc(f, isUnknown) {
		return failure(protocolViolation, "the format codes of Bind do not fit its %d values", values)
	}
	return nil
}

// handle handles a message. After an error the following ones are skipped until Sync.
func (c *session) handle(ctx context.Context, message pgproto3.FrontendMessage) error {
	// Execute usually follows the Describe of a portal. Its result has the columns, which saves a run of the sandbox.
	execute, isExecute := message.(*pgproto3.Execute)
	if p := c.undescribed; p != nil && (!isExecute || c.portals[execute.Portal] != p) {
		c.undescribed = nil
		if err := c.infer(ctx, p.statement); err != nil {
			return err
		}
		c.sendColumns(p.statement.columns, p.formats)
	}
	switch m := message.(type) {
	case *pgproto3.Query:
		c.query(ctx, m.String)
	case *pgproto3.Parse:
		return c.parse(m)
	case *pgproto3.Bind:
		return c.bind(ctx, m)
	case *pgproto3.Describe:
		if m.ObjectType == 'S' {
			return c.describeStatement(ctx, m.Name)
		}
		return c.describePortal(m.Name)
	case *pgproto3.Execute:
		return c.executePortal(ctx, m)
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			c.closeStatement(m.Name)
		} else {
			c.closePortal(m.Name)
		}
		c.send(&pgproto3.CloseComplete{})
	case *pgproto3.Flush:
		c.flush()
	case *pgproto3.Sync:
	case *pgproto3.FunctionCall:
		c.send(responseTo(failure(featureNotSupported, "fast-path function calls are not supported"), "ERROR"))
		c.ready()
	default:
		c.end(failure(protocolViolation, "unexpected message %T", m))
	}
	return nil
}

func noStatement(name string) error {
	return failure(invalidStatementName, "prepared statement %.100q does not exist", name)
}

func noPortal(name string) error {
	return failure(invalidCursorName, "portal %.100q does not exist", name)
}

func (c *session) parse(m *pgproto3.Parse) error {
	if m.Name != "" && c.statements[m.Name] != nil {
		return failure(duplicateStatement, "prepared statement %.100q already exists", m.Name)
	}
	c.closeStatement(m.Name)
	var s *prepared
	for one := range split(m.Query) {
		if s != nil {
			return failure(syntaxError, "several statements cannot be prepared together")
		}
		s = one
	}
	s.parameters = slices.Clone(m.ParameterOIDs)
	s.bytes = int64(objectBytes + len(m.Name) + len(m.Query) + itemBytes*len(s.parameters))
	if err := c.hold(s.bytes); err != nil {
		return err
	}
	s.references = 1
	c.statements[m.Name] = s
	c.send(&pgproto3.ParseComplete{})
	return nil
}

func (c *session) bind(ctx context.Context, m *pgproto3.Bind) error {
	s, name := c.statements[m.PreparedStatement], m.DestinationPortal
	switch {
	case s == nil:
		return noStatement(m.PreparedStatement)
	case name != "" && c.portals[name] != nil:
		return failure(duplicateCursor, "portal %.100q already exists", name)
	}
	c.closePortal(name)
	parameters, bytes, err := c.decodeParameters(ctx, s, m)
	if err != nil {
		return err
	}
	p := &portal{statement: s, parameters: parameters, formats: slices.Clone(m.ResultFormatCodes)}
	p.bytes = int64(objectBytes + len(name) + bytes + itemBytes*(len(parameters)+len(p.formats)))
	if err := c.hold(p.bytes); err != nil {
		return err
	}
	s.references++
	c.portals[name] = p
	c.send(&pgproto3.BindComplete{})
	return nil
}

func (c *session) describeStatement(ctx context.Context, name string) error {
	s := c.statements[name]
	if s == nil {
		return noStatement(name)
	}
	if err := c.infer(ctx, s); err != nil {
		return err
	}
	for i, oid := range s.parameters {
		s.parameters[i] = cmp.Or(oid, cstringOID)
	}
	c.send(&pgproto3.ParameterDescription{ParameterOIDs: s.parameters})
	c.sendColumns(s.columns, nil)
	return nil
}

func (c *session) describePortal(name string) error {
	switch p := c.portals[name]; {
	case p == nil:
		return noPortal(name)
	case p.statement.returnsRows() && (p.statement.columns == nil || (len(p.parameters) > 0 && p.callerKey == "")):
		c.undescribed = p
	default:
		c.sendColumns(p.statement.columns, p.formats)
	}
	return nil
}

func (c *session) executePortal(ctx context.Context, m *pgproto3.Execute) error {
	p := c.portals[m.Portal]
	if p == nil {
		return noPortal(m.Portal)
	}
	err := c.execute(ctx, p, int(m.MaxRows))
	if err != nil {
		c.closePortal(m.Portal) // its rows are incomplete
	}
	return err
}

func (c *session) sendColumns(columns []statement.Column, f formats) {
	if columns == nil {
		c.send(&pgproto3.NoData{})
		return
	}
	fields := make([]pgproto3.FieldDescription, len(columns))
	for i, column := range columns {
		t := pgsql.Types[column.Type]
		fields[i] = pgproto3.FieldDescription{
			Name: []byte(withoutNulls(column.Name)), DataTypeOID: t.OID, DataTypeSize: t.Bytes, TypeModifier: -1,
		}
		if f.isBinary(i) {
			fields[i].Format = pgproto3.BinaryFormat
		}
	}
	c.send(&pgproto3.RowDescription{Fields: fields})
}
