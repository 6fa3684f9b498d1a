-- Dates, times, intervals and zones. samples_test.go has the rows.
SELECT date_trunc('month', time), date_trunc('year', time::date), count(*) FROM sales GROUP BY 1, 2 ORDER BY 1;
SELECT date(time), sum(value) FROM usage GROUP BY date(time) ORDER BY date;
SELECT time::time, time::timestamp(0), time::text, 'at ' || time, time::date + time '08:00' AS t FROM sales ORDER BY sales.time;
SELECT extract(quarter FROM time), extract(isoyear FROM time), extract(milliseconds FROM time), date_part('doy', time), extract(century FROM time), extract(decade FROM time) FROM sales ORDER BY time;
SELECT date_bin('7 days', time, timestamptz '2025-01-06 03:00'), date_bin(interval '15 min', time::timestamp, timestamp '2001-01-01'), date_bin('1 day', time, date '2026-01-01') FROM sales ORDER BY time;
SELECT date_bin($1, time, $2), max(value) FROM usage GROUP BY 1 ORDER BY 1; -- $ 5 hours | 2025-01-01 00:10:00+01
SELECT store, sum(gap), avg(gap), justify_hours(sum(gap)), extract(epoch FROM sum(gap)) / 60 FROM (SELECT store, time - lag(time) OVER (ORDER BY time) AS gap FROM sales) s GROUP BY 1 ORDER BY sum(gap);
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY gap), percentile_disc(0.9) WITHIN GROUP (ORDER BY gap), extract(hour FROM avg(gap)), extract(day FROM avg(gap)), max(gap) / 2 FROM (SELECT time - lag(time) OVER (ORDER BY time) AS gap FROM sales) s;
SELECT age(time, '2024-01-31'), age(date '2026-03-01', time::date), extract(month FROM age(time, timestamp '2024-06-15')) FROM sales ORDER BY time;
SELECT justify_days(interval '65 days')::text LIKE '2 mon% 5 days', justify_interval(interval '1 month -1 hour'), make_interval(0, 1, 2, 3), make_interval(hours => 2, secs => 1.5);
SELECT interval '1.5 months', interval '2 weeks ago', interval '1 day 02:03:04', '3 hrs'::interval, interval '1' hour, extract(epoch FROM interval '1 year'), date_trunc('hour', interval '1 day 02:03');
SELECT time + (units || ' days')::interval, time + units::int * interval '1 hour', time::date - units::int, time::time - time '06:00', time - '2025-01-01', time::date - '2025-01-01' FROM sales ORDER BY time;
SELECT date '2025-10-24' + i, count(u.time) FROM generate_series(0, 3) i LEFT JOIN usage u ON u.time::date = date '2025-10-24' + i GROUP BY 1 ORDER BY 1;
SELECT min(d), count(*) FROM (SELECT d, d - (row_number() OVER (ORDER BY d))::int AS island FROM (SELECT DISTINCT time::date AS d FROM sales) a) b GROUP BY island ORDER BY 1;
SELECT m, count(s.value) FROM generate_series((SELECT date_trunc('month', min(time)) FROM rates), (SELECT max(time) FROM rates), '1 month') m LEFT JOIN sales s ON date_trunc('month', s.time) = m GROUP BY m ORDER BY m;
SELECT count(*) FROM usage WHERE (time, interval '1 hour') OVERLAPS (timestamptz '2025-10-25 03:00Z', timestamptz '2025-10-25 09:00Z');
SELECT count(*) FROM usage WHERE (time, time + interval '1 hour') OVERLAPS ('2025-10-25', '2025-10-26');
SELECT count(*) FROM sales WHERE time < 'today' AND time::date < 'yesterday' AND time < localtimestamp AND time < clock_timestamp() AND time < statement_timestamp() AND age(time) > interval '1 day' AND time < 'infinity';
SELECT count(*) FROM usage WHERE time BETWEEN '2025-03-30 02:00 America/New_York' AND '2025-10-26T03:00+02' OR time IN ('2025-11-01 10:00:00 +01:00', '2025-11-01 10:00:00 EST');
SELECT make_timestamp(2025, 3, 30, 2, 30, 1.5), make_timestamptz(2025, 7, 1, 12, 0, 0, 'Asia/Tokyo'), make_time(1, 2, 3), to_timestamp(1761400000.5), timestamp 'epoch' + 5 * interval '1 second', isfinite(date 'infinity');
SELECT time AT TIME ZONE 'PST', time AT TIME ZONE 'CET', time AT TIME ZONE 'UTC+2', time AT TIME ZONE '-03:00', time AT TIME ZONE 'US/Eastern', '2025-07-01' AT TIME ZONE 'Asia/Tokyo' FROM sales ORDER BY time;
WITH d AS (SELECT date_trunc('day', time AT TIME ZONE 'America/Denver') AS time, value FROM usage) SELECT time AT TIME ZONE 'America/Denver', sum(value) FROM d GROUP BY time AT TIME ZONE 'America/Denver' ORDER BY 1;
SELECT («time AT TIME ZONE 'America/Denver'»)::date, sum(value * $3) FROM usage WHERE «time AT TIME ZONE 'America/Denver'» BETWEEN $1 AND $2 GROUP BY 1 ORDER BY 1; -- $ 2025-10-25 00:00:00-06 | 2025-10-26 -06 | 2
SELECT (time AT TIME ZONE $1)::date, date_trunc($2, time), count(*) FROM usage WHERE time > $3::timestamptz - $4::interval GROUP BY 1, 2 ORDER BY 1, 2; -- $ Asia/Tokyo | day | 2025-11-01 | 7 days
SET TIME ZONE 'Europe/Berlin'; SELECT date_trunc('hour', time), count(*) FROM usage GROUP BY 1 ORDER BY 1;
SET TIME ZONE 'Europe/Berlin'; SELECT time, time::text, time::timestamp(0), extract(timezone_hour FROM time), age(time, '2025-01-01'), date_trunc('month', time::date) - time FROM usage ORDER BY 1;
SET TIME ZONE 'america/new_york'; SELECT d, count(u.time) FROM generate_series(date '2025-11-01', date '2025-11-04', interval '12 hours') d LEFT JOIN usage u ON u.time >= d AND u.time < d + '1 day' GROUP BY 1 ORDER BY 1;
SET TIME ZONE 'Europe/Berlin'; SELECT generate_series('2025-10-25'::timestamptz, '2025-10-28 00:00:00+01', '1 day') ORDER BY 1;
SET TIME ZONE 'Asia/Kathmandu'; SELECT time::date, min(time), avg(value) FROM usage WHERE time >= '2025-10-26' AND time < date '2025-11-02' GROUP BY 1 ORDER BY 1;
SET TIME ZONE -7; SELECT min(time) FROM rates;
SET timezone = 'GMT-03:00'; SELECT min(time) FROM rates;
BEGIN; SET LOCAL TIME ZONE 'Asia/Tokyo'; SELECT min(time), current_setting('TimeZone') FROM rates;
BEGIN; SET TIME ZONE 'Europe/Rome'; SET LOCAL TIME ZONE 'Asia/Tokyo'; COMMIT; SHOW TIME ZONE;
BEGIN; SET TIME ZONE 'Asia/Tokyo'; ROLLBACK; SHOW timezone;
SET TIME ZONE 'Asia/Tokyo'; SET TIME ZONE DEFAULT; SHOW timezone;
SELECT count(*) FROM usage WHERE time >= $1::date AND time < $2::timestamp; -- $ 2025-10-26 +09 | 2025-11-01 10:00:00+09
SELECT time::timestamptz(0) AS t FROM sales ORDER BY 1;
SET TIME ZONE 'Europe/Berlin'; SELECT time - interval '1 day 3 hours' AS t FROM usage ORDER BY time;
SELECT date_trunc($1, time AT TIME ZONE 'Europe/Rome'), sum(value) FROM usage GROUP BY 1 ORDER BY 1; -- $ day
SELECT date_trunc($1::text, time AT TIME ZONE $2), sum(value) FROM usage GROUP BY 1 ORDER BY 1; -- $ hour | Asia/Kolkata
SET TIME ZONE 'Europe/Rome'; SELECT date_trunc($1, time), date_part($2, time), sum(value) FROM usage GROUP BY 1, 2 ORDER BY 1, 2; -- $ week | dow
SELECT date_trunc($1, time, $2), sum(value) FROM usage GROUP BY 1 ORDER BY 1; -- $ month | America/New_York
SET TIME ZONE 'Europe/Rome'; SELECT date_trunc('day', time), sum(value) FROM usage GROUP BY date_trunc('day', time) ORDER BY date_trunc('day', time);
SELECT count(*) FROM rates WHERE (date_trunc('hour', time::timestamp) AT TIME ZONE 'Asia/Kolkata') <= '2025-03-09 00:00:00-04';
SELECT count(*) FROM usage WHERE time::timestamp AT TIME ZONE 'America/New_York' > '2025-03-09 00:00:00-04';
SELECT time::date + (time::date - date '2025-10-26'), lpad(store, length(product), '.') FROM sales WHERE value * $1 > 3 ORDER BY time, 2; -- $ 2
