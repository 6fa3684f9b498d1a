-- JSON. The type jsonb is json, and its functions are those with json in their names.

-- JSON has times in ISO 8601, and whole numbers without a fraction.
CREATE MACRO pg_iso_instants(j) AS regexp_replace(
  regexp_replace(j, '("\d{4}-\d\d-\d\d) ([\d:.]+[+-][\d:]+")', '\1T\2', 'g'), '(T[\d:.]+[+-]\d\d)"', '\1:00"', 'g');
CREATE MACRO to_json(x) AS list_transform([x], lambda _j:
  if(contains(typeof(_j), 'TIME ZONE'), pg_iso_instants(system.to_json(_j))::JSON, system.to_json(_j)))[1];
CREATE MACRO row_to_json(x) AS to_json(x);
CREATE MACRO pg_json(x) AS regexp_replace(to_json(x),
  CASE WHEN contains(typeof(x), 'TIMESTAMP') THEN '("\d{4}-\d\d-\d\d) ([\d:.]+")' ELSE '^(-?\d+)\.0()$' END,
  CASE WHEN contains(typeof(x), 'TIMESTAMP') THEN '\1T\2' ELSE '\1' END, 'g')::JSON;

CREATE MACRO pg_json_object(members) AS
  ('{' || list_aggr(list_transform(members, lambda _m: json_quote(_m[1]) || ' : ' || coalesce(_m[2], 'null')),
    'string_agg', ', ') || '}')::JSON;
CREATE MACRO pg_variadic_json_build_object(items) AS list_transform([items], lambda _items: pg_json_object(
  list_transform(range(1, len(_items), 2), lambda _i: [_items[_i]['text'], _items[_i + 1]['json']::TEXT])))[1];
CREATE MACRO pg_variadic_json_build_array(items) AS system.to_json(list_transform(items, lambda _e: _e['json']));
CREATE MACRO pg_aggregate_json_agg(items) AS pg_json(items);
CREATE MACRO pg_aggregate_json_object_agg(keys, items) AS
  pg_json_object(list_transform(keys, lambda _key, _i: [_key::TEXT, pg_json(items[_i])::TEXT]));

CREATE MACRO json_typeof(j) AS CASE WHEN json_type(j) = 'VARCHAR' THEN 'string'
  WHEN json_type(j) IN ('BIGINT', 'UBIGINT', 'DOUBLE') THEN 'number' ELSE lower(json_type(j)) END;
CREATE MACRO pg_rows_json_array_elements(j) AS json_extract(j, '$[*]');
CREATE MACRO pg_rows_json_array_elements_text(j) AS json_extract_string(j, '$[*]');
CREATE MACRO pg_rows_json_object_keys(j) AS json_keys(j);
CREATE MACRO json_each_text(j) AS TABLE SELECT unnest(json_keys(j)) AS key, unnest(json_extract_string(j, '$.*')) AS value;
CREATE MACRO jsonb_each(j) AS TABLE SELECT unnest(json_keys(j)) AS key, unnest(json_extract(j, '$.*')) AS value;
CREATE MACRO "json_extract_path/3"(j, a, b) AS json_extract(j, pg_json_pointer([a, b]));
CREATE MACRO "json_extract_path_text/3"(j, a, b) AS json_extract_string(j, pg_json_pointer([a, b]));

-- These are #>, #>> and ?, which DuckDB's parser rejects. syntax.go puts these placeholders in their place.
CREATE MACRO pg_json_pointer(path) AS coalesce(list_aggr(
  list_transform(path, lambda _k: '/' || replace(replace(_k, '~', '~0'), '/', '~1')), 'string_agg', ''), '$');
CREATE MACRO "@@@"(j, key) AS
  if(json_type(j) = 'OBJECT', list_contains(json_keys(j), key), pg_json_contains(j, to_json(key)));
CREATE MACRO "@@>"(j, path) AS json_extract(j, pg_json_pointer(path));
CREATE MACRO "@@>>"(j, path) AS json_extract_string(j, pg_json_pointer(path));

-- json_contains also searches below the top, which a wrapper prevents.
CREATE MACRO pg_json_contains(a, b) AS
  if(a IS NULL OR b IS NULL, NULL, json_contains(json_object(chr(1), a), json_object(chr(1),
    if(json_type(a) = 'ARRAY' AND json_type(b) NOT IN ('ARRAY', 'OBJECT'), json_array(b), b))));
CREATE MACRO pg_json_map(j) AS json_transform(j, '"MAP(TEXT, JSON)"');
CREATE MACRO pg_json_list(j) AS if(json_type(j) = 'ARRAY', json_extract(j, '$[*]'), [j]);
CREATE MACRO "||(json, json)"(a, b) AS CASE WHEN a IS NULL OR b IS NULL THEN NULL
  WHEN json_type(a) = 'OBJECT' AND json_type(b) = 'OBJECT' THEN map_concat(pg_json_map(a), pg_json_map(b))::JSON
  ELSE (pg_json_list(a) || pg_json_list(b))::JSON END;
CREATE MACRO "||(json, text)"(a, b) AS if(json_valid(b), "||(json, json)"(a, b::JSON)::TEXT, a || b);
CREATE MACRO json_strip_nulls(j) AS if(regexp_matches(j, '(?s)\[.*\{'),
  error('json_strip_nulls does not support objects in arrays'), json_merge_patch('{}', j));
