package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// cstringOID describes a parameter that takes its type from the context. asyncpg then sends a string, whereas it fails
// on 0. pgx sends any value as text, whereas for the type text it rejects numbers and booleans.
const cstringOID = 2275

// parameterTypes has the OIDs that parameters may have.
var parameterTypes = func() map[uint32]statement.Type {
	types, byOID := maps.Clone(pgsql.Aliases), map[uint32]statement.Type{pgtype.UnknownOID: statement.Text}
	for kind, t := range pgsql.Types {
		types[t] = statement.Type(kind)
	}
	for t, kind := range types {
		byOID[t.Array] = kind | statement.Array
		byOID[t.OID] = kind
	}
	byOID[cstringOID] = statement.Unknown
	return byOID
}()

// inferredOID returns the OID for parameter i, whose type the sandbox has inferred.
func (s *prepared) inferredOID(i int, t statement.Type) uint32 {
	switch {
	case t&statement.Array == 0:
		return pgsql.Types[t].OID
	case strings.Contains(s.text, fmt.Sprintf("$%d::oid[]", i+1)): // with which asyncpg looks up bigint[]
		return pgtype.OIDArrayOID
	}
	return pgsql.Types[t&^statement.Array].Array
}

func (s *prepared) parameterOID(i int) uint32 {
	if i < len(s.parameters) {
		return s.parameters[i]
	}
	return 0
}

// decodeParameters returns the values of a Bind message, and their total size.
func (c *session) decodeParameters(
	ctx context.Context, s *prepared, m *pgproto3.Bind,
) (values []statement.Parameter, bytes int, err error) {
	codes := formats(m.ParameterFormatCodes)
	if err := codes.check(len(m.Parameters)); err != nil {
		return nil, 0, err
	}
	for i := range m.Parameters {
		if s.parameterOID(i) == 0 {
			if err := c.infer(ctx, s); err != nil {
				return nil, 0, err
			}
		}
	}
	if len(m.Parameters) != len(s.parameters) {
		return nil, 0, failure(protocolViolation, "Bind has %d parameters, but the statement has %d",
			len(m.Parameters), len(s.parameters))
	}
	for i, encoded := range m.Parameters {
		oid := s.parameters[i]
		t, supported := parameterTypes[oid]
		value := statement.Parameter{Type: t, Text: string(encoded), Null: encoded == nil}
		switch {
		case !supported:
			return nil, 0, failure(featureNotSupported, "$%d has the unsupported type %d; send it as text", i+1, oid)
		case value.Null, oid == cstringOID: // its binary format is the text
		case codes.isBinary(i) && t&statement.Array != 0:
			value.Text, err = arrayLiteralOf(c.types, encoded)
		case codes.isBinary(i):
			value.Text, err = literalOf(c.types, oid, pgtype.BinaryFormatCode, encoded)
		case t == statement.Bytes:
			value.Text, err = literalOf(c.types, oid, pgtype.TextFormatCode, encoded)
		}
		if err != nil {
			return nil, 0, failure(invalidBinary, "cannot decode $%d: %v", i+1, err)
		}
		bytes += len(value.Text)
		if bytes > statement.ParameterBytesMax { // a short binary number can have many digits
			return nil, 0, failure(programLimitExceeded, "the parameters have more than %d bytes",
				statement.ParameterBytesMax)
		}
		values = append(values, value)
	}
	return values, bytes, nil
}

// literalOf returns the string from which DuckDB casts an encoded value.
func literalOf(types *pgtype.Map, oid uint32, format int16, encoded []byte) (string, error) {
	t, known := types.TypeForOID(oid)
	if !known {
		return "", errors.New("its type is unknown; add a cast")
	}
	value, err := t.Codec.DecodeDatabaseSQLValue(types, oid, format, encoded)
	switch v := value.(type) {
	case time.Time:
		return v.UTC().Format("2006-01-02 15:04:05.999999-07"), err // types without a zone ignore the offset
	case []byte:
		if oid != pgtype.ByteaOID {
			return string(v), err
		}
		var escaped strings.Builder
		for _, b := range v {
			fmt.Fprintf(&escaped, `\x%02x`, b)
		}
		return escaped.String(), err
	}
	return fmt.Sprint(value), err
}

var errArray = errors.New("expected an array of one dimension")

// arrayLiteralOf converts a binary array to the text format. Its header has the number of dimensions, flags, the OID of
// the elements, and the length and lower bound of each dimension. Each element follows its own length.
func arrayLiteralOf(types *pgtype.Map, encoded []byte) (string, error) {
	const emptyBytes, headerBytes = 12, 20
	if len(encoded) < emptyBytes || binary.BigEndian.Uint32(encoded) > 1 {
		return "", errArray
	}
	oid, rest := binary.BigEndian.Uint32(encoded[8:]), encoded[min(len(encoded), headerBytes):]
	var text strings.Builder
	for len(rest) > 0 && text.Len() <= statement.ParameterBytesMax { // the caller rejects more
		var length int32
		_, err := binary.Decode(rest, binary.BigEndian, &length)
		if err != nil || int(length) > len(rest)-lengthBytes ||
			parameterTypes[oid] == statement.Unknown || parameterTypes[oid]&statement.Array != 0 {
			return "", errArray
		}
		rest = rest[lengthBytes:]
		if length < 0 {
			text.WriteString(",NULL")
			continue
		}
		element, err := literalOf(types, oid, pgtype.BinaryFormatCode, rest[:length])
		if err != nil {
			return "", err
		}
		text.WriteString("," + pgsql.QuoteElement(element))
		rest = rest[length:]
	}
	return "{" + strings.TrimPrefix(text.String(), ",") + "}", nil
}
