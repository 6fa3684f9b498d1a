package calendar

import (
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const timeForm = "a time such as 2025-11-27T10:30:00Z, 2025-11-27 10:30 or 2025-11-27 (in UTC without an offset), " +
	"the seconds, ms, µs or ns since 1970, or a time before now such as -1h or now-7d"

// timeFormIn adds what only ParseTimeIn accepts.
const timeFormIn = timeForm + ", or one by the calendar such as today, yesterday, -1mo or now-1M/M"

var errInvalidTime = errors.New("no form of a time matches")

// ParseTime parses a time in the formats that users type and files contain:
//
//   - ISO 8601, optionally without seconds or with a space for the T; without an offset it is in UTC
//   - a day, a month or a year, such as 2025-11-27, 20251127, 2025-11 and 2025: its first instant, or its last if
//     latest is set, because ranges include both ends
//   - a Unix timestamp, in the unit that puts it between the years 1980 and 9999; or 0, which is 1970
//   - now, or a duration before it, such as -1h and now-7d
//
// Ambiguous input is rejected. The error names the field and the possible interpretations.
func ParseTime(field, text string, now time.Time, latest bool) (metric.Timestamp, error) {
	return parseTime(field, text, now, latest, timeForm)
}

// parseTime is ParseTime. form is what its error expects of a string that resembles no time.
func parseTime(field, text string, now time.Time, latest bool, form string) (metric.Timestamp, error) {
	if at, ok := parseCommonTime(text); ok {
		return at, nil
	}
	text = strings.TrimSpace(text)
	at, err := parseLooseTime(text, now, latest)
	if err != nil {
		switch candidates := interpretations(text); len(candidates) {
		case 0:
		case 1:
			form = candidates[0] + ", if that is meant"
		default:
			form = strings.Join(candidates, " or ") + ", whichever is meant"
		}
		return 0, fault.Field(field, "is "+fault.Quote(text), form)
	}
	return at, nil
}

// ParseTimeIn is like ParseTime, but interprets dates and times without an offset in the given time zone. It also
// accepts times by that zone's calendar, which files do not contain:
//
//   - months, quarters or years before now, such as -1mo and now-1y; a day that the month lacks becomes its last
//   - today, yesterday, and Grafana's roundings such as now/d and now-1M/M: the period's first instant, or its last
func ParseTimeIn(field, text string, now time.Time, latest bool, zone Zone) (metric.Timestamp, error) {
	if at, ok := parseCalendarTime(strings.TrimSpace(text), now.UnixMicro(), latest, zone); ok {
		return metric.NewTimestamp(at)
	}
	at, err := parseTime(field, text, now, latest, timeFormIn)
	if err != nil || len(zone.shifts) == 0 || !IsLocalTime(strings.TrimSpace(text)) {
		return at, err
	}
	if latest {
		return metric.NewTimestamp(zone.utc(int64(at)+1) - 1)
	}
	return metric.NewTimestamp(zone.utc(int64(at)))
}

// ParseZonedTime parses those ISO 8601 times of ParseTime that have an offset.
func ParseZonedTime(text string) (at metric.Timestamp, ok bool) {
	text = strings.TrimSpace(text)
	strict, ok := strictISO(text)
	if !ok || IsLocalTime(text) {
		return 0, false
	}
	at, err := metric.ParseTimestamp("time", strict)
	return at, err == nil
}

// ParseUnixTime parses the Unix timestamps of ParseTime, except 0, which in a sample is a clock that was never set.
func ParseUnixTime(text string) (at metric.Timestamp, ok bool) {
	if len(text) == len("200601021504") || len(text) == len("20060102150405") {
		if _, err := compactTime(text); err == nil {
			return 0, false // ambiguous
		}
	}
	at, err := parseEpoch(text)
	return at, err == nil && at != 0
}

// IsRelativeTime reports whether text, which ParseTimeIn accepts, depends on the current time.
func IsRelativeTime(text string) bool {
	text = strings.TrimSpace(text)
	return strings.HasPrefix(text, "now") || strings.HasPrefix(text, "-") || dayWords[text] != ""
}

// IsLocalTime reports whether text, which ParseTime accepts, is a date or wall-clock time without an offset.
func IsLocalTime(text string) bool {
	if m := looseISO.FindStringSubmatch(text); m != nil {
		return m[10] == "" && m[11] == ""
	}
	return slices.ContainsFunc(calendarSpans, func(c calendarSpan) bool {
		_, err := time.Parse(c.layout, text)
		return err == nil
	})
}

// parseCommonTime is the fast path for the formats that are common in large files.
func parseCommonTime(text string) (at metric.Timestamp, ok bool) {
	const second, digits = len("2006-01-02T15:04:05"), "0123456789."
	var err error
	switch {
	case len(text) < len("1764239400") || len(text) == len("200601021504") || len(text) == len("20060102150405"):
		return 0, false
	case strings.Trim(text, digits) == "":
		at, err = parseEpoch(text)
	case len(text) >= second && text[10] == ' ' && strings.Trim(text[second:], digits) == "":
		at, err = metric.ParseTimestamp("time", text[:10]+"T"+text[11:]+"Z")
	case len(text) > second && text[10] == 'T':
		at, err = metric.ParseTimestamp("time", text)
	default:
		return 0, false
	}
	return at, err == nil
}

func parseLooseTime(text string, now time.Time, latest bool) (metric.Timestamp, error) {
	if text == "now" {
		return metric.TimestampOf(now)
	}
	if before, ok := strings.CutPrefix(strings.TrimPrefix(text, "now"), "-"); ok {
		span, err := ParseWindow(before)
		if err != nil {
			return 0, errInvalidTime
		}
		return metric.NewTimestamp(now.UnixMicro() - span.Width())
	}
	if strict, ok := strictISO(text); ok {
		return metric.ParseTimestamp("time", strict)
	}
	for _, c := range calendarSpans {
		if first, err := time.Parse(c.layout, text); err == nil && first.Year() > 0 {
			if latest {
				first = first.AddDate(c.years, c.months, c.days).Add(-time.Microsecond)
			}
			return metric.TimestampOf(first)
		}
	}
	if _, err := compactTime(text); err == nil {
		return 0, errInvalidTime // ambiguous: it could also be a Unix timestamp
	}
	return parseEpoch(text)
}

type calendarSpan struct {
	layout              string
	years, months, days int
}

// calendarSpans are the layouts of days, months and years, which denote their first or last instant.
var calendarSpans = []calendarSpan{
	{time.DateOnly, 0, 0, 1}, {"20060102", 0, 0, 1}, {"2006-01", 0, 1, 0}, {"2006", 1, 0, 0},
}

// looseISO matches date, time, fraction and offset in the formats of ISO 8601, databases and spreadsheets.
var looseISO = regexp.MustCompile(
	`^(\d{4})(-?)(\d\d)(-?)(\d\d)(?:[Tt]| +)(\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9}))?)? ` +
		`?(?:([Zz]|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?)?$`,
)

// strictISO converts a date and time to the format that metric.ParseTimestamp accepts.
func strictISO(text string) (strict string, ok bool) {
	m := looseISO.FindStringSubmatch(text)
	if m == nil || m[2] != m[4] {
		return "", false
	}
	orElse := func(part, missing string) string {
		if part == "" {
			return missing
		}
		return part
	}
	offset := "Z"
	if m[11] != "" {
		offset = m[11] + ":" + orElse(m[12], "00")
	}
	return m[1] + "-" + m[3] + "-" + m[5] + "T" + m[6] + ":" + m[7] + ":" + orElse(m[8], "00") + "." +
		orElse(m[9], "0") + offset, true
}

// The range of Unix timestamps, in seconds. No number falls into it in two different units.
const (
	epochMin = 315_532_800 // 1980-01-01T00:00:00Z
	epochMax = int64(metric.TimestampMax) / microsPerSecond
)

// parseEpoch parses a number of seconds, milliseconds, microseconds or nanoseconds since 1970.
func parseEpoch(text string) (metric.Timestamp, error) {
	whole, fraction, err := parseNumber(text)
	if err != nil {
		return 0, err
	}
	if whole == 0 && fraction == 0 {
		return 0, nil
	}
	for perSecond := int64(1); perSecond <= int64(time.Second); perSecond *= 1000 {
		if seconds := whole / perSecond; seconds >= epochMin && seconds <= epochMax {
			return epochOf(whole, fraction, perSecond)
		}
	}
	return 0, errInvalidTime
}

// parseNumber parses digits with an optional fraction.
func parseNumber(text string) (whole int64, fraction float64, err error) {
	digits, rest, _ := strings.Cut(text, ".")
	if digits == "" || strings.Trim(digits+rest, "0123456789") != "" {
		return 0, 0, errInvalidTime
	}
	if whole, err = strconv.ParseInt(digits, 10, 64); err == nil {
		fraction, err = strconv.ParseFloat("0."+rest, 64)
	}
	return whole, fraction, err
}

// epochOf converts a number of units since 1970 to a timestamp. Nanoseconds are truncated.
func epochOf(whole int64, fraction float64, perSecond int64) (metric.Timestamp, error) {
	if perSecond > microsPerSecond {
		return metric.NewTimestamp(whole / (perSecond / microsPerSecond))
	}
	unit := microsPerSecond / perSecond
	return metric.NewTimestamp(whole*unit + int64(math.Round(fraction*float64(unit))))
}

// compactTime parses a date and time without separators, which could also be a Unix timestamp.
func compactTime(text string) (at time.Time, err error) {
	for _, layout := range []string{"20060102150405", "200601021504"} {
		if at, err = time.Parse(layout, text); err == nil && at.Year() >= 1900 && at.Year() < 2200 {
			return at, nil
		}
	}
	return at, errInvalidTime
}

// interpretations returns the times that a rejected string could mean, in a format that ParseTime accepts.
func interpretations(text string) (candidates []string) {
	add := func(at metric.Timestamp, err error) {
		if err == nil {
			candidates = append(candidates, at.String())
		}
	}
	if at, err := compactTime(text); err == nil {
		add(metric.TimestampOf(at))
		add(parseEpoch(text))
		return candidates
	}
	if whole, fraction, err := parseNumber(text); err == nil {
		if month, err := time.Parse("200601", text); err == nil && month.Year() > 0 {
			candidates = append(candidates, month.Format("2006-01"))
		}
		for perSecond := int64(1); perSecond <= int64(time.Second); perSecond *= 1000 {
			if whole/perSecond < epochMin {
				add(epochOf(whole, fraction, perSecond))
				break
			}
		}
		return candidates
	}
	date, clock, timed := strings.Cut(text, " ")
	for _, order := range []string{"2006/1/2", "2/1/2006", "1/2/2006"} {
		day, err := time.Parse(order, strings.NewReplacer(".", "/", "-", "/").Replace(date))
		if err != nil {
			continue
		}
		one := day.Format(time.DateOnly)
		if timed {
			one += " " + clock
		}
		if _, err := parseLooseTime(one, time.Time{}, false); err == nil && !slices.Contains(candidates, one) {
			candidates = append(candidates, one)
		}
	}
	return candidates
}
