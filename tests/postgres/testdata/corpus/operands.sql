SELECT count(*) FROM sales WHERE time > '2025-11-01'::timestamp(3) AND time < now()::timestamp(0);
SELECT count(*) FROM sales WHERE time >= $1::timestamp(3); -- $ 2025-11-01
SET TIME ZONE 'Asia/Tokyo'; SELECT time - time::timestamp(0), coalesce(time::timestamp(3), time) FROM sales ORDER BY time LIMIT 9;
SELECT round(value::numeric, (SELECT 2)), trunc(value::numeric, (SELECT 2)), round(NULL, 1) FROM rates ORDER BY time;
SELECT trunc(extract(epoch FROM time + interval '999999 us'), 0) FROM rates ORDER BY time LIMIT 3;
SELECT DISTINCT date_trunc('month', time) + interval '1 month - 1 day', interval '-1 day +2 hours' FROM sales ORDER BY 1;
SELECT product, store, array_to_string(array_agg(promo ORDER BY time), ',') FROM sales GROUP BY 1, 2 ORDER BY 1, 2;
SELECT sum(length(store) + 1), sum(length(store) + 1) / 7, sum(length(store) / 2) / 7, sum(coalesce(length(promo), 1)) / 7, sum(bit_length(store)) / 7 FROM sales;
SELECT sum(CASE WHEN value > 9 THEN length(store) ELSE 0 END) / 7, sum(abs(time::date - date '2025-06-01')) / 7, sum(length(store) + 3000000000) / 7 FROM sales;
SELECT sum(longest) / 7, sum(n) / 7, sum(n + longest) / 7 FROM (SELECT max(length(store)) AS longest, count(*) AS n FROM sales GROUP BY product) s;
SELECT sum(x * 2) / 4, json_array_length('[1, 2, 3]') / 2, percentile_cont(1 / 2) WITHIN GROUP (ORDER BY x) FROM generate_series(1, 5) x;
SELECT time::date, date_trunc('day', time) FROM (SELECT unnest(ARRAY[('inf' || 'inity')::timestamptz, '2025-01-01']) AS time) t;
