SELECT count(*) FROM sales WHERE time > '2025-11-01'::timestamp(3) AND time < now()::timestamp(0);
SELECT count(*) FROM sales WHERE time >= $1::timestamp(3); -- $ 2025-11-01
SET TIME ZONE 'Asia/Tokyo'; SELECT time - time::timestamp(0), coalesce(time::timestamp(3), time) FROM sales ORDER BY time LIMIT 9;
SELECT round(value::numeric, (SELECT 2)), trunc(value::numeric, (SELECT 2)), round(NULL, 1) FROM rates ORDER BY time;
SELECT trunc(extract(epoch FROM time + interval '999999 us'), 0) FROM rates ORDER BY time LIMIT 3;
SELECT DISTINCT date_trunc('month', time) + interval '1 month - 1 day', interval '-1 day +2 hours' FROM sales ORDER BY 1;
SELECT product, store, array_to_string(array_agg(promo ORDER BY time), ',') FROM sales GROUP BY 1, 2 ORDER BY 1, 2;
