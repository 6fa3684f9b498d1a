package pgsql

import "github.com/raftmetrics/raftmetrics/domain/query/statement"

// Type is a data type of PostgreSQL.
type Type struct {
	OID      uint32
	Name     string
	SQLName  string
	Bytes    int16 // -1 if the size varies
	Category byte
	Array    uint32 // the OID of an array of it
}

// Types has the type that clients see for each statement.Type. That of statement.Unknown is zero.
var Types = [...]Type{
	statement.Boolean:        {16, "bool", "boolean", 1, 'B', 1000},
	statement.Int16:          {21, "int2", "smallint", 2, 'N', 1005},
	statement.Int32:          {23, "int4", "integer", 4, 'N', 1007},
	statement.Int64:          {20, "int8", "bigint", 8, 'N', 1016},
	statement.Float32:        {700, "float4", "real", 4, 'N', 1021},
	statement.Float64:        {701, "float8", "double precision", 8, 'N', 1022},
	statement.Decimal:        {1700, "numeric", "numeric", -1, 'N', 1231},
	statement.Text:           {25, "text", "text", -1, 'S', 1009},
	statement.Bytes:          {17, "bytea", "bytea", -1, 'U', 1001},
	statement.Date:           {1082, "date", "date", 4, 'D', 1182},
	statement.Time:           {1083, "time", "time without time zone", 8, 'D', 1183},
	statement.LocalTimestamp: {1114, "timestamp", "timestamp without time zone", 8, 'D', 1115},
	statement.Timestamp:      {1184, "timestamptz", "timestamp with time zone", 8, 'D', 1185},
	statement.Interval:       {1186, "interval", "interval", 16, 'T', 1187},
	statement.UUID:           {2950, "uuid", "uuid", 16, 'U', 2951},
	statement.JSONText:       {114, "json", "json", -1, 'U', 199},
}

// Aliases are the further types that parameters may have.
var Aliases = map[Type]statement.Type{
	{19, "name", "name", 64, 'S', 1003}:                   statement.Text,
	{26, "oid", "oid", 4, 'N', 1028}:                      statement.Int64,
	{1042, "bpchar", "character", -1, 'S', 1014}:          statement.Text,
	{1043, "varchar", "character varying", -1, 'S', 1015}: statement.Text,
	{3802, "jsonb", "jsonb", -1, 'U', 3807}:               statement.JSONText,
}

// TimeZone is the name of the setting.
const TimeZone = "TimeZone"

// Version is the version of PostgreSQL by which clients choose their catalog queries.
const Version = "15.0"

// Setting is a run-time parameter that has the same value in all sessions.
type Setting struct {
	Name, Value string
	Reported    bool // sent to each client after its login
}

// Settings are the fixed settings.
var Settings = []Setting{
	{"client_encoding", "UTF8", true},
	{"DateStyle", "ISO, MDY", true},
	{"default_transaction_isolation", "read committed", false},
	{"default_transaction_read_only", "on", true},
	{"integer_datetimes", "on", true},
	{"IntervalStyle", "postgres", true},
	{"is_superuser", "off", true},
	{"max_identifier_length", "63", false},
	{"max_index_keys", "32", false},
	{"search_path", "public", false},
	{"server_encoding", "UTF8", true},
	{"server_version", Version, true},
	{"server_version_num", "150000", false},
	{"standard_conforming_strings", "on", true},
	{"transaction_isolation", "read committed", false},
	{"transaction_read_only", "on", false},
}
