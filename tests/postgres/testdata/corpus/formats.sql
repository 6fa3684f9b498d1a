-- Formatting and parsing.
SELECT f, to_char(time, f) FROM sales, unnest(ARRAY['YYYY-MM-DD"T"HH24:MI:SS.USOF', 'Day, FMDDth FMMonth YY', 'DY dy MON mon MONTH month FMDay', 'YYYY-"Q"Q W WW D ID DDD', 'FMHH12:MI PM TZ', 'yyyymmdd hh24:mi:ss', 'FMMM/FMDD FF3 SSSS TZH:TZM', 'IYYY-IW TMMonth']) f ORDER BY time, f;
SELECT to_char(time, 'YYYY-MM') AS month, to_char(sum(value), 'FM$999,990.00'), to_char(count(*), '000'), to_char(max(time), 'Mon DD') FROM sales GROUP BY month ORDER BY month;
SELECT to_char(time::date, 'DD.MM.YYYY'), to_char(time::time, 'HH12:MI AM'), to_char(time - lag(time) OVER (ORDER BY time), 'DD "days" HH24:MI:SS') FROM sales ORDER BY time;
SELECT to_char(time, $1), count(*) FROM sales WHERE to_char(time, 'Dy') IN ('Sat', 'Sun') GROUP BY 1 HAVING to_char(min(time), 'YYYY') = '2025' ORDER BY 1; -- $ Mon
SELECT f, x, to_char(x, f), to_char(x::float, f), to_char(x::int, f) FROM unnest(ARRAY[0, 0.5, -0.001, -12.345, 2.675, 1234.5, 10000000, NULL]) x, unnest(ARRAY['9,999.99', 'FM9G999D99', 'FM990.09', '0000', '9099', 'S999D9', '999S', '999MI', 'MI999', 'FM999MI', '999PR', 'L999', '$9,999', '990.0%', 'fm999', 'SG999', 'FM990.0" kg"', 'FMS990.0']) f ORDER BY 1, 2;
SELECT to_date('31/01/2025', 'DD/MM/YYYY'), to_date('2025-03', 'YYYY-MM'), to_date('5 March 25', 'DD Month YY'), to_date('20251102', 'YYYYMMDD'), to_date('2025-10', 'IYYY-IW'), to_char(to_date('3', 'MM'), 'Mon');
SET TIME ZONE 'Asia/Tokyo'; SELECT to_timestamp('2025-10-26 01:02:03.5', 'YYYY-MM-DD HH24:MI:SS.MS'), to_timestamp('Oct 5 2025 3:04 PM', 'Mon DD YYYY HH12:MI AM'), to_timestamp('2025-10-26T01:02+02:00', 'YYYY-MM-DD"T"HH24:MITZH:TZM');
SELECT to_date(to_char(time, 'YYYY-MM'), 'YYYY-MM'), sum(to_number(units, '99')), to_number('-1,234.50', 'S9,999.99') FROM sales GROUP BY 1 ORDER BY 1;
SELECT format('%s: %-14s|%5s %L %I 100%% %1$s', units, store, promo, promo, store), format('%s %s %s', value, value > 9, time::date) FROM sales ORDER BY time;
