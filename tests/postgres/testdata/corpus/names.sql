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
