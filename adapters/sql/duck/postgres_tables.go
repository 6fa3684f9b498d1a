package duck

import (
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// tableOID returns the expression for the OID of the metric that name evaluates to. It is a hash, so all nodes agree on
// it at all times. With PostgreSQL's 32 bits, two of 5,000 metrics would collide in one of 350 clusters.
func tableOID(name string) string { return "(md5_number_lower(" + name + ") >> 11)::BIGINT" }

// The placeholders in postgresTables for the functions of catalogMetrics and catalogColumns.
const (
	fromMetrics = "$metrics"
	fromColumns = "$columns"
)

const columnsWithTypes = fromColumns + `() JOIN (VALUES
	('TIMESTAMP', 1184, 'timestamptz', 'timestamp with time zone', 8), ('DOUBLE', 701, 'float8', 'double precision', 8),
	('VARCHAR', 25, 'text', 'text', -1)) t(data_type, type_oid, type_name, sql_name, bytes) USING (data_type)`

// postgresTables defines the catalog, with the columns that the supported clients read.
var postgresTables = map[string]string{
	"pg_class": `SELECT ` + tableOID("table_name") + ` AS oid, table_name AS relname, 2200 AS relnamespace,
		'r' AS relkind, 10 AS relowner, 0 AS relam, 0 AS reltype, 0 AS reloftype, 0 AS reltablespace, 0 AS relpages,
		-1 AS reltuples, 0 AS reltoastrelid, 0 AS relchecks, 'p' AS relpersistence, 'd' AS relreplident,
		false AS relhasindex, false AS relhasrules, false AS relhastriggers, false AS relhassubclass,
		false AS relrowsecurity, false AS relforcerowsecurity, false AS relispartition, NULL::TEXT AS relpartbound,
		NULL::TEXT[] AS relacl, NULL::TEXT[] AS reloptions FROM $metrics()`,
	"pg_attribute": `SELECT ` + tableOID("table_name") + ` AS attrelid, column_name AS attname, type_oid AS atttypid,
		ordinal_position::SMALLINT AS attnum, bytes AS attlen, -1 AS atttypmod, bytes > 0 AS attnotnull,
		false AS atthasdef, false AS attisdropped, '' AS attidentity, '' AS attgenerated, 0 AS attcollation,
		'p' AS attstorage, '' AS attcompression, -1 AS attstattarget, NULL::TEXT[] AS attacl
		FROM ` + columnsWithTypes,
	"pg_tables": `SELECT 'public' AS schemaname, table_name AS tablename, ` + postgresOwner + ` AS tableowner
		FROM $metrics()`,
	"pg_namespace": `SELECT unnest([11, 2200]) AS oid, unnest(['pg_catalog', 'public']) AS nspname, 10 AS nspowner,
		NULL::TEXT[] AS nspacl`,
	"pg_database": `SELECT 1 AS oid, ` + postgresDatabase + ` AS datname, 10 AS datdba, 6 AS encoding,
		'C' AS datcollate, 'C' AS datctype, NULL::TEXT AS daticulocale, 'c' AS datlocprovider, true AS datallowconn,
		false AS datistemplate, NULL::TEXT[] AS datacl, 1663 AS dattablespace`,
	"pg_tablespace": `SELECT 1663 AS oid, 'pg_default' AS spcname, 10 AS spcowner`,
	"pg_roles": `SELECT 10 AS oid, ` + postgresOwner + ` AS rolname, false AS rolsuper, true AS rolinherit,
		false AS rolcreaterole, false AS rolcreatedb, true AS rolcanlogin, -1 AS rolconnlimit,
		NULL::TIMESTAMPTZ AS rolvaliduntil, false AS rolreplication, false AS rolbypassrls`,
	"pg_get_keywords()": `SELECT keyword_name AS word FROM duckdb_keywords()`,
	"pg_type": `SELECT *, 11 AS typnamespace, 'b' AS typtype, 0 AS typbasetype, -1 AS typtypmod, false AS typnotnull,
		0 AS typcollation, 0 AS typarray, 0 AS typelem, 0 AS typrelid, NULL::TEXT AS typdefault,
		typname || 'in' AS typinput FROM (VALUES (19, 'name', 64), ` +
		joined(pgsql.Types[1:], func(t pgsql.Type) string {
			return fmt.Sprintf("(%d, '%s', %d)", t.OID, t.Name, t.Bytes)
		}) + `) t(oid, typname, typlen)`,
	"pg_settings": `FROM (VALUES ` + joined(pgsql.Settings, func(s pgsql.Setting) string {
		return fmt.Sprintf("('%s', '%s')", s.Name, s.Value)
	}) + `) t(name, setting)`,

	"pg_am":          `SELECT 0 AS oid, '' AS amname WHERE false`,
	"pg_attrdef":     `SELECT 0 AS adrelid, 0 AS adnum, '' AS adbin WHERE false`,
	"pg_description": `SELECT 0 AS objoid, 0 AS classoid, 0 AS objsubid, '' AS description WHERE false`,
	"pg_enum":        `SELECT 0 AS oid, 0 AS enumtypid, 0 AS enumsortorder, '' AS enumlabel WHERE false`,

	"information_schema.schemata": `SELECT ` + postgresDatabase + ` AS catalog_name, 'public' AS schema_name, ` +
		postgresOwner + ` AS schema_owner`,
	"information_schema.tables": `SELECT ` + postgresDatabase + ` AS table_catalog, 'public' AS table_schema,
		table_name, 'BASE TABLE' AS table_type, 'NO' AS is_insertable_into FROM $metrics()`,
	"information_schema.columns": `SELECT ` + postgresDatabase + ` AS table_catalog, 'public' AS table_schema,
		table_name, column_name, ordinal_position::INTEGER AS ordinal_position, NULL::TEXT AS column_default,
		if(bytes > 0, 'NO', 'YES') AS is_nullable, sql_name AS data_type, NULL::INTEGER AS character_maximum_length,
		if(type_oid = 701, 53, NULL) AS numeric_precision, NULL::INTEGER AS numeric_scale, type_name AS udt_name
		FROM ` + columnsWithTypes,
}

// emptyTables describe what metrics do not have. Only those that clients read in outer joins are in postgresTables.
var emptyTables = setOf(`pg_am pg_attrdef pg_collation pg_constraint pg_description pg_enum pg_extension pg_index
	pg_indexes pg_inherits pg_matviews pg_policy pg_proc pg_publication pg_rewrite pg_sequence pg_statistic_ext
	pg_trigger pg_views pg_auth_members`)

// These look up $1 in pgsql.Types and pgsql.Settings.
var (
	postgresTypeName = "(MAP {" + joined(pgsql.Types[1:], func(t pgsql.Type) string {
		return fmt.Sprintf("%d: '%s'", t.OID, t.SQLName)
	}) + "})[$1]"
	postgresSetting = "(MAP {" + joined(pgsql.Settings, func(s pgsql.Setting) string {
		return fmt.Sprintf("'%s': '%s'", strings.ToLower(s.Name), s.Value)
	}) + "})[lower($1)]"
)

// joined returns a comma-separated list.
func joined[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ", ")
}
