-- Titles that differ from other names only in case.
SELECT to_char(time, 'DD.MM. HH24:MI') AS "Time", value AS "Value" FROM sales ORDER BY time DESC LIMIT 3;
SELECT to_char(time, 'DD.MM. HH24:MI') AS "Time", -value AS "Value" FROM sales ORDER BY "Time" DESC, Value LIMIT 3;
SELECT DISTINCT ON (host) upper(dc) AS "Host", to_char(time, 'DD Mon') AS "Time", value FROM usage ORDER BY host, time DESC;
SELECT time::date AS "Time", sum(value) AS "Value" FROM usage GROUP BY "Time" HAVING sum(value) > 0 ORDER BY "Time";
SELECT left(host, 2) AS "Host", host, count(*) FROM usage GROUP BY "Host", host ORDER BY host DESC;
SELECT left(host, 2) AS "Host", count(*) FROM usage GROUP BY ROLLUP ("Host") ORDER BY "Host";
SELECT to_char(time::date, 'DD.MM.') AS "Time", count(*) FROM usage GROUP BY time::date HAVING time::date > '2025-04-01' ORDER BY 1;
SELECT sum("Value"), sum(value), max(gross."Value") FROM (SELECT *, value * 2 AS "Value" FROM usage) gross;
SELECT *, -value AS "Value" FROM usage ORDER BY value, time LIMIT 5;
WITH a AS (SELECT -value AS "Value", * FROM usage), b AS (SELECT * FROM a) SELECT "Value", value FROM b WHERE "Value" < -90 ORDER BY value, time;
WITH t("Total", total) AS (SELECT value, -value FROM usage) SELECT total, round("Total"::numeric, 1) FROM t ORDER BY "Total" LIMIT 5;
WITH RECURSIVE r("Value") AS (SELECT 1 UNION ALL SELECT "Value" + 1 FROM r WHERE "Value" < 4) SELECT "Value", count(*) FROM r JOIN usage ON value < "Value" GROUP BY "Value" ORDER BY 1;
SELECT sum(value) AS "Total", -sum(value) AS total FROM usage GROUP BY host ORDER BY "Total";
SELECT value AS "X", -value AS x FROM usage UNION ALL SELECT 0, 0 ORDER BY x LIMIT 3;
SELECT "Value", value FROM usage JOIN (SELECT host, max(value) AS "Value" FROM usage GROUP BY 1) m USING (host) ORDER BY time LIMIT 5;
SELECT upper(dc) AS "Host" FROM usage FULL JOIN (SELECT 'db-1' AS host) m USING (host) ORDER BY host, time;
SELECT (SELECT count(*) FROM usage WHERE value > "Value") FROM (SELECT 90 AS "Value") bound;
SELECT "Time", count(value) FROM generate_series(date '2025-03-08', date '2025-03-11', '1 day') "Time" LEFT JOIN usage ON time::date = "Time" GROUP BY "Time" ORDER BY "Time";
SELECT json_agg(t) FROM (SELECT left(host, 2) AS "Host", count(*) AS "Count" FROM usage GROUP BY "Host" ORDER BY "Host") t;
SELECT to_char(time, 'DD.MM.') AS "Time" FROM usage WHERE host ~ $1 ORDER BY time DESC LIMIT 3; -- $ api
-- Whole rows that an outer join has not found.
SELECT d, count(s.*), count(s), count(*), count(DISTINCT s.*), count(s.*) FILTER (WHERE d > '2025-01-05') FROM generate_series(date '2025-01-01', date '2025-01-20', '1 day') d LEFT JOIN sales s ON s.time::date = d GROUP BY d ORDER BY d;
SELECT count(rates.*), count(usage.*), count(usage) FROM rates FULL JOIN usage USING (time);
SELECT count("S".*) OVER (ORDER BY r.time) FROM sales "S" RIGHT JOIN rates r ON r.time::date = "S".time::date ORDER BY r.time;
SELECT currency FROM rates r LEFT JOIN (SELECT time, promo FROM sales) s ON r.time = s.time GROUP BY 1 HAVING count(s.*) = 0 ORDER BY 1;
SELECT json_agg(s), count(to_json(s)) FROM (SELECT 1 AS n) one LEFT JOIN (SELECT promo FROM sales) s ON false;
SELECT count(s.*), count(s) FROM (SELECT promo FROM sales) s;
-- Rows that were found, and have only NULLs.
SELECT count(o.*), count(o), count(DISTINCT o.*), count(DISTINCT o) FROM sales a LEFT JOIN (SELECT promo FROM sales WHERE promo IS NULL LIMIT 1) o ON true;
SELECT count(o.*), count(o), count(*) FROM generate_series(1, 3) n LEFT JOIN (SELECT promo FROM sales) o ON n = 2;
SELECT count(promo.*), count(promo), count(DISTINCT promo.*) FROM generate_series(1, 3) n LEFT JOIN (SELECT promo, value FROM sales) promo ON n = 2;
SELECT count(promo.*), count(promo), count(DISTINCT promo.*) FROM generate_series(1, 3) n LEFT JOIN sales promo ON n = 2;
SELECT *, o.*, to_json(o), row_to_json(o), o IS NULL, count(o.*) OVER (ORDER BY n) FROM generate_series(1, 3) n LEFT JOIN (SELECT NULL::text AS a, NULL::int AS b) o ON n = 2 ORDER BY n;
SELECT json_agg(t ORDER BY n) FROM (SELECT *, count(o.*) OVER () AS found FROM generate_series(1, 3) n LEFT JOIN (VALUES (NULL::int)) o(a) ON n = 2) t;
WITH o AS (SELECT NULL::int AS a) SELECT *, count(o.*) OVER (), count(p.*) OVER (), count(q.*) OVER () FROM o FULL JOIN o p USING (a) NATURAL FULL JOIN o q;
WITH sales AS (SELECT NULL::int AS a) SELECT n, count(sales.*), json_agg(sales), json_agg(to_json(sales)) FROM sales RIGHT JOIN generate_series(1, 3) n ON n = 2 GROUP BY n ORDER BY count(sales.*), n;
SELECT n, count(o.*) FROM generate_series(1, 3) n LEFT JOIN LATERAL (SELECT promo FROM sales WHERE promo IS NULL AND n > 1 LIMIT 2) o ON true GROUP BY n ORDER BY n;
SELECT count(o.*), count(p.*) FROM generate_series(1, 3) n LEFT JOIN ((SELECT NULL::int AS a) o LEFT JOIN (SELECT 1 AS b) p ON a = b) ON n > 1;
SELECT count(o.*), (SELECT count(o.*) + count(o) FROM (SELECT promo FROM sales) o) FROM rates LEFT JOIN (SELECT 1) o ON false;
SELECT n, (SELECT to_json(o)) FROM generate_series(1, 3) n LEFT JOIN (SELECT NULL::int AS a) o ON n = 2 ORDER BY n;
SELECT to_json(o), count(*) FROM generate_series(1, 3) n LEFT JOIN (SELECT NULL::int AS a) o ON n = 2 GROUP BY o ORDER BY 2;
SELECT to_json(o)::text, count(*) FROM generate_series(1, 3) n LEFT JOIN (SELECT NULL::int AS a) o ON n = 2 GROUP BY 1 ORDER BY 2;
SELECT count(promo.*), max(n) FROM rates LEFT JOIN (SELECT count(promo) AS n FROM sales) promo ON true;
SELECT count(d.*) / 2, count(s.*) FROM generate_series(1, 9) n LEFT JOIN generate_series(2, 6) d ON n = d LEFT JOIN sales s(moment) ON n = 1;
SELECT n, count(c.*) FROM generate_series(1, 2) n LEFT JOIN information_schema.columns c ON n = 1 AND c.table_name = 'sales' AND c.column_name = 'promo' GROUP BY n ORDER BY n;
SELECT count(o.*) FROM generate_series(1, 3) n LEFT JOIN (SELECT NULL::int AS a) o ON n > $1; -- $ 1
SELECT count(o.*) FROM rates CROSS JOIN (SELECT NULL::int AS a) o RIGHT JOIN generate_series(1, 3) n ON n = 2;
SELECT count(DISTINCT o.*), count(DISTINCT o) / 2 FROM (SELECT promo, NULL::int AS a FROM sales) o;
SELECT count(u.*), count(u), count(DISTINCT u.*) / 2 FROM generate_series(1, 3) n LEFT JOIN unnest(ARRAY[1, NULL, 2]) u ON n > 1;
SELECT count(u.*), count(v.*) FROM unnest(ARRAY[1, NULL]) u(a), unnest(ARRAY[1, NULL]) WITH ORDINALITY v(b, i);
SELECT count(o.*) FROM generate_series(1, 2) k, generate_series(1, 3) m CROSS JOIN generate_series(1, 3) n LEFT JOIN (SELECT NULL::int AS a) o ON n = m;
SELECT d, h.host, count(u.*) FROM generate_series(date '2025-03-08', date '2025-03-11', '1 day') d CROSS JOIN (SELECT DISTINCT host FROM usage) h LEFT JOIN usage u ON u.host = h.host AND u.time::date = d GROUP BY 1, 2 ORDER BY 1, 2;
