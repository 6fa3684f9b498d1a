-- Numbers. A numeric without a precision is a double, whose first 15 digits are its decimal value: 1.005 is a tie,
-- although the nearest double is slightly less.

CREATE MACRO pg_digits(x) AS list_transform([x], lambda _d: if(abs(_d) < 1e14, printf('%.15g', _d)::DOUBLE, _d))[1];

-- These two correct only doubles. n may be a subquery, which DuckDB rejects inside a lambda.
CREATE MACRO pg_rounded(x, n) AS list_transform([{x: x, scale: 10 ^ n}], lambda _r:
  if(typeof(_r['x']) = 'DOUBLE' AND abs(_r['x']::DOUBLE * _r['scale']) < 1e14,
    cast_to_type(round(pg_digits(_r['x']::DOUBLE * _r['scale'])) / _r['scale'] + 0,
      replace_type(_r['x'], NULL, 0)), _r['x']))[1];
CREATE MACRO pg_truncated(x, n) AS coalesce(list_transform([{x: x, scale: 10 ^ n}], lambda _r:
  if(typeof(_r['x']) = 'DOUBLE' AND abs(_r['x']::DOUBLE * _r['scale']) < 1e14,
    cast_to_type(trunc(pg_digits(_r['x']::DOUBLE * _r['scale'])) / _r['scale'] + 0,
      replace_type(_r['x'], NULL, 0)), NULL))[1],
  trunc(x, n));
CREATE MACRO "round/2"(x, n) AS round(pg_rounded(x, n::INT), n::INT);
CREATE MACRO "trunc/2"(x, n) AS round(pg_truncated(x, n::INT), n::INT);
CREATE MACRO "trunc/2(epoch, int)"(x, n) AS if(abs(x) < 1e9, "trunc/2"(x, n), trunc(x, n::INT));

-- A tie goes to the even number for a float, and away from zero for a numeric.
CREATE MACRO "round(float)"(x) AS if(abs(x - trunc(x)) = 0.5, 2 * round(x / 2), round(x));
CREATE MACRO "round(numeric)"(x) AS round(pg_digits(x)) + 0;
CREATE MACRO "::int(numeric)"(x) AS round(pg_digits(x));
CREATE MACRO "::int(epoch)"(x) AS round(x);
CREATE MACRO "trunc(numeric)"(x) AS trunc(pg_digits(x)) + 0;
CREATE MACRO "floor(numeric)"(x) AS floor(pg_digits(x));
CREATE MACRO "ceil(numeric)"(x) AS ceil(pg_digits(x)) + 0;
CREATE MACRO "ceiling(numeric)"(x) AS ceil(pg_digits(x)) + 0;

-- When leading digits cancel, as in 100.005 - 100, the operands' binary error must not move up into the first 15.
CREATE MACRO pg_add(a, b) AS list_transform([[a::DOUBLE, b::DOUBLE]], lambda _s:
  if(abs(_s[1] + _s[2]) < abs(_s[1]) / 2 AND abs(_s[1]) BETWEEN 1e-7 AND 1e14,
    round(_s[1] + _s[2], 14 - floor(log(abs(_s[1])))::INT), _s[1] + _s[2]))[1];
CREATE MACRO "+(numeric, numeric)"(a, b) AS pg_add(a, b);
CREATE MACRO "+(numeric, decimal)"(a, b) AS pg_add(a, b);
CREATE MACRO "+(decimal, numeric)"(a, b) AS pg_add(a, b);
CREATE MACRO "+(numeric, int)"(a, b) AS pg_add(a, b);
CREATE MACRO "+(int, numeric)"(a, b) AS pg_add(a, b);
CREATE MACRO "-(numeric, numeric)"(a, b) AS pg_add(a, -b);
CREATE MACRO "-(numeric, decimal)"(a, b) AS pg_add(a, -b);
CREATE MACRO "-(decimal, numeric)"(a, b) AS pg_add(a, -b);
CREATE MACRO "-(numeric, int)"(a, b) AS pg_add(a, -b::DOUBLE);
CREATE MACRO "-(int, numeric)"(a, b) AS pg_add(a, -b);

-- DuckDB's setting for integer division would reject that of an interval.
CREATE MACRO "/(int, int)"(a, b) AS a // b;
CREATE MACRO div(a, b) AS trunc(pg_digits(a / b))::HUGEINT;
CREATE MACRO sign(x) AS system.sign(x)::DOUBLE;
CREATE MACRO width_bucket
  (x, low, high, n) AS CASE WHEN (x - low) / (high - low) < 0 THEN 0 WHEN (x - low) / (high - low) >= 1 THEN n + 1
    ELSE floor(n::DOUBLE * (x - low) / (high - low)) + 1 END::INT,
  (x, bounds) AS if(x IS NULL, NULL, len(list_filter(bounds, lambda _b: _b <= x)))::INT;
CREATE MACRO trim_scale(x) AS x * 1e0;
CREATE MACRO pg_variadic_num_nonnulls(items) AS list_count(items)::INT;
CREATE MACRO pg_variadic_num_nulls(items) AS (len(items) - list_count(items))::INT;

-- The input of percentile_cont, which would keep the scale of a DECIMAL.
CREATE MACRO pg_continuous(x) AS cast_to_type(x, list_avg([x]));
-- Gives an offset to an expression, by which it is found in a plan.
CREATE MACRO pg_operand(x) AS coalesce(x, NULL);

-- Without variance these are undefined.
CREATE MACRO pg_result_corr(x) AS nullif(x, 'NaN');
CREATE MACRO pg_result_regr_slope(x) AS nullif(x, 'NaN');
CREATE MACRO pg_result_regr_intercept(x) AS nullif(x, 'NaN');

CREATE MACRO pg_decimal_series(start, stop, step) AS
  list_transform(generate_series(0, floor(pg_digits((stop - start) / step))::INT), lambda _n: start + _n::INT * step);
