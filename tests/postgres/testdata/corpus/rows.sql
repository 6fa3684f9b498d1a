SELECT (1, NULL) = (1, NULL), (1, NULL) <> (1, 2), (1, NULL) = (2, NULL), (1, NULL) < (1, 2), (1, NULL) < (2, 2), (1, 2, 3) <= (1, 2, 3);
SELECT (store, promo) >= ('Lisbon', 'a'), NOT (store, promo) = (store, 'vip'), (store, promo) BETWEEN ('Lisbon', 'a') AND ('Malmö', 'z') FROM sales ORDER BY time;
SELECT (store, promo) IN (('Lisbon', NULL), ('Malmö', 'vip')), (store, promo) NOT IN (('Lisbon', 'vip'), ('a', 'b')) FROM sales ORDER BY time;
SELECT (promo, promo) IS NULL, (store, promo) IS NOT NULL, (store, promo) IS DISTINCT FROM (store, NULL), (1, (2, promo)) = (1, (2, promo)) FROM sales ORDER BY time;
SELECT count(*) FROM sales a JOIN sales b ON (a.product, a.promo) = (b.product, b.promo);
SELECT count(*) FROM sales WHERE (product, promo) NOT IN (SELECT product, promo FROM sales WHERE value > 280);
SELECT (product, promo) IN (SELECT product, promo FROM sales WHERE value > 280) FROM sales ORDER BY time;
SELECT s IS NULL, s IS NOT NULL, count(*) FROM rates r LEFT JOIN sales s ON r.time::date = s.time::date GROUP BY 1, 2 ORDER BY 1, 2;
SELECT count(*) FROM sales promo WHERE promo IS NULL;
SELECT count(*) FROM rates WHERE (time, currency) IN (('2025-10-20T06:00Z', 'CHF'), ('2025-10-20 14:00+02', 'USD'));
SELECT time FROM usage WHERE (time, host) > ($1, $2) ORDER BY time, host LIMIT 5; -- $ 2025-10-26 00:00+02 | api-1
