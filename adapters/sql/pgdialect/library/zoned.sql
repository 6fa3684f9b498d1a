-- Overloads for sessions outside UTC, in which DuckDB's calendar treats changes of the offset differently.

-- A day of a difference has 24 hours.
CREATE MACRO pg_elapsed(a, b) AS pg_in_utc(a) - pg_in_utc(b);
CREATE MACRO "-(timestamptz, timestamptz)"(a, b) AS pg_elapsed(a, b);
CREATE MACRO "-(timestamptz, timestamp)"(a, b) AS pg_elapsed(a, b);
CREATE MACRO "-(timestamp, timestamptz)"(a, b) AS pg_elapsed(a, b);
CREATE MACRO "-(timestamptz, date)"(a, b) AS pg_elapsed(a, b);
CREATE MACRO "-(date, timestamptz)"(a, b) AS pg_elapsed(a, b);

-- Months and days move the clock first, and an ambiguous result is in standard time.
CREATE MACRO pg_shift(t, i) AS
  if(i = pg_hours(i), t + i, (t::TIMESTAMP + date_trunc('day', i))::TIMESTAMPTZ + pg_hours(i));
CREATE MACRO "+(timestamptz, interval)"(t, i) AS pg_shift(t, i);
CREATE MACRO "+(timestamptz, text)"(t, i) AS pg_shift(t, i::INTERVAL);
CREATE MACRO "+(interval, timestamptz)"(i, t) AS pg_shift(t, i);
CREATE MACRO "-(timestamptz, interval)"(t, i) AS pg_shift(t, -i);

CREATE MACRO "date_trunc(text, timestamptz)"(unit, t) AS
  if(pg_is_clock_unit(unit), t - (t::TIMESTAMP - date_trunc(unit, t::TIMESTAMP)), date_trunc(unit, t));
CREATE MACRO "date_trunc(text, date)"(unit, t) AS date_trunc(unit, t)::TIMESTAMPTZ;
CREATE MACRO "literal(timestamp)"(s) AS coalesce(pg_named_time(s)::TIMESTAMP, pg_clock_of(s));
