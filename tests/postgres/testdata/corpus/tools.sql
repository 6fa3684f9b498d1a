-- What tools that the tests do not run need to connect, browse and chart. These are not their own statements: each uses
-- the same tables, columns and functions, and returns only what must be equal on both servers.

-- Grafana; TestGrafanaStatements has its query editor.
SELECT floor(extract(epoch FROM "time") / 10800) * 10800 AS "time", host AS metric, avg(value) FROM usage WHERE "time" BETWEEN '2025-10-25T01:02:03.456Z' AND '2025-10-26T12:00:00Z' GROUP BY 1, 2 ORDER BY 1, 2;
SELECT schema_name FROM information_schema.schemata WHERE schema_name !~ '^(pg_|information)';

-- Metabase
SELECT c.relname, note.description, nullif(s.n_live_tup, 0) < 0 IS TRUE, has_table_privilege(current_user, quote_ident(c.relname), 'SELECT') FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_stat_user_tables s ON (s.schemaname, s.relname) = (n.nspname, c.relname) LEFT JOIN pg_description note ON note.objoid = c.oid AND note.classoid = 'pg_class'::regclass WHERE c.relname IN ($1, $2) ORDER BY 1; -- $ sales | rates
SELECT c.column_name, format('"%s"."%s"', udt_schema, udt_name), is_identity, is_generated, is_nullable, column_default, k.column_name, col_description(CAST(CAST(format('%I.%I', c.table_schema, c.table_name) AS regclass) AS oid), c.ordinal_position) FROM information_schema.columns c LEFT JOIN (SELECT u.table_name, u.column_name FROM information_schema.table_constraints t JOIN information_schema.key_column_usage u USING (constraint_name) WHERE constraint_type = 'PRIMARY KEY') k USING (table_name, column_name) WHERE c.table_name = 'sales' ORDER BY c.ordinal_position;
SELECT typname FROM pg_type WHERE oid IN (SELECT enumtypid FROM pg_enum);
SELECT a.attname FROM pg_constraint k JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = ANY (k.conkey) WHERE k.contype = 'f'::char AND a.attname = $1; -- $ store
SET SESSION TIMEZONE TO 'America/Chicago'; SELECT CAST(date_trunc('week', "public"."sales"."time" + interval '1 day') AS date) + interval '-1 day' AS "time", count(*) FROM "public"."sales" WHERE "public"."sales"."time" >= $1 GROUP BY CAST(date_trunc('week', "public"."sales"."time" + interval '1 day') AS date) + interval '-1 day' ORDER BY 1; -- $ 2025-03-01 00:00:00-06

-- DBeaver
SELECT t.oid, t.typname, t.typlen, t.typcategory, t.typarray, e.typname, format_type(nullif(t.typbasetype, 0), t.typtypmod) FROM pg_type t LEFT JOIN pg_type e ON e.oid = t.typelem WHERE t.oid IN (16, 20, 25, 701, 1009, 1043, 1184, 1185, 1700) ORDER BY 1;
SELECT relkind, relispopulated, pg_get_partkeydef(oid), pg_get_expr(relpartbound, oid), pg_total_relation_size(oid) + pg_relation_size(oid) + pg_indexes_size(oid) < 0 IS TRUE, obj_description(oid) FROM pg_class WHERE relname = 'usage' AND relnamespace = 'public'::regnamespace;
SELECT attname, attndims, attislocal, attinhcount, atttypid::regtype::text, pg_get_expr(adbin, adrelid, true), objid FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) LEFT JOIN pg_depend ON (refobjid, refobjsubid) = (attrelid, attnum) WHERE attrelid = 'usage'::regclass AND attnum > 0 ORDER BY attnum;
SELECT i.*, pg_stat_get_numscans(indexrelid), pg_get_indexdef(indexrelid) FROM pg_index i WHERE indrelid = 'usage'::regclass;
SELECT k.*, "substring"(pg_get_constraintdef(k.oid), 7) FROM pg_constraint k WHERE conrelid = 'usage'::regclass;
SELECT g.*, pronamespace, r.*, pg_get_ruledef(r.oid) FROM pg_trigger g LEFT JOIN pg_proc p ON p.oid = tgfoid, pg_rewrite r WHERE tgrelid = ev_class;
SELECT rolcanlogin, description, pg_tablespace_location(1663), pg_is_in_recovery() FROM pg_roles r LEFT JOIN pg_shdescription ON objoid = r.oid WHERE rolname = session_user;
SELECT to_regclass('public.rates')::text, to_regclass('nothing'), setting FROM pg_settings WHERE name = 'standard_conforming_strings';

-- Npgsql
SELECT t.typname, p.proname = 'array_recv' IS TRUE, t.typelem, t.typnotnull, relkind, rngsubtype, (SELECT rngtypid FROM pg_range WHERE rngmultitypid = t.oid) FROM pg_type t LEFT JOIN pg_proc p ON p.oid = t.typreceive LEFT JOIN pg_class c ON c.oid = t.typrelid LEFT JOIN pg_range ON rngtypid = t.oid WHERE t.oid IN (23, 1007, 1184) ORDER BY t.oid;
SET work_mem = '1GB'; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; CLOSE ALL; UNLISTEN *; DISCARD SEQUENCES; DISCARD TEMP; SELECT pg_advisory_unlock_all(), current_setting('work_mem'), set_config('jit', 'off', false), version() ~ '^PostgreSQL \d';

-- Superset
SELECT pg_backend_pid() >= 0, count(*) FROM pg_class c JOIN pg_foreign_table f ON f.ftrelid = c.oid;
SELECT DATE_TRUNC('hour', time) + INTERVAL '30 minutes' * FLOOR(EXTRACT(MINUTE FROM time) / 30) AS time, SUM(value) FROM usage WHERE time >= TO_TIMESTAMP('2025-10-25 03:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US') AND time < TO_DATE('2025-11-02', 'YYYY-MM-DD') GROUP BY DATE_TRUNC('hour', time) + INTERVAL '30 minutes' * FLOOR(EXTRACT(MINUTE FROM time) / 30) ORDER BY 1 LIMIT 10000;
SELECT nspname, t.typname, pg_proc.proname = 'array_recv' FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace JOIN pg_proc ON pg_proc.oid = t.typreceive WHERE t.typname IN ('text', '_text', 'int4', 'float8', 'timestamptz') ORDER BY t.oid;
