package duck

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/intmath"
)

// Lengths in microseconds.
const (
	millisecond = 1000
	second      = 1000 * millisecond
	minute      = 60 * second
	hour        = 60 * minute
	day         = 24 * hour
)

// units maps each part of a time to the length of the windows within which it is constant. Each key is a unit of
// date_trunc and date_part, or a function.
var units = map[string]int64{
	"second": second, "minute": minute, "hour": hour, "day": day, "week": day, "month": day, "quarter": day,
	"year":   day,
	"decade": day, "isoyear": day, "yearweek": day, "weekofyear": day, "dow": day, "isodow": day, "dayofweek": day,
	"weekday": day, "doy": day, "dayofyear": day, "dayofmonth": day, "dayname": day, "monthname": day, "last_day": day,
}

// formatUnits does the same for the specifiers of strftime.
var formatUnits = map[string]int64{"S": second, "M": minute, "HIp": hour, "aAbBdGjmuUVwWyY%": day}

// datePatterns matches the formats of to_char that show only the date.
var datePatterns = regexp.MustCompile(`(?i)^([YDWQ ,./-]|MM|I[YWD]|FM|Mon(th)?|Day|"\w*")+$`)

// bucket describes the windows within which a function of time is constant.
type bucket struct {
	width  int64  // divides a day, so the windows are aligned to midnight, as all of DuckDB's buckets are
	daysIn string // a zone other than UTC, if the function is also constant within each of its days
}

// asBucket reports whether an expression is a function of time that is constant within windows, and returns these.
func (p *pushdown) asBucket(n node) (_ bucket, is bool) {
	of, width := p.bucketOf(n)
	zone, isLocal := p.constants.zone, true
	switch name, arguments := operation(of); {
	case n.text(keyFunctionName) == "date_trunc/3":
		zone = stringOf(n.item(keyChildren, 2))
	case len(arguments) == 2 && name == "local_time":
		of, zone = arguments[0], stringOf(arguments[1])
	case len(arguments) == 2 && name == atTimeZone && p.constants.instants:
		of, zone = arguments[1], stringOf(arguments[0])
	default:
		isLocal = !ignoresSessionZone[bucketName(n)]
	}
	if width == 0 || !p.isColumn(of, columnTime) {
		return bucket{}, false
	}
	if zone == zoneUTC {
		return bucket{width: width}, true
	}
	offsets, known := p.constants.offsets(zone)
	if known && !slices.Contains(p.zones, zone) {
		p.zones = append(p.zones, zone)
	}
	b := bucket{width: intmath.GCD(intmath.GCD(width, hour), offsets)}
	if width == day && isLocal {
		b.daysIn = zone
	}
	return b, known
}

// ignoresSessionZone has the bucket functions that count from a fixed instant, and not by the session's calendar.
var ignoresSessionZone = setOf("time_bucket date_bin floor")

// addBucket narrows the requested windows, so that they fit into one more bucket.
func (p *pushdown) addBucket(b bucket) {
	if p.request.Window == 0 {
		p.request.DaysIn = b.daysIn
	} else if p.request.DaysIn != b.daysIn {
		p.request.DaysIn = ""
	}
	p.request.Window = intmath.GCD(p.request.Window, b.width)
}

// bucketName returns the name of a called function, without the overload of PostgreSQL's dialect.
func bucketName(call node) string {
	name, _, _ := strings.Cut(strings.ToLower(call.text(keyFunctionName)), "(")
	return name
}

// bucketOf returns the argument of a bucket function, and the width of the windows within which it does not change. For
// other expressions the width is 0.
func (p *pushdown) bucketOf(n node) (argument node, width int64) {
	if n.text(keyClass) == "CAST" && n.child(keyCastType).text(keyID) == "DATE" {
		return n.child(keyChild), day
	}
	name, arguments := bucketName(n), nodes(n.list(keyChildren))
	switch {
	case n.text(keyClass) != "FUNCTION" || !isPlainCall(n):
	case len(arguments) == 1 && name == "floor":
		return p.epochBucketOf(arguments[0])
	case len(arguments) == 1:
		return arguments[0], units[name]
	case len(arguments) == 3 && name == "date_bin":
		micros, knownStride := p.constants.interval(arguments[0])
		origin, knownOrigin := p.constants.instant(arguments[2])
		if knownStride && knownOrigin && micros > 0 && micros%second == 0 && origin.floor%second == 0 &&
			p.isColumn(arguments[1], columnTime) {
			return arguments[1], intmath.GCD(intmath.GCD(micros, day), origin.floor%day+day)
		}
	case len(arguments) == 3 && name == "date_trunc/3":
		return arguments[1], units[stringOf(arguments[0])]
	case len(arguments) != 2:
	case name == "to_char" && datePatterns.MatchString(stringOf(arguments[1])):
		return arguments[0], day
	case name == "strftime":
		return arguments[0], formatWidth(stringOf(arguments[1]))
	case name == "date_trunc", name == "datetrunc", name == "date_part", name == "datepart":
		return arguments[1], units[strings.TrimSuffix(strings.ToLower(stringOf(arguments[0])), "s")]
	case name == "time_bucket":
		if micros, known := p.constants.interval(arguments[0]); known && micros > 0 && micros%millisecond == 0 {
			return arguments[1], intmath.GCD(micros, day)
		}
	}
	return nil, 0
}

// epochBucketOf is bucketOf for the argument of floor in floor(extract(epoch FROM time) / seconds), which Grafana
// writes. The seconds must be whole: a division by 0.1 is rounded, and may put the start of a window into the one before.
func (p *pushdown) epochBucketOf(quotient node) (argument node, width int64) {
	isCall := func(n node, name string, arguments int) bool {
		return sameName(n.text(keyFunctionName), name) && isPlainCall(n) && len(n.list(keyChildren)) == arguments
	}
	switch epoch := quotient.item(keyChildren, 0); {
	case !isCall(quotient, "/", 2) && !isCall(quotient, "//", 2):
		return nil, 0
	case isCall(epoch, "epoch", 1):
		argument = epoch.item(keyChildren, 0)
	case isCall(epoch, "date_part", 2) && sameName(stringOf(epoch.item(keyChildren, 0)), "epoch"):
		argument = epoch.item(keyChildren, 1)
	default:
		return nil, 0
	}
	seconds, known := p.constants.number(quotient.item(keyChildren, 1))
	if !known || seconds < 1 || seconds > math.MaxInt32 || seconds != math.Trunc(seconds) {
		return nil, 0
	}
	return argument, intmath.GCD(int64(seconds)*second, day)
}

// alignedInZones reports whether each window that has partials is also a window in the local time of each zone. The
// zones' current offsets suggest so, but some historical offsets were unusual or changed at unusual times.
func (r *run) alignedInZones(partials string, window int64, zones []string) (bool, error) {
	for _, zone := range zones {
		misaligned, _, err := r.db.query(fmt.Sprintf(`SELECT count(*)::VARCHAR
			FROM (SELECT DISTINCT time_bucket(to_microseconds(%[1]d), time) AS start FROM %[2]s())
			WHERE epoch_us(local_time(start, %[3]s)) %% %[1]d <> 0
			OR local_time(start + to_microseconds(%[1]d - 1), %[3]s)
				<> local_time(start, %[3]s) + to_microseconds(%[1]d - 1)`,
			window, partials, quoteString(zone)))
		if err != nil || misaligned != "0" {
			return false, err
		}
	}
	return true, nil
}

// formatWidth returns the length of the windows within which strftime returns one string, or 0 if that is unknown.
func formatWidth(format string) (width int64) {
	for {
		_, rest, found := strings.Cut(format, "%")
		rest = strings.TrimPrefix(rest, "-")
		if !found || rest == "" {
			return width
		}
		unit := int64(0)
		for specifiers, length := range formatUnits {
			if strings.Contains(specifiers, rest[:1]) {
				unit = length
			}
		}
		if unit == 0 {
			return 0
		}
		width, format = intmath.GCD(width, unit), rest[1:]
	}
}

// stringOf returns the value of a string literal, or "" for other expressions.
func stringOf(n node) string {
	if n.text(keyClass) != "CONSTANT" {
		return ""
	}
	return n.child(keyValue).text(keyValue)
}
