package samplefile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// timeParser parses the time column in one consistent format. It must observe every cell of the column first; decide
// then chooses the format.
type timeParser struct {
	name   string         // of the column
	label  string         // for errors; it also names the column with the time of day
	zone   *time.Location // of times without an offset
	format string         // --time-format
	order  order          // the orders still possible; one after decide

	compact   bool // numbers are dates and times without separators, such as 202511271030
	hours     bool // ten-digit numbers are dates and hours, such as 2025112710, not Unix timestamps
	hourly    int  // how many more of them are valid dates and hours than are not
	serial    bool // numbers are spreadsheet serial dates
	spans     spans
	ambiguous string // a cell that has several interpretations
	line      int    // its line
	unzoned   bool   // whether a time had no offset
	dstResolver
}

// spans determines whether 10:00-11:00 in a column is a time span or 10:00 with an offset: spans have equal lengths,
// whereas offsets are equal.
type spans struct {
	length       time.Duration
	first        time.Duration // offset
	seen, differ bool
	others       bool // some cells are not such spans
}

func (s *spans) observe(m *moment) {
	length := (-m.offset - m.clock + 48*time.Hour) % (24 * time.Hour)
	switch {
	case !m.minus:
		s.others = true
	case !s.seen:
		s.seen, s.length, s.first = true, length, m.offset
	default:
		s.others = s.others || length != s.length
		s.differ = s.differ || m.offset != s.first
	}
}

func (s *spans) areSpans() bool { return s.differ && !s.others }

// Spreadsheet serial dates count days from 1899-12-30.
const (
	serialFormat = "excel"
	serialMin    = 20_000 // 1954
	serialMax    = 80_000 // 2119
)

// newTimeParser returns a parser for --time-format, which either has the letters d, m and y in the order of day, month
// and year, or is serialFormat.
func newTimeParser(name, format string, zone *time.Location) (*timeParser, error) {
	if zone == nil {
		zone = zoneIn(name)
	}
	t := &timeParser{
		name: name, label: name, zone: zone, format: format, order: anyOrder, serial: format == serialFormat,
		dstResolver: newDSTResolver(zone),
	}
	if format == "" || t.serial {
		return t, nil
	}
	letters := ""
	for _, c := range strings.ToLower(format) {
		if strings.ContainsRune("dmy", c) && !strings.ContainsRune(letters, c) {
			letters += string(c)
		}
	}
	t.order = map[string]order{"dmy": dayFirst, "mdy": monthFirst, "ymd": yearFirst}[letters]
	t.hours = slices.Contains([]string{"yyyymmddhh", "%y%m%d%h"}, strings.ToLower(format))
	if t.order == 0 {
		return nil, fmt.Errorf(
			"--time-format: is %q; expected the order of day, month and year, such as dd/mm/yyyy, or excel", format,
		)
	}
	return t, nil
}

var (
	// offsetIn matches an offset from UTC in the name of a column, as in "Date Time, GMT+01:00".
	offsetIn = regexp.MustCompile(`\b(?:GMT|UTC) ?([+-]\d\d):?(\d\d)\b`)
	// biasIn matches the name that Windows Performance Monitor gives the time column: its zone, and the bias to UTC in
	// minutes.
	biasIn = regexp.MustCompile(`^\(PDH-[CT]SV [\d.]+\).*\((-?\d+)\)$`)
)

// zoneIn returns the zone given in a column name, or UTC.
func zoneIn(name string) *time.Location {
	minutes := 0
	if m := offsetIn.FindStringSubmatch(name); m != nil {
		hours, _ := strconv.Atoi(m[1])
		minutes, _ = strconv.Atoi(m[2])
		if m[1][0] == '-' {
			minutes = -minutes
		}
		minutes += 60 * hours
	} else if m := biasIn.FindStringSubmatch(name); m != nil {
		minutes, _ = strconv.Atoi(m[1])
		minutes = -minutes
	}
	if minutes == 0 || minutes < -14*60 || minutes > 14*60 {
		return time.UTC
	}
	at := time.Time{}.In(time.FixedZone("", 60*minutes))
	return time.FixedZone(at.Format("-07:00"), 60*minutes)
}

// assumedZone returns the zone used for times without an offset, or nil if there were none.
func (t *timeParser) assumedZone() *time.Location {
	if !t.unzoned {
		return nil
	}
	return t.zone
}

// dateFormat returns a value of --time-format for the order that decide has chosen.
func (t *timeParser) dateFormat() string {
	return cmp.Or(map[order]string{dayFirst: "dd/mm/yyyy", monthFirst: "mm/dd/yyyy"}[t.order], "yyyy-mm-dd")
}

// restart resets the state of the current pass.
func (t *timeParser) restart() {
	t.unzoned = false
	t.dstResolver.restart()
}

// observe inspects a cell in the first pass.
func (t *timeParser) observe(text string, line int) error {
	if isISO(text) {
		return nil
	}
	if strings.Trim(text, "0123456789.") == "" && strings.Count(text, ".") < 2 {
		_, err := compactMoment(text)
		switch {
		case len(text) != len(hourLayout):
			t.compact = t.compact || err == nil
		case err != nil:
			t.hourly--
		default:
			t.hourly++
		}
		return nil
	}
	m, ok := parseMoment(text)
	candidates := m.orders()
	if ok {
		t.spans.observe(&m)
	}
	if !ok || m.parts+min(m.month, 1) < 3 || m.digits[0] == 4 || candidates == 0 {
		return nil // read reports the error
	}
	if candidates&t.order == 0 {
		expected := "the order of day, month and year that the lines before have"
		if t.format != "" {
			expected = t.format
		}
		return t.reject(text, line, expected)
	}
	t.order &= candidates
	if candidates&(candidates-1) != 0 && t.ambiguous == "" && m.isAmbiguous() {
		t.ambiguous, t.line = text, line
	}
	return nil
}

// isAmbiguous reports whether different orders give different dates.
func (m *moment) isAmbiguous() bool {
	seen := map[[3]int]bool{}
	for o := yearFirst; o <= monthFirst; o <<= 1 {
		if m.orders()&o != 0 {
			year, month, day, _ := m.day(o)
			seen[[3]int{year, month, day}] = true
		}
	}
	return len(seen) > 1
}

// decide chooses the format. It fails if the column's cells have several interpretations.
func (t *timeParser) decide() error {
	t.hours = t.hours || t.hourly >= 0 // few Unix timestamps look like dates
	if t.order&(t.order-1) == 0 || t.ambiguous == "" {
		return nil
	}
	m, _ := parseMoment(t.ambiguous)
	var candidates []string
	var choices []guess.Choice
	for o, format := range map[order]string{yearFirst: "yy-mm-dd", dayFirst: "dd/mm/yyyy", monthFirst: "mm/dd/yyyy"} {
		if year, month, day, ok := m.day(o); ok && t.order&o != 0 {
			date := fmt.Sprintf("%04d-%02d-%02d", year, month, day)
			candidates = append(candidates, date+" (--time-format "+format+")")
			choices = append(choices, guess.NewChoice("for "+date, "time-format", format))
		}
	}
	slices.Sort(candidates)
	slices.SortFunc(choices, func(a, b guess.Choice) int { return strings.Compare(a.Meaning, b.Meaning) })
	return stop(t.reject(t.ambiguous, t.line, strings.Join(candidates, " or ")+", whichever is meant"), choices...)
}

func (t *timeParser) reject(text string, line int, expected string) error {
	return cellError(t.label, text, line, expected)
}

// isISO reports whether text is a date and a time with seconds as metric.ParseTimestamp accepts them, apart from the T
// and the offset.
func isISO(text string) bool {
	return len(text) >= len("2006-01-02 15:04:05") && text[4] == '-' && text[7] == '-' &&
		(text[10] == ' ' || text[10] == 'T') && text[13] == ':' && text[16] == ':'
}

const hourLayout = "2006010215"

// compactMoment reads a date and a time without separators.
func compactMoment(text string) (at time.Time, err error) {
	layout := "200601021504"
	switch len(text) {
	case len("20060102150405"):
		layout = "20060102150405"
	case len(hourLayout):
		if day, isLast := strings.CutSuffix(text, "24"); isLast {
			at, err = compactMoment(day + "23")
			return at.Add(time.Hour), err
		}
		layout = hourLayout
	}
	if at, err = time.Parse(layout, text); err == nil && (at.Year() < 1980 || at.Year() > 2100) {
		err = strconv.ErrRange
	}
	return at, err
}

// read returns the time of a cell.
func (t *timeParser) read(text string, line int) (metric.Timestamp, error) {
	if isISO(text) {
		zoned := text[len(text)-1] == 'Z'
		if zoned || t.zone == time.UTC && strings.Trim(text[19:], "0123456789.") == "" {
			t.unzoned = t.unzoned || !zoned
			if at, err := metric.ParseTimestamp("", text[:10]+"T"+strings.TrimSuffix(text[11:], "Z")+"Z"); err == nil {
				return at, nil
			}
		}
	}
	if at, ok := t.readNumber(text); ok {
		return at, nil
	}
	if t.hours && len(text) == len(hourLayout) && leadingDigits(text) == len(text) {
		return 0, t.reject(text, line, "a date and an hour as yyyymmddhh")
	}
	m, ok := parseMoment(text)
	candidates := m.orders()
	if m.digits[0] != 4 {
		candidates &= t.order
	}
	if !ok || m.parts+min(m.month, 1) < 3 || candidates == 0 {
		return t.readLoose(text, line)
	}
	year, month, day, _ := m.day(candidates & -candidates) // the first of them
	clock := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Add(m.clock)
	if m.zoned && !t.spans.areSpans() {
		return metric.TimestampOf(clock.Add(-m.offset))
	}
	at, err := t.local(clock, m.zone)
	if place := placesByAbbreviation[m.zone]; err != nil && place != "" && t.zone == time.UTC {
		return 0, stop(t.reject(text, line, err.Error()), zoneChoices([]string{place})...)
	} else if err != nil {
		return 0, t.reject(text, line, err.Error())
	}
	return metric.TimestampOf(at)
}

// readNumber parses numbers whose meaning depends on the column: spreadsheet serial dates, and compact dates that could
// be Unix timestamps in the far future.
func (t *timeParser) readNumber(text string) (metric.Timestamp, bool) {
	if t.serial {
		days, err := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
		if err != nil || days < serialMin || days > serialMax {
			return 0, false
		}
		clock := time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC).
			Add(time.Duration(days * float64(24*time.Hour))).Round(time.Millisecond)
		local, err := t.local(clock, "")
		at, errAt := metric.TimestampOf(local)
		return at, err == nil && errAt == nil
	}
	if t.compact && len(text) != len(hourLayout) || t.hours && len(text) == len(hourLayout) {
		if clock, err := compactMoment(text); err == nil {
			local, err := t.local(clock, "")
			at, errAt := metric.TimestampOf(local)
			return at, err == nil && errAt == nil
		}
	}
	return 0, false
}

// readLoose parses Unix timestamps, days, months and years.
func (t *timeParser) readLoose(text string, line int) (metric.Timestamp, error) {
	at, err := calendar.ParseTime(t.name, text, beforeAll, false)
	if err == nil {
		isShort := len(text) <= len("20060102") && text != "0" // no other Unix timestamp is this short
		isUnix := !isShort && strings.Trim(text, "0123456789.") == ""
		isLocal := isShort || (!isUnix && calendar.IsLocalTime(text))
		if isLocal && t.zone != time.UTC {
			local, err := t.local(at.Time(), "")
			if err != nil {
				return 0, t.reject(text, line, err.Error())
			}
			return metric.TimestampOf(local)
		}
		t.unzoned = t.unzoned || isLocal
		return at, nil
	}
	if days, wrong := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64); wrong == nil && days >= serialMin &&
		days < serialMax {
		return 0, stop(t.reject(text, line,
			"a time; if it is a spreadsheet's day, save the cells in a format for dates, or use --time-format excel"),
			guess.NewChoice("for the serial dates of a spreadsheet", "time-format", serialFormat))
	}
	_, expected, _ := strings.Cut(err.Error(), "; expected ")
	if strings.Contains(expected, "now") {
		expected = "a time such as 2025-11-27 10:30:00 or 27.11.2025 10:30, or the seconds, ms, µs or ns since 1970"
	}
	return 0, t.reject(text, line, expected)
}

// beforeAll is passed as the current time so that relative times are rejected in files: they would change with each
// import.
var beforeAll = metric.TimestampMin.Time().AddDate(-1, 0, 0)
