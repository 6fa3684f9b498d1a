-- to_char, to_date, to_timestamp and to_number. A pattern that is not implemented is an error, never a literal.

-- The patterns and literals of a format for times. The longer of two patterns comes first.
CREATE MACRO pg_both_cases(s) AS s || '|' || lower(s);
CREATE MACRO pg_patterns(f) AS regexp_extract_all(f, '(?s)"[^"]*"|(FM|fm|TM)*(Month|Mon|Day|Dy|' || pg_both_cases(
  'HH24|HH12|HH|MI|SSSSS?|SS|MS|US|FF[1-6]|[AP]M|[AP]\.M\.|Y,YYY|Y{1,4}|IDDD|ID|IW|IY{0,3}|BC|AD|B\.C\.|A\.D\.|'
  || 'MONTH|MON|MM|DAY|DY|D{1,3}|WW?|CC|J|Q|RM|TZ[HM]?|OF|FX') || ')(TH|th)?|.');
CREATE MACRO pg_pattern_name(p) AS regexp_replace(p, '^(?:FM|fm|TM)*((?i:month)|.+?)(TH|th)?$', '\1');
CREATE MACRO pg_pattern_literal(p) AS if(p LIKE '"%' OR (length(p) = 1 AND NOT contains('DIJQWY', upper(p))),
  trim(p, '"'), pg_error('the pattern ' || p || ' is not supported here; use extract, strftime or strptime'));

-- A numeric field of a timestamp or an interval, and its digits.
CREATE MACRO pg_field(t, name) AS CASE
  WHEN name = 'HH24' THEN [hour(t), 2]
  WHEN name IN ('HH', 'HH12') THEN [coalesce(nullif(hour(t) % 12, 0), 12), 2]
  WHEN name = 'MI' THEN [minute(t), 2]
  WHEN name = 'SS' THEN [second(t), 2]
  WHEN name = 'DD' THEN [day(t), 2]
  WHEN name = 'MM' THEN [month(t), 2]
  WHEN name = 'YYYY' THEN [year(t), 4]
  WHEN name IN ('YYY', 'YY', 'Y') THEN [year(t) % (10 ^ length(name))::INT, length(name)]
  WHEN name = 'MS' THEN [millisecond(t) % 1000, 3]
  WHEN name = 'US' THEN [microsecond(t) % 1000000, 6]
  WHEN name LIKE 'FF_' THEN [microsecond(t) % 1000000 // (10 ^ (6 - name[3]::INT))::INT, name[3]::INT]
  WHEN name LIKE 'SSSS%' THEN [hour(t) * 3600 + minute(t) * 60 + second(t), 1]
  WHEN name = 'Q' THEN [quarter(t), 1]
  WHEN name = 'D' THEN [dayofweek(t) + 1, 1]
  WHEN name = 'ID' THEN [isodow(t), 1]
  WHEN name = 'DDD' THEN [dayofyear(t), 3]
  WHEN name = 'W' THEN [(day(t) + 6) // 7, 1]
  WHEN name = 'WW' THEN [(dayofyear(t) + 6) // 7, 2]
  WHEN name = 'IW' THEN [week(t), 2]
  WHEN name IN ('IYYY', 'IYY', 'IY', 'I') THEN [isoyear(t) % (10 ^ length(name))::INT, length(name)] END;
CREATE MACRO pg_ordinal(n) AS coalesce(if(n % 100 // 10 = 1, NULL, ['st', 'nd', 'rd'][n % 10]), 'th');
CREATE MACRO pg_format_field(field, p) AS list_transform([field], lambda _f:
  if(p ILIKE 'FM%' AND NOT regexp_matches(p, '(?i)^FM(FF|MS|US)'), _f[1]::TEXT,
    format('{:0{}d}', _f[1], _f[2] + (_f[1] < 0 AND p NOT ILIKE 'DD')::INT))
  || CASE p[-2:] WHEN 'th' THEN pg_ordinal(_f[1]) WHEN 'TH' THEN upper(pg_ordinal(_f[1])) ELSE '' END)[1];

CREATE MACRO pg_word(t, minutes, name) AS CASE name
  WHEN 'MONTH' THEN rpad(monthname(t::DATE), 9, ' ') WHEN 'MON' THEN monthname(t::DATE)[:3]
  WHEN 'DAY' THEN rpad(dayname(t::DATE), 9, ' ') WHEN 'DY' THEN dayname(t::DATE)[:3]
  WHEN 'AM' THEN if(hour(t) % 24 < 12, 'AM', 'PM') WHEN 'PM' THEN if(hour(t) % 24 < 12, 'AM', 'PM')
  WHEN 'TZH' THEN printf('%+03d', coalesce(minutes, 0) // 60)
  WHEN 'TZM' THEN printf('%02d', abs(coalesce(minutes, 0)) % 60)
  WHEN 'OF' THEN coalesce(replace(printf('%+03d:%02d', minutes // 60, abs(minutes) % 60), ':00', ''), '+00')
  WHEN 'TZ' THEN if(minutes IS NULL, '', if($zone = 'UTC', 'UTC', NULL)) END;
CREATE MACRO pg_format_word(word, name, p) AS list_transform([word], lambda _w: rtrim(
  CASE name WHEN upper(name) THEN upper(_w) WHEN lower(name) THEN lower(_w) ELSE _w END, if(p = name, '', ' ')))[1];

-- minutes is the offset from UTC, or NULL.
CREATE MACRO pg_format_time(t, minutes, f) AS list_transform([{t: t, minutes: minutes}], lambda _t:
  if(_t['t'] IS NULL, NULL, list_aggr(list_transform(
    list_transform(pg_patterns(f), lambda _p: [_p, pg_pattern_name(_p), upper(pg_pattern_name(_p))]),
    lambda _q: coalesce(pg_format_field(pg_field(_t['t'], _q[3]), _q[1]),
      pg_format_word(pg_word(_t['t'], _t['minutes'], _q[3]), _q[2], _q[1]), pg_pattern_literal(_q[1]))),
    'string_agg', '')))[1];

-- The parts of a format for numbers. In the locale C, the currency symbol is a space.
CREATE MACRO pg_number_format(f) AS regexp_extract(regexp_replace(f, '(?i)^([^"]*)FM', '\1'),
  '(?i)^((?:"[^"]*"|[^\w.,"]|L)*)(SG|S|MI|)([90][90,G]*)([.D]?)([90]*)(S|MI|PR|)((?:"[^"]*"|[^\w.,"]|L)*)$',
  ['prefix', 'before', 'whole', 'point', 'fraction', 'after', 'suffix']);
CREATE MACRO pg_number_literal(s) AS replace(regexp_replace(s, '^([^"]*)[Ll]', '\1 '), '"', '');
CREATE MACRO pg_places(pattern) AS length(translate(pattern, ',Gg', ''));

-- Puts the digits before the point into their pattern, from the right.
CREATE MACRO pg_grouped(digits, pattern) AS list_transform([digits], lambda _g: ltrim(list_aggr(
  list_transform(split(pattern, ''), lambda _c, _i: CASE
    WHEN _c NOT IN ('9', '0') THEN ','
    WHEN length(_g) > pg_places(pattern) THEN '#'
    WHEN length(_g) >= pg_places(pattern[_i:]) THEN _g[-pg_places(pattern[_i:])]
    WHEN contains(pattern[:_i], '0') THEN '0' ELSE '' END), 'string_agg', ''), ','))[1];
CREATE MACRO pg_unsigned(digits, p, fill) AS
  pg_grouped(if(digits[1] = '0' AND p['fraction'] <> '' AND (fill OR contains(p['fraction'], '0')
    OR rtrim(digits[2], '0') <> ''), '', digits[1]), p['whole'])
  || CASE WHEN p['fraction'] = '' THEN ''
    WHEN length(digits[1]) > pg_places(p['whole']) THEN '.' || repeat('#', length(p['fraction']))
    WHEN fill THEN '.' || digits[2]
    ELSE '.' || digits[2][:greatest(length(rtrim(digits[2], '0')), length(rtrim(p['fraction'], '9')))] END;
CREATE MACRO pg_signed(body, minus, before, after, width, fill) AS
  CASE WHEN before NOT IN ('SG', 'MI') THEN '' WHEN minus THEN '-' WHEN before = 'SG' THEN '+' ELSE if(fill, ' ', '') END
  || format('{:>{}}',
    CASE before || '/' || after WHEN '/' THEN if(minus, '-', '') WHEN 'S/' THEN if(minus, '-', '+')
      WHEN '/PR' THEN if(minus, '<', '') ELSE '' END || body,
    if(fill, width + (before || '/' || after IN ('/', 'S/', '/PR'))::INT, 0))
  || CASE WHEN after = '' THEN '' WHEN minus THEN if(after = 'PR', '>', '-') WHEN after = 'S' THEN '+'
    ELSE if(fill, ' ', '') END;

-- printed is the number with the decimals of the format.
CREATE MACRO pg_format_number(printed, f) AS list_transform([struct_insert(pg_number_format(f),
  printed := printed, fill := NOT regexp_matches(f, '(?i)^[^"]*FM'))], lambda _n:
  CASE WHEN _n['whole'] = '' OR contains(_n['printed'], 'n')
    THEN pg_error('to_char does not support this number or format; use printf')
  WHEN _n['printed'] IS NOT NULL THEN
    pg_number_literal(_n['prefix']) || pg_signed(pg_unsigned(split(ltrim(_n['printed'], '-'), '.'), _n, _n['fill']),
      _n['printed'] LIKE '-%', upper(_n['before']), upper(_n['after']),
      length(_n['whole'] || _n['point'] || _n['fraction']), _n['fill']) || pg_number_literal(_n['suffix']) END)[1];
CREATE MACRO pg_decimals(f) AS length(pg_number_format(f)['fraction']);
CREATE MACRO pg_format_float(x, f) AS pg_format_number(printf('%.*f', pg_decimals(f), x), f);
CREATE MACRO pg_format_numeric(x, f) AS pg_format_float(pg_rounded(x::DOUBLE, pg_decimals(f)), f);

-- This lets the binder find the types for the overloads, and remains if there is none.
CREATE MACRO to_char(x, f) AS
  if(x IS NULL OR lower(f) IS NULL, NULL, pg_error('to_char takes a number, a time or an interval; add a cast'))::TEXT;
CREATE MACRO "to_char(timestamptz, text)"(t, f) AS pg_format_time(t::TIMESTAMP, timezone(t) // 60, f);
CREATE MACRO "to_char(date, text)"(t, f) AS pg_format_time(t::TIMESTAMP, timezone(t::TIMESTAMPTZ) // 60, f);
CREATE MACRO "to_char(timestamp, text)"(t, f) AS pg_format_time(t::TIMESTAMP, NULL::INT, f);
CREATE MACRO "to_char(interval, text)"(t, f) AS pg_format_time(t, NULL::INT, f);
CREATE MACRO "to_char(time, text)"(t, f) AS pg_format_time(to_microseconds(epoch_us(t)), NULL::INT, f);
CREATE MACRO "to_char(float, text)"(x, f) AS pg_format_float(x::DOUBLE, f);
CREATE MACRO "to_char(numeric, text)"(x, f) AS pg_format_numeric(x, f);
CREATE MACRO "to_char(decimal, text)"(x, f) AS pg_format_numeric(x, f);
CREATE MACRO "to_char(epoch, text)"(x, f) AS pg_format_numeric(x, f);
CREATE MACRO "to_char(int, text)"(x, f) AS pg_format_number(x || '.' || repeat('0', pg_decimals(f)), f);

CREATE MACRO pg_strptime_format(f) AS list_aggr(list_transform(pg_patterns(replace(f::TEXT, 'TZH:TZM', 'TZH')), lambda _p:
  coalesce(MAP {'YYYY': '%Y', 'YY': '%y', 'MM': '%m', 'MON': '%b', 'MONTH': '%B', 'DD': '%d', 'DDD': '%j', 'DY': '%a',
    'DAY': '%A', 'IYYY': '%G', 'IW': '%V', 'ID': '%u', 'HH24': '%H', 'HH12': '%I', 'HH': '%I', 'AM': '%p', 'PM': '%p',
    'MI': '%M', 'SS': '%S', 'MS': '%g', 'US': '%f', 'TZH': '%z'}[upper(pg_pattern_name(_p))],
    replace(trim(_p, '"'), '%', '%%'))), 'string_agg', '');
-- strptime's default year is 1900, and PostgreSQL's 1 BC. cast_to_type defers the check that the format is constant.
CREATE MACRO pg_parse_time(s, f) AS strptime(s::TEXT, pg_strptime_format(cast_to_type(f, f)))
  - to_years(if(regexp_matches(f::TEXT, '(?i)YY'), 0, 1900));
CREATE MACRO "to_timestamp/2"(s, f) AS pg_parse_time(s, f)::TIMESTAMPTZ;
CREATE MACRO to_date(s, f) AS pg_parse_time(s, f)::DATE;
CREATE MACRO to_number(s, f) AS if(length(regexp_replace(split_part(s, '.', 1), '\D', '', 'g'))
    > pg_places(pg_number_format(f)['whole']) OR length(regexp_extract(s, '\.(\d*)', 1)) > pg_decimals(f),
  error('the number has more digits than its format; use a cast'),
  regexp_replace(s, '[^\d.]', '', 'g')::DOUBLE * if(regexp_matches(s, '[-<]'), -1, 1));
