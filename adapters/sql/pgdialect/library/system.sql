-- The session, and functions of the catalog. User and database have these names whatever the client has sent.

CREATE MACRO "current_schema"() AS 'public';
CREATE MACRO current_schemas(implicit) AS if(implicit, ['pg_catalog', 'public'], ['public']);
CREATE MACRO "current_user"() AS 'raftmetrics';
CREATE MACRO "current_role"() AS 'raftmetrics';
CREATE MACRO "session_user"() AS 'raftmetrics';
CREATE MACRO "user"() AS 'raftmetrics';
CREATE MACRO pg_get_userbyid(oid) AS 'raftmetrics';
CREATE MACRO pg_backend_pid() AS $session;
CREATE MACRO pg_is_in_recovery() AS false;
CREATE MACRO pg_encoding_to_char(encoding) AS 'UTF8';
CREATE MACRO pg_client_encoding() AS 'UTF8';
-- No session can take a lock.
CREATE MACRO pg_advisory_unlock_all() AS '';

CREATE MACRO pg_setting(name) AS list_filter($settings, lambda _s: lower(_s[1]) = lower(name))[1][2];
CREATE MACRO "current_setting/1"(name) AS
  coalesce(pg_setting(name), error('unrecognized configuration parameter ' || name));
CREATE MACRO "current_setting/2"(name, missing_ok) AS pg_setting(name);
CREATE MACRO set_config(name, setting, is_local) AS
  if(pg_setting(name) = setting::TEXT, setting::TEXT, error('set_config cannot change a setting; use SET'));
CREATE MACRO version() AS 'PostgreSQL ' || pg_setting('server_version') || ' (RaftMetrics)';

-- The OID of a metric is a hash, so all nodes agree on it at all times. With PostgreSQL's 32 bits, two of 5,000 metrics
-- would collide in one of 350 clusters.
CREATE MACRO pg_metric_oid(name) AS (md5_number_lower(name) >> 11)::BIGINT;
CREATE MACRO pg_table_oid(x) AS coalesce(TRY_CAST(x::TEXT AS BIGINT),
  pg_metric_oid(trim(regexp_replace(x::TEXT, '^"?public"?\.', ''), '"')));
CREATE MACRO to_regclass(x) AS (SELECT _name FROM $metrics() _metrics(_name) WHERE pg_metric_oid(_name) = pg_table_oid(x));
CREATE MACRO format_type(oid, modifier) AS list_filter($types, lambda _t: _t[1] = oid)[1][3];

-- A string becomes an OID, to be compared with one, and an OID a name, to be shown.
CREATE MACRO "literal::regclass"(name) AS pg_table_oid(name);
CREATE MACRO "::regclass"(oid) AS to_regclass(oid);
CREATE MACRO "literal::regtype"(name) AS list_filter($types, lambda _t: name IN (_t[2], _t[3]))[1][1];
CREATE MACRO "::regtype"(oid) AS format_type(oid, NULL);
CREATE MACRO "literal::regnamespace"(name) AS MAP {'pg_catalog': 11, 'public': 2200}[name];
CREATE MACRO "::regnamespace"(oid) AS MAP {11: 'pg_catalog', 2200: 'public'}[oid];
CREATE MACRO "literal::regproc"(name) AS replace(name, 'pg_catalog.', '');
CREATE MACRO "::regproc"(name) AS name::TEXT;

-- Metrics share their files, so their sizes are unknown. They have no defaults, partitions, indexes or rules.
CREATE MACRO pg_database_size(oid) AS NULL::BIGINT;
CREATE MACRO pg_indexes_size(oid) AS NULL::BIGINT;
CREATE MACRO pg_relation_size(oid, fork := '') AS NULL::BIGINT;
CREATE MACRO pg_table_size(oid) AS NULL::BIGINT;
CREATE MACRO pg_total_relation_size(oid) AS NULL::BIGINT;
CREATE MACRO pg_stat_get_numscans(oid) AS NULL::BIGINT;
CREATE MACRO pg_get_expr(expression, oid, pretty := false) AS NULL::TEXT;
CREATE MACRO pg_get_partkeydef(oid) AS NULL::TEXT;
CREATE MACRO pg_get_indexdef(oid, number := 0, pretty := false) AS NULL::TEXT;
CREATE MACRO pg_get_ruledef(oid, pretty := false) AS NULL::TEXT;
CREATE MACRO pg_get_serial_sequence(name, attribute) AS NULL::TEXT;
CREATE MACRO obj_description(oid, catalog := '') AS NULL::TEXT;
CREATE MACRO pg_tablespace_location(oid) AS '';
CREATE MACRO pg_size_pretty(bytes) AS format_bytes(bytes::BIGINT);
