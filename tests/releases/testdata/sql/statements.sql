-- One statement on each line. TestStatements sends each over HTTP and to the PostgreSQL port.
-- Patterns
SELECT count(*) AS n FROM cpu WHERE host ~ 'web-1'
SELECT count(*) AS n FROM cpu WHERE host !~ 'web'
SELECT count(*) AS n FROM cpu WHERE host SIMILAR TO 'web-1'
SELECT count(*) AS n FROM cpu WHERE host LIKE 'web\_1' OR host ILIKE 'DB%' OR host GLOB 'w*0'
SELECT regexp_extract('a1', '(\d)', 1) AS a, regexp_replace('aa', 'a', 'b') AS b, regexp_extract('a', 'x') AS c
-- Lambdas
SELECT list_transform([1, 2], x -> x + 1) AS l
SELECT list_filter(list(value ORDER BY value), x -> x > 70) AS l FROM cpu
SELECT list_reduce([1, 2, 3], (a, b) -> a + b) AS l
SELECT COLUMNS(c -> c LIKE 'ho%') FROM cpu ORDER BY 1 LIMIT 1
SELECT '{"a":{"b":1}}'::JSON -> 'a' ->> 'b' AS j
-- Arithmetic
SELECT count(*) // 0 AS a FROM cpu
SELECT count(*) % 0 AS a FROM cpu
SELECT value % 0 AS a, value / 0 AS b, value // 0 AS c FROM cpu ORDER BY time, host LIMIT 1
SELECT INTERVAL 1 HOUR / 0 AS a
SELECT sqrt(-1) AS a
SELECT ln(0) AS a
SELECT pow(0, -1) AS a, 2 ** 3 ** 2 AS b, -2 ** 2 AS c, 2 ^ 3 AS d
SELECT 1.5::DECIMAL(4, 1) / 3 AS a, typeof(1.5 / 3) AS b, typeof(avg(1.5)) AS c, typeof(sum(1)) AS d
SELECT round(2.5) AS a, round(2.5::DOUBLE) AS b, 2.5::DOUBLE::INT AS c, round(1234, -2) AS d, typeof(round(1, 1)) AS e
SELECT 1e3 AS a, 1_000 AS b, 0.1 + 0.2 AS c, typeof(2147483648) AS d, typeof(-2147483648) AS e, 1. AS f
SELECT 0x10
SELECT 1<-1 AS a, 1 != 2 AS b, 1 == 1 AS c, 5!=-1 AS d
SELECT 3 ! AS a
SELECT greatest(1, NULL) AS a, NULL + 1 AS b, typeof(NULL) AS c, [NULL] AS d
SELECT typeof(x) AS t FROM (SELECT NULL AS x)
DESCRIBE SELECT NULL AS x, [] AS y, (1, 2) AS z, {'a': 1} AS s
SELECT (1, 'a') AS r, row(1, 2)::VARCHAR AS s
SELECT 1 IN (1, NULL) AS a, 2 NOT IN (1, NULL) AS b, (1, NULL) = (1, NULL) AS c, [1, NULL] = [1, NULL] AS d, (1, NULL) < (1, 2) AS e
SELECT NOT 1 = 2 IS TRUE AS a, 1 < 2 = true AS b, 'a' || 1 + 2 AS c
-- Times
SELECT count(*) AS n FROM cpu WHERE time >= '2025-10-26T00:00:00+02:00'
SELECT count(*) AS n FROM cpu WHERE time >= '2025-10-26 00:00:00 Europe/Berlin'
SELECT count(*) AS n FROM cpu WHERE time BETWEEN '2025-10-26 00:00:00 Europe/Berlin' AND now()
SELECT count(*) AS n FROM cpu WHERE time >= TIMESTAMPTZ '2025-10-26 00:00:00 Europe/Berlin'
SELECT count(*) AS n FROM cpu WHERE time >= '2025-10-26 00:00:00 UTC' AND time < '2025-10-27'
SELECT '2025-10-26T00:00:00+02:00'::TIMESTAMP_NS AS a
SELECT '2025-10-26 00:00:00 Europe/Berlin'::DATE AS a
SELECT '2025-10-26 10:00'::TIMESTAMP AS a, '2025-10-26T10'::TIMESTAMP AS b
SELECT date_trunc('day', local_time(time, 'Europe/Rome')) AS day, count(*) AS n FROM cpu GROUP BY day ORDER BY day
SELECT time_bucket(INTERVAL 1 DAY, time) AS day, avg(value) AS a FROM cpu GROUP BY ALL ORDER BY ALL
SELECT time_bucket(INTERVAL 1 DAY, time::TIMESTAMPTZ, 'Europe/Rome') AS day, count(*) AS n FROM cpu GROUP BY ALL ORDER BY ALL
SELECT time AT TIME ZONE 'Asia/Tokyo' AS t FROM cpu ORDER BY time LIMIT 1
SELECT (time + INTERVAL 1 HOUR) AT TIME ZONE 'Asia/Tokyo' AS t, time AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo' AS u FROM cpu ORDER BY time LIMIT 1
SELECT max(time) AT TIME ZONE 'Asia/Tokyo' AS t, sum(value) / 3 AS s FROM cpu
SELECT local_time('2025-07-01', 'EST') AS a, local_time('2025-07-01', 'CET') AS b, local_time('2025-07-01', 'IST') AS c, local_time('2025-07-01', 'PST') AS d
SELECT local_time('2025-07-01', 'UTC+2') AS a, local_time('2025-07-01', 'GMT+2') AS b, local_time('2025-07-01', 'europe/rome') AS c
SELECT local_time('2025-07-01', '+02:00') AS a
SELECT local_time('2027-01-01 05:30', 'America/Winnipeg') AS a, local_time('2027-01-01 04:30', 'America/Havana') AS b
SELECT TIMESTAMP '2025-10-26 02:30' AT TIME ZONE 'Europe/Rome' AS a, TIMESTAMP '2025-03-30 02:30' AT TIME ZONE 'Europe/Rome' AS b
SELECT max(time) - min(time) AS a, age(max(time), min(time)) AS b, date_diff('day', min(time), max(time)) AS c, epoch(max(time)) AS d FROM cpu
SELECT typeof(date_trunc('day', DATE '2025-01-01')) AS a, DATE '2025-01-01' + INTERVAL 1 DAY AS b, DATE '2025-01-01' + 1 AS c
SELECT strftime(min(time), '%Y %j %U %a %-d %I%p') AS a, strptime('2025 01', '%Y %m') AS b, min(time)::VARCHAR AS c FROM cpu
SELECT extract(dow FROM min(time)) AS a, extract(second FROM min(time)) AS b, typeof(extract(year FROM min(time))) AS c, yearweek(min(time)) AS d FROM cpu
SELECT INTERVAL '1.5' HOUR AS a, INTERVAL 90 MINUTES AS b, INTERVAL (1 + 1) DAY AS c, '1h'::INTERVAL AS d, INTERVAL '1 month' * 1.5 AS e
SELECT INTERVAL -1 DAY AS a
SELECT INTERVAL '1 day' day
SELECT l FROM range(local_time('2025-01-01', 'Asia/Tokyo'), DATE '2025-01-02', INTERVAL 1 DAY) t(l)
SELECT * FROM generate_series(DATE '2025-01-01', DATE '2025-01-02', INTERVAL 1 DAY)
SELECT {'t': min(time)} AS s, [min(time)] AS l, min(time)::DATE AS d, min(time)::TIME AS t, min(time)::TIMESTAMPTZ AS z FROM cpu
-- Aggregates and joins
SELECT host, median(value) AS a, quantile_cont(value, 0.95) AS b, quantile_disc(value, [0.5, 0.9]) AS c, mode(value) AS d FROM cpu GROUP BY 1 ORDER BY 1
SELECT stddev(value) AS a, var_pop(value) AS b, corr(value, epoch(time)) AS c, regr_slope(value, epoch(time)) AS d FROM cpu
SELECT approx_count_distinct(value) AS a, approx_quantile(value, 0.5) AS b, hash('web-1') AS c, hash(1) AS d, hash(1.5::DOUBLE) AS e FROM cpu
SELECT corr(1, 1) AS a, stddev(1) AS b, count_if(false) AS c, regr_slope(1, 1) AS d, skewness(1) AS e
SELECT count_if(value > 0) AS a, typeof(count_if(true)) AS t, list(value) AS l FROM cpu WHERE host = 'none'
SELECT host, arg_max(value, time) AS a, last(value ORDER BY time) AS b, max(value, 2) AS c FROM cpu GROUP BY 1 ORDER BY 1
SELECT DISTINCT ON (host) host, value FROM cpu ORDER BY host, time DESC
SELECT host, value FROM cpu QUALIFY row_number() OVER (PARTITION BY host ORDER BY time DESC) = 1 ORDER BY 1
SELECT sum(d) AS s FROM (SELECT value - lag(value) OVER (PARTITION BY host ORDER BY time) AS d FROM cpu)
SELECT sum(a) AS s FROM (SELECT avg(value) OVER (PARTITION BY host ORDER BY time RANGE INTERVAL 2 HOUR PRECEDING) AS a FROM cpu)
SELECT count(*) AS n, sum(c.value - m.value) AS s FROM cpu c ASOF JOIN mem m USING (host, time)
SELECT count(*) AS n FROM cpu a WHERE value > (SELECT avg(value) FROM cpu b WHERE b.host = a.host)
SELECT host, count(*) AS n FROM cpu GROUP BY ROLLUP (host) ORDER BY 1
SELECT host, sum(value) AS s, avg(value) AS a FROM cpu GROUP BY CUBE (host, zone) ORDER BY ALL
SELECT sum(DISTINCT value) AS s, count(DISTINCT host) AS h FROM cpu
SELECT histogram(host) AS h, string_agg(DISTINCT host, ',' ORDER BY host) AS s FROM cpu
FROM histogram(cpu, value, bin_count := 3)
SUMMARIZE cpu
PIVOT (SELECT host, value FROM cpu) ON host IN ('web-1', 'db-1') USING max(value)
PIVOT (SELECT host, value FROM cpu) ON host IN ('web-1') USING max(value), sum(value)
UNPIVOT (SELECT min(value) AS a, max(value) AS b FROM cpu) ON a, b
WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 3) FROM r
WITH RECURSIVE r(k, n) USING KEY (k) AS (SELECT 1, 1 UNION SELECT k, n + 1 FROM r WHERE n < 3) FROM r
FROM aggregate('cpu', agg := 'max', every := '1d', timezone := 'Europe/Rome', "from" := '2025-10-25', "to" := '2025-10-27')
FROM aggregate(cpu, agg := max)
SELECT a.max + b.min AS s FROM aggregate('cpu', agg := 'max') a, aggregate('mem', agg := 'min') b
SELECT sum(a.value) + sum(b.value) AS s FROM promql('sum(cpu)', '2025-10-25 01:00') a, promql('sum(mem)', '2025-10-25 01:00') b
-- Text
SELECT substring('hello', 0, 3) AS a, substring('hello', -2) AS b, 'hello'[2:3] AS c, split_part('a-b', '-', 3) AS d, left('abc', -1) AS e
SELECT concat('a', NULL) AS a, 'a' || NULL AS b, [1] || NULL AS c, format('{:.1f}', 1.25) AS d, printf('%5d', 1) AS e, upper('ß') AS f
SELECT 1.0::DOUBLE::VARCHAR AS a, 1e21::VARCHAR AS b, [1.5, NULL]::VARCHAR AS c, ['a b', 'c,d']::VARCHAR AS d, '1.5'::INT AS e, ' 1'::INT AS f
SELECT 'inf'::DOUBLE AS a, 'nan'::DOUBLE AS b, 1e308 * 10 AS c, 'a'::BLOB AS d, MAP {'a': 1} AS e, 170141183460469231731687303715884105727 AS f
SELECT E'a\tb' AS a, $$x$$ AS b, 'it''s' AS c
SELECT U&'\0041' AS a
SELECT 'a' COLLATE NOCASE = 'A' AS a, 'ä' COLLATE de < 'z' AS b
-- Syntax
SELECT 'é;' AS text; -- the end
SELECT host h, count(*) n, FROM cpu GROUP BY ALL ORDER BY h LIMIT 1
SELECT n: count(*) FROM cpu
SELECT max(value) "max", min(time) first FROM cpu
SELECT 1 AS end, 2 AS from, 3 AS lambda
SELECT host FROM cpu ORDER BY host FETCH FIRST 1 ROWS ONLY
SELECT host FROM cpu ORDER BY host LIMIT 1%
SELECT * EXCLUDE (zone) REPLACE (value + 1 AS value) FROM cpu ORDER BY time, host LIMIT 1
SELECT 1 AS a UNION BY NAME SELECT 2 AS b ORDER BY a
SELECT 1 AS a INTERSECT SELECT 1 UNION SELECT 2 EXCEPT SELECT 3 ORDER BY 1
SELECT 1 AS a WHERE 1=1AND true
SELECT /* a /* nested */ comment */ 1 AS a
SHOW TABLES
SHOW ALL TABLES
SHOW cpu
DESCRIBE cpu
DESCRIBE SELECT avg(value) AS a FROM cpu
SELECT table_name, column_name, data_type FROM information_schema.columns ORDER BY ALL
WITH x AS (DELETE FROM cpu RETURNING 1) FROM x
WITH t AS (SELECT 1 AS a), x AS (COPY t TO '/dev/null') FROM x
-- Generated names of columns
SELECT count(*), avg(value), min(time), max(value) FROM cpu
SELECT round(avg(value), 2), sum(value) / 3, count(DISTINCT host), count(*) FILTER (WHERE value > 1) FROM cpu
SELECT date_trunc('hour', time), count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT time_bucket('1h', time), count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT time_bucket(INTERVAL 1 HOUR, time), count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT time_bucket(INTERVAL '1 hour', time), count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT time::DATE, count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT time::DATE FROM cpu ORDER BY 1 LIMIT 1
SELECT extract(hour FROM time), count(*) FROM cpu GROUP BY 1 ORDER BY 1 LIMIT 1
SELECT extract(epoch FROM time) FROM cpu ORDER BY 1 LIMIT 1
SELECT hour(time), year(time) FROM cpu ORDER BY 1 LIMIT 1
SELECT time AT TIME ZONE 'Asia/Tokyo' FROM cpu ORDER BY 1 LIMIT 1
SELECT local_time(time, 'Asia/Tokyo') FROM cpu ORDER BY 1 LIMIT 1
SELECT value::INT, value * 2, -value FROM cpu ORDER BY 1 LIMIT 1
SELECT value::DOUBLE FROM cpu ORDER BY 1 LIMIT 1
SELECT avg(value)::DECIMAL(9, 2) FROM cpu
SELECT quantile_cont(value, 0.95), median(value), arg_max(value, time) FROM cpu WHERE host = 'web-1'
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY value), last(value ORDER BY time) FROM cpu WHERE host = 'web-1'
SELECT quantile_cont(value, [0.5, 0.9]) FROM cpu
SELECT coalesce(zone, 'none'), upper(host), host || '!' FROM cpu ORDER BY ALL LIMIT 1
SELECT trim(host), substring(host FROM 1 FOR 3) FROM cpu ORDER BY ALL LIMIT 1
SELECT CASE WHEN value > 1 THEN 'a' ELSE 'b' END FROM cpu ORDER BY ALL LIMIT 1
SELECT sum(if(value > 1, 1, 0)) FROM cpu
SELECT value > 1, value IS NULL, host IN ('a'), host LIKE 'w%' FROM cpu ORDER BY ALL LIMIT 1
SELECT host NOT IN ('a') FROM cpu LIMIT 1
SELECT lag(value) OVER (PARTITION BY host ORDER BY time), row_number() OVER (ORDER BY time, host) FROM cpu ORDER BY 2 LIMIT 1
SELECT 1, 'a', 1.5, NULL
SELECT true
SELECT 1e3
SELECT (SELECT max(value) FROM cpu)
-- Errors
SELECT hst FROM cpu
SELECT * FROM cpu WHERE time > 5
SELECT count(*) FROM cpu WHERE host = 42
SELECT count(*) FROM cpu WHERE host > 42
SELECT host, value FROM cpu GROUP BY host
SELECT averge(value) FROM cpu
SELECT avg(host) FROM cpu
SELECT FORM x y
SELECT * FROM cpu WHERE
SELECT 'é', * FROM cpu WHERE host = "web-1"
SELECT 'unterminated
SELECT a.value, b.value FROM cpu a, mem b LIMIT 1
SELECT * FROM nope
FROM read_csv('x.csv')
FROM 'x.csv'
-- Local times, and rows that are not found
SELECT list(local_time(time, 'Asia/Tokyo') ORDER BY time)[1:1] AS l, {'t': min(local_time(time, 'Asia/Tokyo'))} AS s FROM cpu
SELECT host, count(*) AS n FROM cpu GROUP BY 1 ORDER BY true, 1
SELECT date_trunc('day', local_time(TIMESTAMP '2025-10-25 20:00:00', 'Asia/Tokyo')) AS day
SELECT date_trunc('year', TIMESTAMPTZ '2025-12-31 20:00:00+00' AT TIME ZONE 'Asia/Tokyo') AS y
SELECT row_number() OVER (ORDER BY random()) > 0 AS r FROM cpu LIMIT 1
SELECT count(m.*) AS n FROM cpu LEFT JOIN (SELECT 'db-1' AS host) m USING (host)
-- Nested values and constant arguments
SELECT list_zip([1], ['a']) AS z, {'r': (1, NULL)} AS s, MAP {'k': (1, 2)} AS m, [(1, (2, 3)), NULL] AS l, typeof((1, 2)) AS t
SELECT min(time)::TIMESTAMP_S AS s, min(time)::TIMESTAMP_MS AS ms, min(time)::TIMESTAMP_NS AS ns, MAP {'k': min(time)} AS m, [min(time)::TIMESTAMPTZ] AS l FROM cpu
SELECT * FROM (SELECT time::DATE, -value FROM cpu ORDER BY time, host LIMIT 1)
SELECT abs((3 + 4) / 2) AS a, abs(round(2.5::FLOAT8 * 1)) AS b, 1 + floor(0.1::NUMERIC * 3 * 10) AS c, 7 * 3 / 2 / 2 AS d
SELECT 7 AS a, abs(a / 2) AS b
SELECT date_trunc('hour', TIMESTAMPTZ '2025-01-01 00:00:00+00'::TIMESTAMP AT TIME ZONE 'Asia/Tokyo') + INTERVAL 1 HOUR AS t
SELECT (time, time + INTERVAL 1 HOUR) OVERLAPS (time, INTERVAL 1 DAY), time::TIMESTAMPTZ(0) FROM cpu ORDER BY time LIMIT 1
SHOW TABLES FROM main
-- Generated names of other expressions
SELECT a+b*c, -a, +a, - (a+1), ~i, a**2, a^2, i//2, i%2, i<<1 FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT @a, i!, s ^@ 'a' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT i&1, s||s, l && l, l @> l, a::int FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a::integer, a::bigint, a::smallint, a::tinyint, a::hugeint, a::ubigint, a::uinteger, a::float FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a::real, a::float8, a::decimal, a::decimal(9), a::numeric(9,2), a::text FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT l <-> l, a::float(30), a::char FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a::varchar, a::varchar(9), a::bool, s::blob FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s::bytea, s::json, s::varint, time::date, time::time, time::timetz FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT time::time with time zone, time::timestamp, time::timestamp(0), time::timestamp(3), time::timestamp(6), time::timestamp(9), time::timestamp_s, time::timestamp_ms, time::timestamp_ns, time::timestamptz FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT time::timestamp with time zone, time::timestamp without time zone, l::int[], l::double[], l::int[1], try_cast(s as double), date(time), DATE '2020-01-01', TIMESTAMP '2020-01-01', TIMESTAMPTZ '2020-01-01' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT INTERVAL 1 HOUR, INTERVAL '1' DAY, INTERVAL '1 day', INTERVAL (i) SECOND, INTERVAL 2 WEEKS, INTERVAL 1 QUARTER, INTERVAL 5 MILLISECONDS, true, false, NULL FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT 1e3, 1.5e-7, 1.50, 1., .5, -1, -1.5 FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT - 1, 1_000, 10000000000, 100000000000000000000, 'it''s', E'a\tb', a IS TRUE, a IS NOT FALSE, a IS NULL FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a ISNULL, a IS NOT NULL, a IS DISTINCT FROM b, a IS NOT DISTINCT FROM b, NOT a = b, NOT a < b, NOT (a>1 AND b>1), NOT NOT a=b, NOT a IS NULL FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT NOT a IS DISTINCT FROM b, a<>b, a==b, a>1 AND b>1 AND c>1 FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a>1 AND (b>1 AND c>1), (a>1 OR b>1) OR c>1, a IN (1,2), a IN (1), a NOT IN (1,2), NOT a IN (1), NOT a NOT IN (1), a IN l, a NOT IN l, a IN [1,2] FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a::char(3), l::int array, a = ANY(l) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a IN (l[1]), a = ANY(SELECT 1), a NOT IN (SELECT 1), EXISTS (SELECT 1), NOT EXISTS (SELECT 1), (WITH x AS (SELECT 1 AS time) FROM x UNION SELECT 1), ARRAY(SELECT 1), a BETWEEN 1 AND 2, a NOT BETWEEN 1 AND 2, s LIKE 'a' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT a > ALL(l), a <> ALL(l), s LIKE 'a' ESCAPE '\' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s NOT LIKE 'a', s ILIKE 'a', s NOT ILIKE 'a', s GLOB 'a', s ~~ 'a' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s NOT LIKE 'a' ESCAPE '\', s ILIKE 'a' ESCAPE '\', s SIMILAR TO 'a' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s !~~ 'a', s ~ 'a', s !~ 'a', s COLLATE nocase, time AT TIME ZONE 'UTC', timezone('UTC', time), extract(HOUR FROM time) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT extract(hours FROM time), extract(EPOCH FROM time), extract(Dow FROM time), extract(milliseconds FROM time), extract(week FROM time), date_part('hour', time), hour(time) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT HOUR(time), Round(a), count(*) OVER (), first(a) OVER (), last(a) OVER (), first_value(a IGNORE NULLS) OVER (ORDER BY b), lag(a) OVER (PARTITION BY s ORDER BY time), lead(a,1,0) OVER (ORDER BY time DESC), nth_value(a,2) OVER (), row_number() OVER () FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT rank() OVER (ORDER BY a), dense_rank() OVER (ORDER BY a), ntile(2) OVER (ORDER BY a), fill(a) OVER (ORDER BY b), sum(a) OVER (ORDER BY b ROWS 1 PRECEDING), sum(a) OVER (ORDER BY b ROWS UNBOUNDED PRECEDING), sum(a) OVER (ORDER BY b ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING), sum(a) OVER (ORDER BY b RANGE BETWEEN CURRENT ROW AND 1 FOLLOWING EXCLUDE TIES), sum(DISTINCT a ORDER BY a) FILTER (a>1) OVER (ORDER BY b GROUPS 1 PRECEDING), if(a>1,1,2) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT ifnull(a,b), nullif(a,b), greatest(a,b), CASE a WHEN 1 THEN 2 END, CASE WHEN a>1 THEN 2 ELSE 3 END, try(a), trim(s), trim(s,'a') FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT trim(BOTH 'a' FROM s), trim(LEADING 'a' FROM s), trim(TRAILING FROM s), ltrim(s), substring(s,1,2), substr(s,1), position('a' IN s), left(s,1), replace(s,'a','b'), s.upper() FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT (s).upper(), s.upper().lower(), t.s.upper(), main.upper(s), (a,b) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT row(a,b), [a,b], [], ARRAY[a], list_value(a), {a:1,'time':2}, struct_pack(x:=a), MAP {'a':1}, l[1], l[1:2] FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s NOT SIMILAR TO 'a', substring(s FROM 1 FOR 2), substring(s FOR 2) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT j->'a', j->>'a', j->'a'->>'b' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT list_transform(l, x->x+1), list_reduce(l, (x,y)->x+y), [x+1 FOR x IN l] FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT l[:2], l[1:], l[1:2:1], st.x+1, (st).x, st['x'], list_transform(l, lambda x: x+1), list_reduce(l, lambda x,y: x+y), t.time::date, "A b"+1 FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT round(a, 2)::text || '%', json_object('a',1), resource + 1, first(a) OVER () FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT [x FOR x IN l IF x>1] FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT count(t.*), count(1), count(DISTINCT a), count(*) FILTER (a > 1), sum(a ORDER BY b DESC NULLS FIRST), string_agg(s, ',' ORDER BY s ASC) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT list(a ORDER BY a), list(a ORDER BY a DESC), array_agg(DISTINCT a ORDER BY a), percentile_disc(0.5) WITHIN GROUP (ORDER BY a DESC), mode() WITHIN GROUP (ORDER BY a) FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT s ~* 'a', s !~* 'a' FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT NULL::STRUCT(a INT, time DOUBLE), NULL::MAP(TEXT, DOUBLE), NULL::JSON[], NULL::UUID, NULL::BIT, NULL::INTERVAL, 'a'::ENUM('a', 'b') FROM (SELECT 1.5::DOUBLE AS a, 2::DOUBLE AS b, 3::DOUBLE AS c, 3 AS i, '1' AS s, [1.0::DOUBLE] AS l, TIMESTAMP '2025-01-01 10:00:00' AS time, {'x': 1} AS st, '{"a":{"b":1}}'::JSON AS j, 1 AS "A b", 1 AS resource) t
SELECT (SELECT max(time)::DATE FROM cpu WHERE true), (SELECT count(*) FROM cpu c JOIN mem m USING (time, host) LEFT JOIN mem n ON n.time = c.time, range(2))
-- The manual
SELECT host, max(value) AS most FROM cpu_usage GROUP BY host ORDER BY host
SELECT host, avg(value) AS mean, quantile_cont(value, 0.95) AS p95 FROM cpu_usage WHERE time >= '2025-11-27' GROUP BY host ORDER BY mean DESC
SELECT time, value, host FROM cpu_usage ORDER BY time LIMIT 1
SELECT host, value FROM cpu_usage WHERE host = ANY(['web-1', 'web-3']) AND value < 50
PIVOT (SELECT host, value FROM cpu_usage) ON host IN ('web-1', 'web-2') USING max(value)
SELECT date_trunc('day', local_time(time, 'Europe/Rome')) AS day, count(*) AS samples FROM cpu_usage GROUP BY day
SELECT TIMESTAMP '2025-11-27 12:00' AT TIME ZONE 'Europe/Rome'
FROM cpu_usage
FROM aggregate('cpu_usage', agg := 'max,count', every := '1h', group_by := 'host', since := '2025-11', until := '2025-11')
SELECT strftime(local_start, '%Y-%m') AS month, time, count FROM aggregate('cpu_usage', every := '1mo', timezone := 'Europe/Rome', since := '2025', until := '2025')
SELECT max(value) AS peak FROM promql('sum by (host) (rate(cpu_usage[1d]))', TIMESTAMP '2025-11-28' - INTERVAL 7 DAY, '2025-11-28', '5m')
SELECT host, avg(value) FROM cpu_usage WHERE time > now() - INTERVAL '1 day' GROUP BY host
SELECT floor(extract(epoch FROM time) / 3600) * 3600 AS "time", host AS metric, avg(value) AS value FROM cpu_usage WHERE time BETWEEN '2025-11-27T00:00:00Z' AND '2025-11-28T00:00:00Z' GROUP BY 1, 2 ORDER BY 1, 2
SELECT time::date AS day, sum(value) FROM order_eur GROUP BY 1
SELECT __id__, count(*) AS events FROM order_eur WHERE __id__ IS NOT NULL GROUP BY 1 HAVING count(*) > 1
SELECT hour(local_start) BETWEEN 8 AND 19 AS peak, sum(integral) / 3600000 AS kwh FROM aggregate('watts', agg := 'integral', hold := '3d', every := '1h', since := '2025-03-02', until := '2025-03-02', timezone := 'Europe/Rome') GROUP BY peak ORDER BY peak
SELECT hour(local_start) BETWEEN 8 AND 19 AS peak, round(sum(rate * epoch(window_end - time)), 6) AS kwh FROM aggregate('house_kwh', agg := 'rate', fill := 'null', every := '1h', since := '2025-03-02', until := '2025-03-03 00:00', timezone := 'Europe/Rome') WHERE NOT partial GROUP BY peak ORDER BY peak
SELECT sum(latest) AS total FROM (SELECT arg_max(value, time) AS latest FROM watts GROUP BY device)
SELECT device, max(value) AS peak, arg_max(time, value) AS reached FROM watts GROUP BY ALL ORDER BY ALL
SELECT customer, greatest(last, max) AS peak FROM aggregate('seats', agg := 'last', group_by := 'customer', until := '2025-03-01 00:00') FULL JOIN aggregate('seats', agg := 'max', group_by := 'customer', since := '2025-03', until := '2025-03') USING (customer) ORDER BY customer
SELECT line, count(*) FILTER (value < previous) AS outages, count(*) FILTER (value > previous) AS starts FROM (SELECT *, lag(value) OVER (PARTITION BY line ORDER BY time) AS previous FROM line_on) WHERE time >= '2025-03-01' AND time < '2025-04-01' GROUP BY line ORDER BY line
SELECT line, time AS began, epoch(lead(time) OVER (PARTITION BY line ORDER BY time) - time) / 60 AS minutes FROM (FROM line_on QUALIFY value IS DISTINCT FROM lag(value) OVER (PARTITION BY line ORDER BY time)) QUALIFY value = 0 ORDER BY began
SELECT day, sum(latest) AS total FROM (SELECT disk, time::DATE AS day, arg_max(value, time) AS latest FROM used_gb GROUP BY ALL) GROUP BY day ORDER BY day
SELECT room, hour(local_start) AS hour, round(fill(avg) OVER (PARTITION BY room ORDER BY time), 1) AS celsius FROM aggregate('celsius', agg := 'avg', every := '1h', fill := 'null', group_by := 'room', since := '2025-03-01 06:00', until := '2025-03-01 09:59:59') ORDER BY room, time
SELECT meter, month, lead(opening) OVER (PARTITION BY meter ORDER BY month) - opening AS kwh FROM (SELECT meter, strftime(time, '%Y-%m') AS month, arg_min(value, time) AS opening FROM meter_kwh GROUP BY ALL) QUALIFY kwh IS NOT NULL ORDER BY ALL
SELECT sum(used * price_cents.value) AS cents FROM (SELECT date_trunc('hour', time) AS hour, sum(value) AS used FROM kwh GROUP BY ALL) ASOF JOIN price_cents ON hour >= price_cents.time
SELECT port, quantile_disc(rate, 0.95) * 8 / 1e6 AS mbits FROM aggregate('bytes_total', agg := 'rate', every := '5m', fill := 'null', group_by := 'port', since := '2025-03', until := '2025-03') GROUP BY port ORDER BY port
SELECT time, count / epoch(window_end - time) AS calls FROM aggregate('call_ms', agg := 'count', every := '1m', fill := 0, since := '2025-03-01 09:00', until := '2025-03-01 09:03') WHERE NOT partial ORDER BY time
SELECT hour(local_start) AS shift, sum(sum) AS total FROM aggregate('tokens', agg := 'sum', every := '8h', window_offset := '6h', since := '2025-02', until := '2025-03', timezone := 'Europe/Rome') GROUP BY shift ORDER BY shift
SELECT symbol, sum(quantity.value) AS shares, sum(price.value * quantity.value) / sum(quantity.value) AS vwap FROM price JOIN quantity USING (time, symbol, __id__) GROUP BY symbol
SELECT day, sum(coalesce(eur, 0)) OVER (ORDER BY day ROWS 2 PRECEDING) / 3 AS average FROM (SELECT range::DATE AS day FROM range(DATE '2025-03-01', DATE '2025-03-05', INTERVAL 1 DAY)) LEFT JOIN (SELECT time::DATE AS day, sum(value) AS eur FROM order_eur GROUP BY ALL) USING (day) QUALIFY day >= '2025-03-03' ORDER BY day
SELECT time::DATE AS day, count(*) FILTER (status = 'failed') / count(*) AS failed FROM order_eur GROUP BY day ORDER BY day
SELECT time, value FROM order_eur, (SELECT avg(value) AS mean, stddev_pop(value) AS deviation FROM order_eur) WHERE abs(value - mean) > 2 * deviation
-- Generated names beside a translation
SELECT generate_series(1, 2)::TEXT, {'a': {'b': 1}}.a.b, '{"a": 1}'::JSON ->> 'a'
SELECT generate_series(DATE '2025-01-01', DATE '2025-01-02', INTERVAL '1 day')::DATE, 'abc'::VARCHAR(2)
SELECT *, r AS whole FROM range(1) r, generate_series(1, 1) s, unnest([1]) u
-- Functions with further overloads
SELECT round_even(45.55::DOUBLE, 1) AS a, roundbankers(45, -1) AS b, round_even(2.5, 0) AS c, fmod(1, 0.1) AS d
SELECT avg(time::DATE) AS a, avg(d) AS b, avg(s) AS c, approx_quantile(s, 0) AS e FROM (SELECT time, time::DATE AS d, time::TIMESTAMP_S AS s FROM cpu)
SELECT time::TIMESTAMP(0) AT TIME ZONE 'Asia/Tokyo' AS a, '2025-01-01'::TIMESTAMP_MS AT TIME ZONE 'Asia/Tokyo' AS b, time::TIMESTAMP_NS AT TIME ZONE 'Asia/Tokyo' AS c FROM cpu ORDER BY time LIMIT 1
-- Rounding and domains
SELECT round(21.15::DOUBLE, 1) AS a, round(2.675::DOUBLE, 2) AS b, round(1e308, 5) AS c, round(1.45::FLOAT, 1) AS d, round(sum(round(range / 100, 1))) AS e FROM range(10000)
SELECT round(7, 1) AS a, round(7, 1) / 2 AS b, round(100, 2) / count(*) AS c FROM cpu
SELECT count(try(ln(value - 10))) AS a, count(try(sqrt(value - 10))) AS b, try(log(1, 5)) AS c, try(asin(2)) AS d, log(2, 8) AS e, ln(2) AS f, cot(1) AS g, gamma(4.5) AS h FROM cpu
SELECT histogram(date_trunc('day', time)) AS h FROM cpu
SELECT epoch_ms(t) AS a, epoch_ms(t::TIMESTAMPTZ) AS b, epoch_ms(t::TIME) AS c, epoch_ms(t::TIMESTAMP_NS) AS d, epoch_ms(t - TIMESTAMP '1970-01-01') AS e, epoch_ms(t::DATE) AS f, epoch_ms(t::TIMESTAMP_S) AS g, t::TIMESTAMP_MS AS h, t::TIMESTAMP_S AS i FROM (VALUES (TIMESTAMP '1970-01-01 23:59:59.9995'), ('1969-12-31 23:59:59.4994'), ('1969-12-31 23:59:59.5'), ('1970-01-01 00:00:00.5005'), (NULL)) v(t) ORDER BY t
SELECT epoch_ms('infinity'::TIMESTAMP) AS a, epoch_ms(1500) AS b, date_part(unit, DATE '2024-02-29'), concat_ws('-', unit, [1, 2], NULL, 1.5) FROM (VALUES ('day'), ('year')) v(unit)
