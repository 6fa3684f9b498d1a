-- Rounding, division and statistics.
SELECT round(value::numeric, 2), trunc(value::numeric * 10, 2), value::numeric(6, 2), ceiling(value::numeric * 1000), (value::numeric * 100)::int, round(value * 100) FROM rates ORDER BY time;
SELECT round(value::numeric - lag(value::numeric) OVER (ORDER BY time), 1), round(100 - value::numeric, 1) FROM sales ORDER BY time;
SELECT product, round(avg(value::numeric(10, 2)), 2), round(sum(value::numeric) / count(*), 2), round(avg(units::int)), avg(units::int)::int FROM sales GROUP BY 1 HAVING round(max(value)::numeric, 1) > 0 ORDER BY 1;
SELECT store, sum(length(product)) / count(*), sum(units::bigint) / count(*), (max(time)::date - min(time)::date) / 7, coalesce(count(promo), 0) / 4, count(*) / nullif(count(promo), 0) FROM sales GROUP BY 1 ORDER BY 1;
SELECT round(100.0 * count(*) / sum(count(*)) OVER (), 2), repeat('#', (count(*) / 10)::int), lpad('', length(store), '*') FROM sales GROUP BY store ORDER BY store;
SELECT round((value / (SELECT max(value) FROM rates))::numeric, 3), round(value::numeric, $1), $2::numeric(4, 2), units::numeric(5, 1) FROM sales ORDER BY time; -- $ 1 | 2.445
SELECT round(NULL::numeric, 2), round(2.345, 2), trunc(-2.349, 2), round(7, 1), round(1e30::numeric, 2), ceil(1e-20::numeric), round(0.49999999999999::numeric);
SELECT width_bucket(value, 0, 250, 5), width_bucket(value::numeric, 200, 0, 8), width_bucket(value, ARRAY[10, 50, 100]::float8[]), div(value::numeric, 0.05), mod(units::int, 5), sign(value) FROM sales ORDER BY time;
SELECT log(2, 8), log10(1000), cbrt(27), 2 ^ 10, @ -5, gcd(12, 18), factorial(5), 5 & 3, 1 << 4, degrees(pi()), trim_scale(1.50), true::int, num_nulls(1, NULL), num_nonnulls('a', NULL, 2);
SELECT host, percentile_cont(0.37) WITHIN GROUP (ORDER BY value::numeric(6, 2) DESC), percentile_disc(ARRAY[0.1, 0.5]) WITHIN GROUP (ORDER BY value), mode() WITHIN GROUP (ORDER BY value), var_samp(value), every(value > 1) FROM usage GROUP BY 1 ORDER BY 1;
SELECT product, units, corr(value, units::int), regr_slope(value, units::int), regr_intercept(value, units::int), regr_r2(value, units::int), covar_samp(value, value), stddev(value) FROM sales GROUP BY 1, 2 ORDER BY 1, 2;
SELECT percent_rank() OVER w, round(cume_dist() OVER w::numeric, 2), nth_value(value, 2) OVER w, lag(value, 2, 0) OVER w, ntile(7) OVER w / 2, sum(value) FILTER (WHERE value > 2) OVER w FROM rates WINDOW w AS (PARTITION BY currency ORDER BY time) ORDER BY time;
SELECT dc, host, grouping(dc, host), round(avg(value)::numeric, 1) FROM usage GROUP BY CUBE (dc, host) ORDER BY 1, 2;
SELECT to_char(time, 'YYYY'), round(value::numeric, -2), grouping(to_char(time, 'YYYY')), count(*) FROM sales GROUP BY ROLLUP (to_char(time, 'YYYY'), round(value::numeric, -2)) ORDER BY 1, 2;
SELECT (SELECT count(*) FROM rates) / 7, (SELECT 7)::int / 2, round((SELECT 2.5::float)::numeric), round((SELECT 2.5::float)), (SELECT n / 2), (SELECT round(v) FROM generate_series(1, n) LIMIT 1), h FROM (SELECT 5 AS n, 0.5::float AS v) s, LATERAL (SELECT n / 3 AS h) l;
SELECT n / 2, greatest(n, 1) / 2, nullif(n, 0) / 2, CASE WHEN n > 0 THEN n END / 2, -n / 2, abs(n) / 2, max(n) OVER () / 2, sum(n) OVER (ORDER BY n / 2) FROM generate_series(1, 5) a (n) FULL JOIN generate_series(3, 7) b (n) USING (n) ORDER BY n;
SELECT count(*) FROM generate_series(1, 9) a (n) LEFT JOIN generate_series(1, 9) b (m) ON n / 2 = m / 3 OR m = n / 4 WHERE n / 2 IN (SELECT i / 3 FROM generate_series(4, 8) i) AND n / 2 BETWEEN 1 AND 2;
SELECT sum(i) / count(*), min(i) start FROM generate_series(1, 4) i;
SELECT sum(coalesce(value::numeric, 0)::int) OVER (PARTITION BY (time AT TIME ZONE 'UTC')::date ORDER BY time), lag(round(value)) OVER (ORDER BY time), round(first_value(value::numeric) OVER (ORDER BY time ROWS 1 PRECEDING)) FROM sales ORDER BY time;
SELECT n, sum(n / 2) OVER (ORDER BY n), lag(n / 2, 1, n / 3) OVER (ORDER BY n), max(round(v)) OVER (ORDER BY n), max(round(v::numeric)) OVER (ORDER BY n) FROM (SELECT n, n + 0.5::float AS v FROM generate_series(1, 7) a (n)) s ORDER BY n;
SELECT n % 4 AS k, lag((n % 4) / 2) OVER (ORDER BY n % 4), sum(count(*) / 2) OVER (ORDER BY n % 4), lag(round(max(n + 0.5::float))) OVER (ORDER BY n % 4), lag(max(n + 0.5::float)::numeric::int) OVER (ORDER BY n % 4) FROM generate_series(1, 13) a (n) GROUP BY 1 ORDER BY 1;
SELECT max(left('abcdef', n / 2)) OVER (ORDER BY n), lag(to_char(t, 'YYYY-MM')) OVER (ORDER BY n), lag(date_trunc('month', t::date)) OVER (ORDER BY n) FROM (SELECT n, timestamp '2025-01-20' + n * interval '9 days' AS t FROM generate_series(1, 5) a (n)) s ORDER BY n;
