-- Strings, patterns and arrays.

CREATE MACRO btrim(s) AS trim(s), (s, characters) AS trim(s, characters);
CREATE MACRO "lpad/2"(s, n) AS lpad(s, n::INT, ' ');
CREATE MACRO "rpad/2"(s, n) AS rpad(s, n::INT, ' ');
CREATE MACRO "overlay"
  (s, part, start) AS left(s, start - 1) || part || substr(s, start + length(part)),
  (s, part, start, n) AS left(s, start - 1) || part || substr(s, start + n);
CREATE MACRO initcap(s) AS list_aggr(list_transform(regexp_extract_all(s, '(?s)[\pL\pN]+|.|^$'),
  lambda _w: upper(_w[1]) || lower(_w[2:])), 'string_agg', '');
CREATE MACRO octet_length(s) AS if(typeof(s) = 'VARCHAR', strlen(s::TEXT), system.octet_length(s::BLOB));
-- error() is volatile, and DuckDB rejects that in the ORDER BY of a window. errors.go takes the message out of the cast's.
CREATE MACRO pg_error(message) AS (chr(1) || message)::BOOLEAN::TEXT;

CREATE MACRO to_hex(x) AS if(contains(typeof(x), 'INT'), lower(hex(x)), hex(x));
CREATE MACRO "encode/2"(bytes, encoding) AS CASE encoding WHEN 'hex' THEN lower(hex(bytes))
  WHEN 'base64' THEN regexp_replace(base64(bytes), '.{76}', '\0' || chr(10), 'g')
  ELSE pg_error('encode supports hex and base64') END;

CREATE MACRO quote_ident(s) AS if(regexp_full_match(s, '[a-z_][a-z0-9_]*') AND NOT regexp_full_match(s, $keywords),
  s, '"' || replace(s, '"', '""') || '"');
CREATE MACRO quote_literal(x) AS
  if(contains(x::TEXT, '\'), 'E''', '''') || replace(replace(x::TEXT, '''', ''''''), '\', '\\') || '''';
CREATE MACRO quote_nullable(x) AS coalesce(quote_literal(x), 'NULL');
CREATE MACRO parse_ident(s) AS list_transform(regexp_extract_all(s, '"[^"]*"|[^."]+'), lambda _p: trim(_p, '"'));

-- The arguments of a variadic function, as a list of these.
CREATE MACRO pg_argument(x) AS list_transform([x], lambda _a: if(_a IS NULL, NULL, {
  json: pg_json(_a),
  text: CASE typeof(_a) WHEN 'BOOLEAN' THEN (_a::TEXT)[1] WHEN 'DOUBLE' THEN regexp_replace(_a::TEXT, '\.0$', '')
    ELSE _a::TEXT END}))[1];

-- The state of the fold is the result so far, and the number of the last argument that it has.
CREATE MACRO pg_format_position(part, last) AS coalesce(TRY_CAST(regexp_extract(part, '(\d+)\$', 1) AS INT), last::INT + 1);
CREATE MACRO pg_format_value(part, x) AS list_transform([x], lambda _v:
  printf(regexp_replace(part[:-2], '\d+\$', '') || 's', CASE part[-1]
    WHEN 's' THEN coalesce(_v, '') WHEN 'I' THEN quote_ident(_v) WHEN 'L' THEN quote_nullable(_v)
    ELSE pg_error('format supports %s, %I and %L') END))[1];
CREATE MACRO pg_variadic_format(items) AS list_transform([items], lambda _items: list_reduce(
  list_transform(regexp_extract_all(_items[1]['text'], '%[\d$-]*.?|[^%]+'), lambda _part: [_part]),
  lambda _done, _next: if(_next[1] = '%%' OR _next[1][1] <> '%', [_done[1] || replace(_next[1], '%%', '%'), _done[2]],
    [_done[1] || pg_format_value(_next[1], _items[1 + pg_format_position(_next[1], _done[2])]['text']),
      pg_format_position(_next[1], _done[2])::TEXT]), ['', '0'])[1])[1];

CREATE MACRO pg_similar(pattern) AS '(?s)^(?:' || list_aggr(list_transform(
  regexp_extract_all(pattern, '(?s)\\.|\[(\[:\w+:\]|[^\]])*\]|.|^$'),
  lambda _c: coalesce(MAP {'%': '.*', '_': '.', '.': '\.', '^': '\^', '$': '\$'}[_c], _c)), 'string_agg', '') || ')$';
CREATE MACRO pg_groups(pattern) AS
  len(list_filter(regexp_extract_all(pattern, '\\.|\[[^\]]*\]|\(\??'), lambda _c: _c = '('));
CREATE MACRO pg_match(s, pattern) AS list_transform([s], lambda _s: if(regexp_matches(_s, pattern),
  list_transform(generate_series(least(1, pg_groups(pattern)), pg_groups(pattern)),
    lambda _group: regexp_extract_all(_s, pattern, _group::INT)[1]), NULL))[1];
CREATE MACRO regexp_match
  (s, pattern) AS pg_match(s, '(?s)' || pattern), (s, pattern, flags) AS pg_match(s, '(?s' || flags || ')' || pattern);
CREATE MACRO "substring(text, text)"(s, pattern) AS regexp_match(s, pattern)[1]::TEXT;
CREATE MACRO regexp_like
  (s, pattern) AS regexp_matches(s, pattern, 's'), (s, pattern, flags) AS regexp_matches(s, pattern, 's' || flags);
CREATE MACRO regexp_count(s, pattern, start := 1, flags := '') AS
  len(regexp_extract_all(s[start:], pattern, 0, 's' || flags))::INT;
CREATE MACRO regexp_substr(s, pattern, start := 1, n := 1, flags := '', part := 0) AS
  regexp_extract_all(s[start:], pattern, part, 's' || flags)[n];
CREATE MACRO regexp_instr(s, pattern) AS
  (regexp_like(s, pattern)::INT + length(regexp_extract(s, '(?s)^(.*?)(?:' || pattern || ')', 1)))::INT;
CREATE MACRO pg_rows_regexp_split_to_table(s, pattern) AS regexp_split_to_array(s, pattern);
CREATE MACRO pg_rows_string_to_table(s, separator) AS string_to_array(s, separator);

CREATE MACRO string_to_array(s, separator) AS if(s::TEXT = '', [], string_split(s, coalesce(separator, '')));
CREATE MACRO "array_length/2"(items, dimension) AS nullif(array_length(items, dimension), 0);
CREATE MACRO "array_to_string/2"(items, separator) AS array_to_string(array_remove(items::TEXT[], NULL), separator);
CREATE MACRO "array_to_string/3"(items, separator, missing) AS
  array_to_string(list_transform(items, lambda _e: coalesce(_e::TEXT, missing)), separator);
CREATE MACRO array_lower(items, dimension) AS if(len(items) > 0, 1, NULL);
CREATE MACRO array_upper(items, dimension) AS nullif(len(items), 0);
-- DuckDB's takes only maps.
CREATE MACRO cardinality(items) AS len(json_extract(items::JSON, if(typeof(items) LIKE 'MAP%', '$.*', '$[*]')))::INT;
CREATE MACRO "cardinality(map)"(items) AS len(map_keys(items))::UBIGINT;
CREATE MACRO array_remove(items, x) AS list_filter(items, lambda _e: _e IS DISTINCT FROM x);
CREATE MACRO array_replace(items, old, new) AS list_transform(items, lambda _e: if(_e IS DISTINCT FROM old, _e, new));
CREATE MACRO array_positions(items, x) AS
  array_remove(list_transform(items, lambda _o, _i: if(_o IS DISTINCT FROM x, 0, _i)), 0);
CREATE MACRO pg_rows_generate_subscripts(items, dimension) AS generate_series(1, array_length(items, dimension));
CREATE MACRO pg_any(results) AS list_reduce(results, lambda _a, _b: _a OR _b, false);
CREATE MACRO pg_all(results) AS list_reduce(results, lambda _a, _b: _a AND _b, true);
CREATE MACRO pg_aggregate_every(items) AS list_bool_and(items);

-- Whether each field of a row is NULL. A column may have the name of its table, and is then the only field.
CREATE MACRO pg_null_fields(x) AS if(typeof(x) LIKE 'STRUCT%' AND x IS NOT NULL,
  list_transform(json_type(system.to_json(x), '$.*'), lambda _t: _t = 'NULL'), [x IS NULL]);
CREATE MACRO pg_found(x, witness) AS if(witness IS NULL AND pg_all(pg_null_fields(x)), NULL, x);
