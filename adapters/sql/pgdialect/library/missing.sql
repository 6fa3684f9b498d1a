-- Overloads for calls that DuckDB's binder rejects. Many of its functions return a BIGINT, and others take none.

CREATE MACRO "+(date, int)"(d, n) AS d + n::INT;
CREATE MACRO "+(int, date)"(n, d) AS d + n::INT;
CREATE MACRO "-(date, int)"(d, n) AS d - n::INT;
CREATE MACRO "-(time, time)"(a, b) AS to_microseconds(epoch_us(a) - epoch_us(b));
CREATE MACRO "-(timestamptz, text)"(a, b) AS pg_in_utc(a) - pg_in_utc(b);
CREATE MACRO "-(timestamp, text)"(a, b) AS a - b::TIMESTAMP;
CREATE MACRO "-(date, text)"(a, b) AS a - b::DATE;
CREATE MACRO "sum(interval)"(items) AS list_reduce(
  nullif(list_filter(items, lambda _i: _i IS NOT NULL), []), lambda _sum, _i: _sum + _i);
CREATE MACRO pg_interpolate(items, place) AS items[1 + floor(place)::INT]
  + (items[1 + ceil(place)::INT] - items[1 + floor(place)::INT]) * (place - floor(place));
CREATE MACRO "quantile_cont(interval, decimal)"(items, fractions) AS
  pg_interpolate(array_remove(items, NULL), fractions[1]::DOUBLE * (list_count(items) - 1));
CREATE MACRO "lpad(text, int, text)"(s, n, fill) AS lpad(s, n::INT, fill);
CREATE MACRO "rpad(text, int, text)"(s, n, fill) AS rpad(s, n::INT, fill);
CREATE MACRO "chr(int)"(n) AS chr(n::INT);
CREATE MACRO "@>(json, text)"(a, b) AS pg_json_contains(a, b::JSON);
CREATE MACRO "@>(json, json)"(a, b) AS pg_json_contains(a, b);

-- DuckDB has these only for the type that time has over HTTP.
CREATE MACRO "add(timestamptz, interval)"(t, i) AS t + i;
CREATE MACRO "add(interval, timestamptz)"(i, t) AS t + i;
CREATE MACRO "subtract(timestamptz, interval)"(t, i) AS t - i;
CREATE MACRO "subtract(timestamptz, timestamptz)"(a, b) AS a - b;
