-- Dates, times and intervals.

-- An abbreviation is a fixed offset in PostgreSQL, and UTC+2 is west of Greenwich. For DuckDB, BST is in Bangladesh and
-- CET has summer time. The hint takes the place of the name in DuckDB's error, because error() is volatile.
CREATE MACRO pg_zone(z) AS CASE
  WHEN NOT regexp_full_match(z, '(?i)[a-z]{3}|[a-z]{2}[sd]t|([a-z]{3})?[+-][\d:]+') OR upper(z) IN ('UTC', 'UCT', 'GMT')
    THEN z
  WHEN regexp_full_match(z, '(?i)(utc|gmt)?[+-]\d\d?(:00)?') THEN printf('Etc/GMT%+d', regexp_extract(z, '[+-]\d+')::INT)
  ELSE coalesce(printf('Etc/GMT%+d', MAP {'PST': 8, 'PDT': 7, 'MST': 7, 'MDT': 6, 'CST': 6, 'CDT': 5, 'EST': 5, 'EDT': 4,
    'CET': -1, 'CEST': -2, 'EET': -2, 'EEST': -3, 'JST': -9}[upper(z)]),
    z || ', which is ambiguous; write a name such as Europe/Rome') END;
CREATE MACRO pg_typed(t) AS replace_type(t, NULL::TEXT, NULL::TIMESTAMPTZ);
CREATE MACRO local_time(t, z) AS timezone(z, t::TIMESTAMPTZ);
CREATE MACRO pg_local(t) AS replace_type(t, NULL::TIMESTAMPTZ, NULL::TIMESTAMP);
CREATE MACRO "equi_width_bins/4"(low, high, n, nice) AS equi_width_bins(pg_local(low), pg_local(high), n, nice);

-- Strings that DuckDB does not read as times: words, a zone after the minutes, an offset after a space.
CREATE MACRO pg_named_time(s) AS CASE s WHEN 'now' THEN now() WHEN 'today' THEN today()
  WHEN 'tomorrow' THEN today() + 1 WHEN 'yesterday' THEN today() - 1 END;
CREATE MACRO pg_clock_of(s) AS trim(regexp_extract(upper(s), '^.{11}[\d:.]*'))::TIMESTAMP;
CREATE MACRO pg_zone_of(s) AS regexp_replace(s, '^.{11}[\d:.]* ?', '');
CREATE MACRO "literal(timestamptz)"(s) AS coalesce(pg_named_time(s), if(regexp_matches(pg_zone_of(s), '^([+-]|Z?$)'),
  (pg_clock_of(s) || pg_zone_of(s))::TIMESTAMPTZ, timezone(pg_zone(pg_zone_of(s)), pg_clock_of(s))));
CREATE MACRO "literal(date)"(s) AS coalesce(pg_named_time(s)::DATE, s::DATE);

CREATE MACRO clock_timestamp() AS now();
CREATE MACRO statement_timestamp() AS now();
CREATE MACRO localtimestamp() AS now()::TIMESTAMP;

-- A unit below a day keeps the offset, also in the hour that is repeated when summer time ends.
CREATE MACRO pg_is_clock_unit(unit) AS regexp_matches(unit, '(?i)^(h|min|s|millis|micro|m$|ms|us)');
CREATE MACRO "date_trunc/3"(unit, t, z) AS if(pg_is_clock_unit(unit),
  t::TIMESTAMPTZ - (timezone(z, t::TIMESTAMPTZ) - date_trunc(unit, timezone(z, t::TIMESTAMPTZ))),
  timezone(z, date_trunc(unit, timezone(z, t::TIMESTAMPTZ))));
CREATE MACRO date_bin(stride, t, origin) AS time_bucket(
  to_microseconds(if(datepart('month', stride::INTERVAL) = 0 AND datepart('year', stride::INTERVAL) = 0,
    epoch_us(stride::INTERVAL), pg_error('date_bin takes no months or years; use date_trunc')::BIGINT)),
  t, cast_to_type(origin, coalesce(t, origin)));

CREATE MACRO make_interval(years := 0, months := 0, weeks := 0, days := 0, hours := 0, mins := 0, secs := 0) AS
  to_months(12 * years::INT + months::INT) + to_days(7 * weeks::INT + days::INT) + to_hours(hours::INT)
  + to_minutes(mins::INT) + to_microseconds((secs::DOUBLE * 1e6)::BIGINT);
CREATE MACRO pg_days(micros) AS to_days((micros // 86400000000)::INT) + to_microseconds((micros % 86400000000)::BIGINT);
CREATE MACRO pg_months(i) AS date_trunc('month', i::INTERVAL);
CREATE MACRO pg_hours(i) AS i::INTERVAL - date_trunc('day', i::INTERVAL);
CREATE MACRO justify_hours(i) AS pg_months(i) + pg_days(epoch_us(i::INTERVAL - pg_months(i)));
CREATE MACRO justify_days(i) AS i::INTERVAL + day(i::INTERVAL) // 30 * INTERVAL '1 month -30 days';
CREATE MACRO justify_interval(i) AS justify_days(pg_days(epoch_us(i::INTERVAL)));
-- DuckDB's average is off by some microseconds.
CREATE MACRO "avg(interval)"(items) AS "sum(interval)"(items) / list_count(items);
CREATE MACRO "age/1"(t) AS age(today()::TIMESTAMP, t::TIMESTAMP);
CREATE MACRO "age/2"(a, b) AS age(a::TIMESTAMPTZ::TIMESTAMP, b::TIMESTAMPTZ::TIMESTAMP);
CREATE MACRO pg_end(start, finish) AS
  if(typeof(finish) = 'INTERVAL', start + finish::INTERVAL, cast_to_type(finish, start + INTERVAL 0 DAY));
CREATE MACRO pg_overlaps(a, b, c, d) AS if(a IS NULL OR b IS NULL OR c IS NULL OR d IS NULL, NULL,
  least(a, b) = least(c, d) OR (least(a, b) < greatest(c, d) AND least(c, d) < greatest(a, b)));
CREATE MACRO "overlaps"(a, b, c, d) AS
  pg_overlaps(pg_typed(a), pg_end(pg_typed(a), b), pg_typed(c), pg_end(pg_typed(c), d));

CREATE MACRO pg_in_utc(t) AS make_timestamp(epoch_us(t::TIMESTAMPTZ));
CREATE MACRO promql
  (query) AS TABLE (FROM promql_instant(query::TEXT, pg_in_utc(now()))),
  (query, "time") AS TABLE (FROM promql_instant(query::TEXT, pg_in_utc("time"))),
  (query, "from", "to", step) AS TABLE
    (FROM promql_range(query::TEXT, pg_in_utc("from"), pg_in_utc("to"), step::TEXT::INTERVAL));

-- In a UTC session pg_utc_local and pg_utc_trunc equal pg_local and date_trunc, and need no calendar.
CREATE MACRO pg_is_finite_instant(t) AS if(typeof(t) = 'TIMESTAMP WITH TIME ZONE', isfinite(t::TIMESTAMPTZ), false);
CREATE MACRO pg_utc_local(t) AS if(pg_is_finite_instant(t), cast_to_type(pg_in_utc(t), pg_local(t)), pg_local(t));
CREATE MACRO pg_utc_trunc(unit, t) AS if(pg_is_finite_instant(t),
  cast_to_type(make_timestamptz(epoch_us(date_trunc(unit, pg_in_utc(t)))), date_trunc(unit, t)), date_trunc(unit, t));
