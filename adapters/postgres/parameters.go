package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// parameterType returns the type that an OID stands for, and whether parameters may have it.
func parameterType(oid uint32) (_ statement.Type, supported bool) {
	switch oid {
	case pgtype.VarcharOID, pgtype.BPCharOID, pgtype.NameOID, pgtype.UnknownOID:
		return statement.Text, true
	case pgtype.OIDOID:
		return statement.Int64, true
	}
	at := slices.IndexFunc(pgsql.Types[:], func(t pgsql.Type) bool { return t.OID == oid })
	return statement.Type(max(0, at)), at >= 0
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
		t, supported := parameterType(oid)
		value := statement.Parameter{Type: t, Text: string(encoded), Null: encoded == nil}
		switch {
		case !supported:
			return nil, 0, failure(featureNotSupported,
				"$%d has the unsupported type %d; instead of an array, write IN ($1, $2)", i+1, oid)
		case value.Null:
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
		return v.UTC().Format("2006-01-02 15:04:05.999999"), err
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
