package postgres

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/format/sqlrows"
	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// execute sends up to rowsMax rows of a portal, or all if that is 0. The first call runs the statement to its end and
// spools the remaining rows, so that a client holds no statement slot between its fetches.
func (c *session) execute(ctx context.Context, p *portal, rowsMax int) error {
	r := &result{session: c, portal: p, rowsMax: cmp.Or(rowsMax, math.MaxInt), describe: c.undescribed == p}
	c.undescribed = nil
	if err := c.authorize(); err != nil {
		return err
	}
	switch s := p.statement; {
	case s.keyword == "":
		c.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case !s.returnsRows():
		tag, err := c.command(s)
		if err == nil {
			c.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)})
		}
		return err
	case p.callerKey == "":
		p.callerKey = c.caller.Key()
		if err := c.run(ctx, s, p.parameters, statement.Rows, r); err != nil {
			return err
		}
	case p.callerKey != c.caller.Key():
		return failure(insufficientPrivilege, "the token has changed since the statement ran; run it again")
	default:
		r.fetch()
	}
	if len(p.spool) > 0 {
		c.send(&pgproto3.PortalSuspended{})
	} else {
		c.send(&pgproto3.CommandComplete{CommandTag: fmt.Append(nil, "SELECT ", r.sent)})
	}
	return nil
}

// result is the response to one Execute.
type result struct {
	session       *session
	portal        *portal
	describe      bool // the client awaits the columns
	sent, rowsMax int
	encoders      []encoder
	row           []byte
}

// Describe implements sqlrows.Receiver.
func (r *result) Describe(d statement.Description) error {
	c, p := r.session, r.portal
	if r.describe && slices.EqualFunc(p.statement.columns, d.Columns, sameExceptForPrecision) {
		p.statement.columns = d.Columns // the client is about to get them
	}
	if err := c.setColumns(p.statement, d.Columns); err != nil {
		return err
	}
	if err := p.formats.check(len(d.Columns)); err != nil {
		return err
	}
	if name := c.settings[pgsql.TimeZone]; name != c.zone.String() {
		zone, err := timezone.Load(name)
		if err != nil {
			return err
		}
		c.zone = zone
	}
	for i, column := range d.Columns {
		if p.formats.isBinary(i) {
			r.encoders = append(r.encoders, binaryEncoder(column.Type, c.types))
		} else {
			r.encoders = append(r.encoders, textEncoder(column.Type, c.zone))
		}
	}
	if r.describe {
		c.sendColumns(d.Columns, p.formats)
	}
	return nil
}

var numberTypes = []statement.Type{
	statement.Int16, statement.Int32, statement.Int64, statement.Float32, statement.Float64, statement.Decimal,
}

// sameExceptForPrecision reports whether two columns differ at most as 1 - $1 does with and without a fraction.
func sameExceptForPrecision(a, b statement.Column) bool {
	return a == b || (a.Name == b.Name && slices.Contains(numberTypes, a.Type) && slices.Contains(numberTypes, b.Type))
}

// lengthBytes is the size of the length of a message or a value.
const lengthBytes = 4

// Row implements sqlrows.Receiver. It encodes the values in place, as a DataRow message.
func (r *result) Row(values []sqlrows.Value) (err error) {
	row := binary.BigEndian.AppendUint16(append(r.row[:0], 'D', 0, 0, 0, 0), uint16(len(values)))
	for i, value := range values {
		row = binary.BigEndian.AppendUint32(row, math.MaxUint32) // NULL
		if value == nil {
			continue
		}
		start := len(row)
		if row, err = r.encoders[i](row, value); err != nil {
			return failure(dataException, "cannot encode column %d: %v", i+1, err)
		}
		binary.BigEndian.PutUint32(row[start-lengthBytes:], uint32(len(row)-start))
	}
	binary.BigEndian.PutUint32(row[1:], uint32(len(row)-1))
	r.row = row
	if r.sent == r.rowsMax {
		return r.spool(row)
	}
	r.sent++
	r.session.write(row)
	return nil
}

func (r *result) spool(row []byte) error {
	p := r.portal
	last := len(p.spool) - 1
	if last < 0 || len(p.spool[last])+len(row) > cap(p.spool[last]) {
		size := max(bufferBytes, len(row))
		if err := r.session.hold(int64(size)); err != nil {
			return err
		}
		p.bytes += int64(size)
		p.spool = append(p.spool, make([]byte, 0, size))
		last++
	}
	p.spool[last] = append(p.spool[last], row...)
	return nil
}

// fetch sends spooled rows, and frees the blocks that it has emptied.
func (r *result) fetch() {
	for p := r.portal; len(p.spool) > 0 && r.sent < r.rowsMax; r.sent++ {
		block := p.spool[0]
		end := p.fetched + 1 + int(binary.BigEndian.Uint32(block[p.fetched+1:]))
		r.session.write(block[p.fetched:end])
		p.fetched = end
		if end == len(block) {
			p.spool = slices.Delete(p.spool, 0, 1)
			p.fetched = 0
			p.bytes -= int64(cap(block))
			r.session.release(int64(cap(block)))
		}
	}
}

// setColumns records the columns of a prepared statement. Clients cache them, so they must not change.
func (c *session) setColumns(s *prepared, columns []statement.Column) error {
	switch {
	case len(columns) > math.MaxInt16:
		return failure(programLimitExceeded, "the result has more than %d columns", math.MaxInt16)
	case s.references == 0, slices.Equal(s.columns, columns):
		return nil
	case slices.EqualFunc(s.columns, columns, sameExceptForPrecision):
		return errPrecisionChanged
	case s.columns != nil:
		return errColumnsChanged
	}
	bytes := 0
	for _, column := range columns {
		bytes += itemBytes + len(column.Name)
	}
	if err := c.hold(int64(bytes)); err != nil {
		return err
	}
	s.bytes += int64(bytes)
	s.columns = columns
	return nil
}

// infer finds the columns of a statement and the types of its parameters, without running it.
func (c *session) infer(ctx context.Context, s *prepared) error {
	if s.described || !s.returnsRows() {
		return nil
	}
	if err := c.authorize(); err != nil {
		return err
	}
	declared := make([]statement.Parameter, len(s.parameters))
	for i, oid := range s.parameters {
		declared[i].Type = parameterTypes[oid] // Bind rejects unsupported ones
	}
	var d description
	if err := c.run(ctx, s, declared, statement.Schema, &d); err != nil {
		return err
	}
	if err := c.setColumns(s, d.Columns); err != nil {
		return err
	}
	undeclared := max(0, len(d.Parameters)-len(s.parameters))
	if err := c.hold(int64(undeclared * itemBytes)); err != nil {
		return err
	}
	s.bytes += int64(undeclared * itemBytes)
	s.parameters = append(s.parameters, make([]uint32, undeclared)...)
	for i, t := range d.Parameters {
		s.parameters[i] = cmp.Or(s.parameters[i], s.inferredOID(i, t))
	}
	s.described = true
	return nil
}

// description receives a result in the format Schema.
type description statement.Description

// Describe implements sqlrows.Receiver.
func (d *description) Describe(received statement.Description) error {
	*d = description(received)
	return nil
}

// Row implements sqlrows.Receiver.
func (*description) Row([]sqlrows.Value) error { return errors.New("a description has rows") }
