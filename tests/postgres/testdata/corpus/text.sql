-- Strings, arrays, JSON and names.
SELECT DISTINCT initcap(store), btrim(store, 'Ls'), lpad(store, 9), rpad(store, 9), overlay(store PLACING '**' FROM 2 FOR 3), octet_length(store), reverse(store), translate(store, 'ao', 'A'), quote_literal(store), quote_ident(store) FROM sales ORDER BY 1;
SELECT product::varchar(3), CAST(store AS character varying(4)), store::char(2), left(product, -2), split_part(product, '-', -1), substr(product, 0, 3), starts_with(product, 'tea'), to_hex(units::int), quote_nullable(promo), encode(product::bytea, 'base64'), chr(64 + length(store)) FROM sales ORDER BY time;
SELECT substring(product FROM '-(\d+)$')::int, substring(store, '^z'), regexp_match(product, '([a-z]+)-(\d)'), regexp_match(product, 'kit', 'i'), regexp_count(store, 's'), regexp_substr(product, '\d+'), regexp_instr(product, '\d\d'), regexp_like(store, '^l', 'i'), regexp_replace(store, '(.)s', '\1_', 'g') FROM sales ORDER BY time;
SELECT product SIMILAR TO '(tea|mug)-_', store NOT SIMILAR TO '%[sö]', store ~* '^L', store !~* 'O', promo LIKE ANY (ARRAY['v%', 'x']), store NOT ILIKE ALL ('{l%,m%}'), product ~ ANY (ARRAY['1$', '^K']) FROM sales ORDER BY time;
SELECT word, count(*) FROM sales, regexp_split_to_table(store, '\s+') AS word GROUP BY 1 ORDER BY 1;
SELECT string_to_table('a,b', ','), unnest(string_to_array('c d', ' ')), generate_subscripts(ARRAY[5, 6], 1) ORDER BY 1;
SELECT count(*) FROM sales WHERE store = ANY ($1) AND units::int <> ALL ($2) AND value > ANY ($3::float8[]) AND product LIKE ANY ($4); -- $ {Lisbon, "king's cross",NULL} | {1,2} | {10.5,99} | {t%,m%}
SELECT count(*), cardinality($2::int[]) FROM usage WHERE time = ANY ($1) OR host = ANY ($3); -- $ {"2025-10-25 02:00:00+02",2025-11-01} | {} | {}
SELECT h, count(u.time) FROM unnest($1::text[]) h LEFT JOIN usage u ON host = h GROUP BY 1 ORDER BY 1; -- $ {db-1,"a\"b"}
SELECT store, array_remove(array_agg(DISTINCT promo ORDER BY promo), NULL), (array_agg(units ORDER BY time))[1:3], array_agg(product) @> '{tea-1}', array_agg(units) && ARRAY['12'], cardinality(array_agg(promo)), 'vip' = ANY (array_agg(promo)) FROM sales GROUP BY 1 ORDER BY 1;
SELECT array_length('{}'::int[], 1), array_position(ARRAY['a', 'b'], 'b'), array_positions(ARRAY[1, 2, 1], 1), array_replace(ARRAY[1, 2], 2, 3), array_to_string(ARRAY['a', NULL], ',', '-'), string_to_array('', ','), ARRAY[1] || ARRAY[2], array_append(ARRAY[1], 2), ARRAY(SELECT DISTINCT dc FROM usage ORDER BY 1);
SELECT array_agg(DISTINCT x), string_agg(DISTINCT x, ',') FROM unnest(ARRAY['c', 'a', NULL, 'd', 'b', 'a']) x;
SELECT store, jsonb_agg(jsonb_build_object('at', time, 'day', time::date, 'price', value, 'promo', promo, 'more', json_build_array(1, units, true)) ORDER BY time) FILTER (WHERE value > 250) FROM sales GROUP BY 1 ORDER BY 1;
SELECT jsonb_object_agg(host, n), json_agg(s ORDER BY host), json_agg(n) FILTER (WHERE false) FROM (SELECT host, count(*) AS n, min(time::timestamp) AS since FROM usage GROUP BY 1) s;
SELECT row_to_json(r), to_jsonb(r) ->> 'currency', to_json(time), json_build_object('n', 2::float) ->> 'n' FROM rates r ORDER BY time LIMIT 3;
SELECT j -> 'a' ->> 1, j #>> '{b,c}', j #> '{a,0}', jsonb_typeof(j -> 'a'), jsonb_array_length(j -> 'a'), j @> '{"a": [2]}', j @> '{"c": "x"}', j || '{"a": null}', j || jsonb_build_object('z', 1), jsonb_extract_path_text(j, 'b', 'c') FROM (SELECT '{"a": [1, 2], "b": {"c": "x"}}'::jsonb AS j) s;
SELECT key, value, e FROM jsonb_each_text('{"a": 1, "b": "x"}') t, jsonb_array_elements_text('["p", "q"]') x (e) ORDER BY 1, 3;
SELECT jsonb_object_keys('{"a": 1, "b": 2}'), jsonb_array_elements('[1, {}]'), jsonb_strip_nulls('{"a": null, "b": 1}') ORDER BY 1;
SELECT key, value FROM jsonb_each('{"a": [1], "b": "x"}') ORDER BY 1;
SELECT store, count(*), round(avg(value)::numeric) FROM Sales GROUP BY 1 ORDER BY count DESC, round;
SELECT units::int, count(*) FROM sales GROUP BY units ORDER BY units;
SELECT DISTINCT units::int FROM sales ORDER BY units DESC;
WITH d AS (SELECT time::date, sum(value), count(*) FROM usage GROUP BY 1) SELECT time, sum / count FROM d WHERE d.count > 1 ORDER BY time;
SELECT max(value) value, min(host) name FROM usage;
SELECT store FROM sales WHERE value > 290 INTERSECT SELECT store FROM sales WHERE value > ALL (SELECT value FROM usage) UNION ALL SELECT NULL ORDER BY 1 DESC;
SELECT DISTINCT ON (store, date_trunc('month', time)) store, to_char(time, 'Mon'), value FROM sales ORDER BY store, date_trunc('month', time), value DESC;
SELECT s.time, round((s.value * r.value)::numeric, 2) FROM sales s CROSS JOIN LATERAL (SELECT value FROM rates WHERE time <= s.time AND time::date > s.time::date - 2 ORDER BY time DESC LIMIT 1) r ORDER BY 1;
SELECT '{"a": null}'::jsonb ? 'a', '["a"]'::jsonb ? 'a', '{"b": "a"}'::jsonb ? 'a';
