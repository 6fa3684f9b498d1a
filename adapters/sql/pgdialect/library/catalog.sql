-- The catalog, with all columns of PostgreSQL 15. $metrics() and $columns() list what the caller may read.
-- Programs read SELECT * by position, so a new column goes last, whatever its place in PostgreSQL.

CREATE MACRO pg_column_types() AS TABLE FROM (VALUES
  ('TIMESTAMP', 1184, 'timestamptz', 'timestamp with time zone', 8), ('DOUBLE', 701, 'float8', 'double precision', 8),
  ('VARCHAR', 25, 'text', 'text', -1)) t(data_type, type_oid, type_name, sql_name, bytes);
CREATE MACRO pg_types() AS TABLE
  SELECT t[1] AS oid, t[2] AS typname, t[4] AS typlen, t[5] AS typcategory, 0 AS typelem, t[6] AS typarray,
    10000 + t[1] AS typreceive
  FROM unnest($types) u(t) UNION ALL SELECT t[6], '_' || t[2], -1, 'A', t[1], 0, 2400 FROM unnest($types) u(t);

CREATE VIEW pg_class AS SELECT pg_metric_oid(table_name) AS oid, table_name AS relname, 2200 AS relnamespace,
  'r' AS relkind, 10 AS relowner, 0 AS relam, 0 AS reltype, 0 AS reloftype, 0 AS reltablespace, 0 AS relpages,
  -1 AS reltuples, 0 AS reltoastrelid, 0 AS relchecks, 'p' AS relpersistence, 'd' AS relreplident, false AS relhasindex,
  false AS relhasrules, false AS relhastriggers, false AS relhassubclass, false AS relrowsecurity,
  false AS relforcerowsecurity, false AS relispartition, NULL::TEXT AS relpartbound, NULL::TEXT[] AS relacl,
  NULL::TEXT[] AS reloptions, 0 AS relfilenode, 0 AS relallvisible, false AS relisshared, NULL::INT AS relnatts,
  true AS relispopulated, 0 AS relrewrite, 0 AS relfrozenxid, 0 AS relminmxid FROM $metrics();

CREATE VIEW pg_attribute AS SELECT pg_metric_oid(table_name) AS attrelid, column_name AS attname, type_oid AS atttypid,
  ordinal_position::SMALLINT AS attnum, bytes AS attlen, -1 AS atttypmod, bytes > 0 AS attnotnull, false AS atthasdef,
  false AS attisdropped, '' AS attidentity, '' AS attgenerated, 0 AS attcollation, 'p' AS attstorage,
  '' AS attcompression, -1 AS attstattarget, NULL::TEXT[] AS attacl, 0 AS attndims, -1 AS attcacheoff,
  bytes > 0 AS attbyval, if(bytes > 0, 'd', 'i') AS attalign, false AS atthasmissing, true AS attislocal,
  0 AS attinhcount, NULL::TEXT[] AS attoptions, NULL::TEXT[] AS attfdwoptions, NULL::TEXT AS attmissingval
  FROM $columns() JOIN pg_column_types() USING (data_type);

CREATE VIEW pg_tables AS SELECT 'public' AS schemaname, table_name AS tablename, 'raftmetrics' AS tableowner,
  NULL::TEXT AS tablespace, false AS hasindexes, false AS hasrules, false AS hastriggers, false AS rowsecurity
  FROM $metrics();

CREATE VIEW pg_stat_user_tables AS SELECT pg_metric_oid(table_name) AS relid, 'public' AS schemaname,
  table_name AS relname, NULL::INT8 AS seq_scan, NULL::INT8 AS seq_tup_read, NULL::INT8 AS idx_scan,
  NULL::INT8 AS idx_tup_fetch, NULL::INT8 AS n_tup_ins, NULL::INT8 AS n_tup_upd, NULL::INT8 AS n_tup_del,
  NULL::INT8 AS n_tup_hot_upd, NULL::INT8 AS n_live_tup, NULL::INT8 AS n_dead_tup, NULL::INT8 AS n_mod_since_analyze,
  NULL::INT8 AS n_ins_since_vacuum, NULL::TIMESTAMPTZ AS last_vacuum, NULL::TIMESTAMPTZ AS last_autovacuum,
  NULL::TIMESTAMPTZ AS last_analyze, NULL::TIMESTAMPTZ AS last_autoanalyze, NULL::INT8 AS vacuum_count,
  NULL::INT8 AS autovacuum_count, NULL::INT8 AS analyze_count, NULL::INT8 AS autoanalyze_count FROM $metrics();

CREATE VIEW pg_namespace AS SELECT unnest([11, 2200]) AS oid, unnest(['pg_catalog', 'public']) AS nspname,
  10 AS nspowner, NULL::TEXT[] AS nspacl;

CREATE VIEW pg_database AS SELECT 1 AS oid, 'memory' AS datname, 10 AS datdba, 6 AS encoding, 'C' AS datcollate,
  'C' AS datctype, NULL::TEXT AS daticulocale, 'c' AS datlocprovider, true AS datallowconn, false AS datistemplate,
  NULL::TEXT[] AS datacl, 1663 AS dattablespace, -1 AS datconnlimit, 0 AS datfrozenxid, 0 AS datminmxid,
  NULL::TEXT AS datcollversion;

CREATE VIEW pg_tablespace AS SELECT 1663 AS oid, 'pg_default' AS spcname, 10 AS spcowner, NULL::TEXT[] AS spcacl,
  NULL::TEXT[] AS spcoptions;

CREATE VIEW pg_roles AS SELECT 10 AS oid, 'raftmetrics' AS rolname, false AS rolsuper, true AS rolinherit,
  false AS rolcreaterole, false AS rolcreatedb, true AS rolcanlogin, -1 AS rolconnlimit,
  NULL::TIMESTAMPTZ AS rolvaliduntil, false AS rolreplication, false AS rolbypassrls, NULL::TEXT AS rolpassword,
  NULL::TEXT[] AS rolconfig;

CREATE VIEW pg_user AS SELECT 'raftmetrics' AS usename, 10 AS usesysid, false AS usecreatedb, false AS usesuper,
  false AS userepl, false AS usebypassrls, NULL::TEXT AS passwd, NULL::TIMESTAMPTZ AS valuntil,
  NULL::TEXT[] AS useconfig;

CREATE VIEW pg_settings AS SELECT s[1] AS name, s[2] AS setting, NULL::TEXT AS unit, NULL::TEXT AS category,
  NULL::TEXT AS short_desc, NULL::TEXT AS extra_desc, NULL::TEXT AS context, NULL::TEXT AS vartype,
  NULL::TEXT AS source, NULL::TEXT AS min_val, NULL::TEXT AS max_val, NULL::TEXT[] AS enumvals, NULL::TEXT AS boot_val,
  NULL::TEXT AS reset_val, NULL::TEXT AS sourcefile, 0 AS sourceline, false AS pending_restart
  FROM unnest($settings) u(s);

CREATE VIEW pg_type AS SELECT oid, typname, typlen, 11 AS typnamespace, 'b' AS typtype, 0 AS typbasetype,
  -1 AS typtypmod, false AS typnotnull, 0 AS typcollation, typarray, typelem, 0 AS typrelid, NULL::TEXT AS typdefault,
  if(typelem > 0, 'array_in', typname || 'in') AS typinput, 10 AS typowner, typlen BETWEEN 1 AND 8 AS typbyval,
  typcategory, false AS typispreferred, true AS typisdefined, ',' AS typdelim, NULL::TEXT AS typsubscript,
  NULL::TEXT AS typoutput, typreceive, NULL::TEXT AS typsend, NULL::TEXT AS typmodin,
  NULL::TEXT AS typmodout, NULL::TEXT AS typanalyze, NULL::TEXT AS typalign, NULL::TEXT AS typstorage, 0 AS typndims,
  NULL::TEXT AS typdefaultbin, NULL::TEXT[] AS typacl FROM pg_types();

-- Npgsql finds the types by a join with their receive functions. For listings the table counts as empty.
CREATE VIEW pg_proc AS SELECT DISTINCT typreceive AS oid, if(typelem > 0, 'array_recv', typname || 'recv') AS proname,
  11 AS pronamespace, 10 AS proowner, 0 AS prolang,
  0 AS procost, 0 AS prorows, 0 AS provariadic, NULL::TEXT AS prosupport, 'f' AS prokind, false AS prosecdef,
  false AS proleakproof, false AS proisstrict, false AS proretset, NULL::TEXT AS provolatile, NULL::TEXT AS proparallel,
  0 AS pronargs, 0 AS pronargdefaults, 0 AS prorettype, NULL::OID[] AS proargtypes, NULL::OID[] AS proallargtypes,
  NULL::TEXT[] AS proargmodes, NULL::TEXT[] AS proargnames, NULL::TEXT AS proargdefaults, NULL::OID[] AS protrftypes,
  NULL::TEXT AS prosrc, NULL::TEXT AS probin, NULL::TEXT AS prosqlbody, NULL::TEXT[] AS proconfig,
  NULL::TEXT[] AS proacl FROM pg_types();

CREATE VIEW "pg_get_keywords()" AS SELECT keyword_name AS word FROM duckdb_keywords();

CREATE VIEW pg_timezone_names AS FROM pg_timezone_names();

CREATE VIEW information_schema.schemata AS SELECT 'memory' AS catalog_name, 'public' AS schema_name,
  'raftmetrics' AS schema_owner, NULL::TEXT AS default_character_set_catalog,
  NULL::TEXT AS default_character_set_schema, NULL::TEXT AS default_character_set_name, NULL::TEXT AS sql_path;

CREATE VIEW information_schema.tables AS SELECT 'memory' AS table_catalog, 'public' AS table_schema, table_name,
  'BASE TABLE' AS table_type, 'NO' AS is_insertable_into, NULL::TEXT AS self_referencing_column_name,
  NULL::TEXT AS reference_generation, NULL::TEXT AS user_defined_type_catalog, NULL::TEXT AS user_defined_type_schema,
  NULL::TEXT AS user_defined_type_name, 'NO' AS is_typed, NULL::TEXT AS commit_action FROM $metrics();

CREATE VIEW information_schema.columns AS SELECT 'memory' AS table_catalog, 'public' AS table_schema, table_name,
  column_name, ordinal_position::INT AS ordinal_position, NULL::TEXT AS column_default,
  if(bytes > 0, 'NO', 'YES') AS is_nullable, sql_name AS data_type, NULL::INT AS character_maximum_length,
  if(type_oid = 701, 53, NULL) AS numeric_precision, NULL::INT AS numeric_scale, type_name AS udt_name,
  NULL::INT AS character_octet_length, if(type_oid = 701, 2, NULL) AS numeric_precision_radix,
  if(type_oid = 1184, 6, NULL) AS datetime_precision, NULL::TEXT AS interval_type, NULL::INT AS interval_precision,
  NULL::TEXT AS character_set_catalog, NULL::TEXT AS character_set_schema, NULL::TEXT AS character_set_name,
  NULL::TEXT AS collation_catalog, NULL::TEXT AS collation_schema, NULL::TEXT AS collation_name,
  NULL::TEXT AS domain_catalog, NULL::TEXT AS domain_schema, NULL::TEXT AS domain_name, 'memory' AS udt_catalog,
  'pg_catalog' AS udt_schema, NULL::TEXT AS scope_catalog, NULL::TEXT AS scope_schema, NULL::TEXT AS scope_name,
  NULL::INT AS maximum_cardinality, NULL::TEXT AS dtd_identifier, 'NO' AS is_self_referencing, 'NO' AS is_identity,
  NULL::TEXT AS identity_generation, NULL::TEXT AS identity_start, NULL::TEXT AS identity_increment,
  NULL::TEXT AS identity_maximum, NULL::TEXT AS identity_minimum, 'NO' AS identity_cycle, 'NEVER' AS is_generated,
  NULL::TEXT AS generation_expression, 'NO' AS is_updatable FROM $columns() JOIN pg_column_types() USING (data_type);

-- These describe what metrics do not have, and are always empty.

CREATE TABLE pg_am (oid OID, amname TEXT, amhandler TEXT, amtype TEXT);
CREATE TABLE pg_attrdef (oid OID, adrelid OID, adnum INT, adbin TEXT);
CREATE TABLE pg_auth_members (roleid OID, member OID, grantor OID, admin_option BOOL);
CREATE TABLE pg_collation (oid OID, collname TEXT, collnamespace OID, collowner OID, collprovider TEXT,
  collisdeterministic BOOL, collencoding INT, collcollate TEXT, collctype TEXT, colliculocale TEXT, collversion TEXT);
CREATE TABLE pg_constraint (oid OID, conname TEXT, connamespace OID, contype TEXT, condeferrable BOOL, condeferred BOOL,
  convalidated BOOL, conrelid OID, contypid OID, conindid OID, conparentid OID, confrelid OID, confupdtype TEXT,
  confdeltype TEXT, confmatchtype TEXT, conislocal BOOL, coninhcount INT, connoinherit BOOL, conkey INT[],
  confkey INT[], conpfeqop OID[], conppeqop OID[], conffeqop OID[], confdelsetcols INT[], conexclop OID[], conbin TEXT);
CREATE TABLE pg_depend (classid OID, objid OID, objsubid INT, refclassid OID, refobjid OID, refobjsubid INT,
  deptype TEXT);
CREATE TABLE pg_description (objoid OID, classoid OID, objsubid INT, description TEXT);
CREATE TABLE pg_enum (oid OID, enumtypid OID, enumsortorder REAL, enumlabel TEXT);
CREATE TABLE pg_extension (oid OID, extname TEXT, extowner OID, extnamespace OID, extrelocatable BOOL, extversion TEXT,
  extconfig OID[], extcondition TEXT[]);
CREATE TABLE pg_foreign_table (ftrelid OID, ftserver OID, ftoptions TEXT[]);
CREATE TABLE pg_index (indexrelid OID, indrelid OID, indnatts INT, indnkeyatts INT, indisunique BOOL,
  indnullsnotdistinct BOOL, indisprimary BOOL, indisexclusion BOOL, indimmediate BOOL, indisclustered BOOL,
  indisvalid BOOL, indcheckxmin BOOL, indisready BOOL, indislive BOOL, indisreplident BOOL, indkey INT[],
  indcollation OID[], indclass OID[], indoption INT[], indexprs TEXT, indpred TEXT);
CREATE TABLE pg_indexes (schemaname TEXT, tablename TEXT, indexname TEXT, tablespace TEXT, indexdef TEXT);
CREATE TABLE pg_inherits (inhrelid OID, inhparent OID, inhseqno INT, inhdetachpending BOOL);
CREATE TABLE pg_matviews (schemaname TEXT, matviewname TEXT, matviewowner TEXT, tablespace TEXT, hasindexes BOOL,
  ispopulated BOOL, definition TEXT);
CREATE TABLE pg_opclass (oid OID, opcmethod OID, opcname TEXT, opcnamespace OID, opcowner OID, opcfamily OID,
  opcintype OID, opcdefault BOOL, opckeytype OID);
CREATE TABLE pg_policies (schemaname TEXT, tablename TEXT, policyname TEXT, permissive TEXT, roles TEXT[], cmd TEXT,
  qual TEXT, with_check TEXT);
CREATE TABLE pg_policy (oid OID, polname TEXT, polrelid OID, polcmd TEXT, polpermissive BOOL, polroles OID[],
  polqual TEXT, polwithcheck TEXT);
CREATE TABLE pg_publication (oid OID, pubname TEXT, pubowner OID, puballtables BOOL, pubinsert BOOL, pubupdate BOOL,
  pubdelete BOOL, pubtruncate BOOL, pubviaroot BOOL);
CREATE TABLE pg_range (rngtypid OID, rngsubtype OID, rngmultitypid OID, rngcollation OID, rngsubopc OID,
  rngcanonical TEXT, rngsubdiff TEXT);
CREATE TABLE pg_rewrite (oid OID, rulename TEXT, ev_class OID, ev_type TEXT, ev_enabled TEXT, is_instead BOOL,
  ev_qual TEXT, ev_action TEXT);
CREATE TABLE pg_sequence (seqrelid OID, seqtypid OID, seqstart INT8, seqincrement INT8, seqmax INT8, seqmin INT8,
  seqcache INT8, seqcycle BOOL);
CREATE TABLE pg_shdescription (objoid OID, classoid OID, description TEXT);
CREATE TABLE pg_statistic_ext (oid OID, stxrelid OID, stxname TEXT, stxnamespace OID, stxowner OID, stxstattarget INT,
  stxkeys INT[], stxkind TEXT[], stxexprs TEXT);
CREATE TABLE pg_trigger (oid OID, tgrelid OID, tgparentid OID, tgname TEXT, tgfoid OID, tgtype INT, tgenabled TEXT,
  tgisinternal BOOL, tgconstrrelid OID, tgconstrindid OID, tgconstraint OID, tgdeferrable BOOL, tginitdeferred BOOL,
  tgnargs INT, tgattr INT[], tgargs TEXT, tgqual TEXT, tgoldtable TEXT, tgnewtable TEXT);
CREATE TABLE pg_views (schemaname TEXT, viewname TEXT, viewowner TEXT, definition TEXT);
CREATE TABLE information_schema.views (table_catalog TEXT, table_schema TEXT, table_name TEXT, view_definition TEXT,
  check_option TEXT, is_updatable TEXT, is_insertable_into TEXT, is_trigger_updatable TEXT, is_trigger_deletable TEXT,
  is_trigger_insertable_into TEXT);
