package tree

import (
	"cmp"
	"regexp"
)

// Lengths in microseconds.
const (
	Millisecond = 1000
	Second      = 1000 * Millisecond
	Minute      = 60 * Second
	Hour        = 60 * Minute
	Day         = 24 * Hour
)

// Units maps each part of a time to the length of the windows within which it is constant. Each key is a unit of
// date_trunc and date_part, or a function.
var Units = map[string]int64{
	"second": Second, "minute": Minute, "hour": Hour, "day": Day, "week": Day, "month": Day, "quarter": Day,
	"year":   Day,
	"decade": Day, "isoyear": Day, "yearweek": Day, "weekofyear": Day, "dow": Day, "isodow": Day, "dayofweek": Day,
	"weekday": Day, "doy": Day, "dayofyear": Day, "dayofmonth": Day, "dayname": Day, "monthname": Day, "last_day": Day,
}

// ZoneUTC is the zone of a session that names none.
const ZoneUTC = "UTC"

// Zoned matches a time with an offset, also in forms that DuckDB rejects: without seconds, with a space or a t, or only
// a date, as JDBC sends it.
var Zoned = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)[Tt ](?:(\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)? ?)?(Z|[+-]\d\d(?::?\d\d)?)$`)

// OffsetEnd matches a time of day that is followed by an offset.
var OffsetEnd = regexp.MustCompile(`:[\d.]+[+-]\d`)

// CanonicalTime respells a time with an offset so that DuckDB can cast it.
func CanonicalTime(text string) string {
	parts := Zoned.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	return parts[1] + " " + cmp.Or(parts[2], "00:00") + cmp.Or(parts[3], ":00") + parts[4]
}
