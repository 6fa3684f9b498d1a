package duck

import (
	"cmp"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// clientType is how a type of DuckDB appears in parameters and typed results.
type clientType struct {
	statement.Type
	cast string // the suffix that converts a value to the representation of package sqlrows, if it has another
}

const toString = "::VARCHAR"

var clientTypes = map[mapping.Type]clientType{
	mapping.TypeBoolean:     {statement.Boolean, ""},
	mapping.TypeTinyInt:     {statement.Int16, "::SMALLINT"},
	mapping.TypeUTinyInt:    {statement.Int16, "::SMALLINT"},
	mapping.TypeSmallInt:    {statement.Int16, ""},
	mapping.TypeUSmallInt:   {statement.Int32, "::INTEGER"},
	mapping.TypeInteger:     {statement.Int32, ""},
	mapping.TypeUInteger:    {statement.Int64, "::BIGINT"},
	mapping.TypeBigInt:      {statement.Int64, ""},
	mapping.TypeUBigInt:     {statement.Decimal, toString},
	mapping.TypeHugeInt:     {statement.Decimal, toString},
	mapping.TypeUHugeInt:    {statement.Decimal, toString},
	mapping.TypeDecimal:     {statement.Decimal, toString},
	mapping.TypeFloat:       {statement.Float32, ""},
	mapping.TypeDouble:      {statement.Float64, ""},
	mapping.TypeVarchar:     {statement.Text, ""},
	mapping.TypeBlob:        {statement.Bytes, ""},
	mapping.TypeDate:        {statement.Date, ""},
	mapping.TypeTime:        {statement.Time, ""},
	mapping.TypeTimestamp:   {statement.Timestamp, ""},
	mapping.TypeTimestampTZ: {statement.Timestamp, ""},
	mapping.TypeTimestampS:  {statement.Timestamp, "::TIMESTAMP"},
	mapping.TypeTimestampMS: {statement.Timestamp, "::TIMESTAMP"},
	mapping.TypeTimestampNS: {statement.Timestamp, "::TIMESTAMP"},
	mapping.TypeInterval:    {statement.Interval, ""},
	mapping.TypeUUID:        {statement.UUID, toString},
	mapping.TypeList:        {statement.JSONText, "::JSON"},
	mapping.TypeArray:       {statement.JSONText, "::JSON"},
	mapping.TypeStruct:      {statement.JSONText, "::JSON"},
	mapping.TypeMap:         {statement.JSONText, "::JSON"},
}

// columnType returns how a column appears in a typed result.
func columnType(kind mapping.Type) clientType {
	return cmp.Or(clientTypes[kind], clientType{statement.Text, toString})
}

// isZoneless reports whether a type is a timestamp without a time zone.
func isZoneless(kind mapping.Type) bool {
	return clientTypes[kind].Type == statement.Timestamp && kind != mapping.TypeTimestampTZ
}
