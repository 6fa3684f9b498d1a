package samplefile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// times reads the column with the times, in one form. Its zero value knows nothing yet: learn looks at each of the column's
// cells, and decide chooses the form.
type times struct {
	name  string         // of the column
	zone  *time.Location // of times without an offset
	form  string         // --time-format
	order order          // those that are still possible; one after decide

	compact bool // numbers are dates and times without separators, such as 202511271030
	hours   bool // numbers of ten digits are dates and hours, such as 2025112710, and no epochs
	hourly  int  // how many more of them could be dates and hours than could not
	serial  bool // numbers are the days of a spreadsheet
	spans   spans
	unsure  string // a cell that has several readings
	line    int    // its line
	unzoned bool   // whether a time had no offset
	walls
}

// spans finds out whether 10:00-11:00 is a span of time in a column, or 10:00 with an offset: spans are equally long, and offsets
// alike.
type spans struct {
	length       time.Duration
	first        time.Duration // offset
	seen, differ bool
	others       bool // some cells are no such spans
}

func (s *spans) learn(m *moment) {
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

func (s *spans) are() bool { return s.differ && !s.others }

// The days of spreadsheets, which count from 1899-12-30.
const (
	serialForm  = "excel"
	serialLeast = 20_000 // 1954
	serialMost  = 80_000 // 2119
)

// newTimes returns a reader for --time-format, which has the letters d, m and y in the order in which days, months and years
// stand, or is serialForm.
func newTimes(name, form string, zone *time.Location) (*times, error) {
	if zone == nil {
		zone = zoneIn(name)
	}
	t := &times{name: name, zone: zone, form: form, order: anyOrder, serial: form == serialForm, walls: newWalls(zone)}
	if form == "" || t.serial {
		return t, nil
	}
	letters := ""
	for _, c := range strings.ToLower(form) {
		if strings.ContainsRune("dmy", c) && !strings.ContainsRune(letters, c) {
			letters += string(c)
		}
	}
	t.order = map[string]order{"dmy": dayFirst, "mdy": monthFirst, "ymd": yearFirst}[letters]
	t.hours = slices.Contains([]string{"yyyymmddhh", "%y%m%d%h"}, strings.ToLower(form))
	if t.order == 0 {
		return nil, fmt.Errorf("--time-format: is %q; expected the order of day, month and year, such as dd/mm/yyyy, or excel", form)
	}
	return t, nil
}

var (
	// offsetIn matches an offset from UTC in the name of a column, as in "Date Time, GMT+01:00".
	offsetIn = regexp.MustCompile(`\b(?:GMT|UTC) ?([+-]\d\d):?(\d\d)\b`)
	// biasIn matches what Windows' performance monitor calls the times: its zone, and the minutes from there to UTC.
	biasIn = regexp.MustCompile(`^\(PDH-[CT]SV [\d.]+\).*\((-?\d+)\)$`)
)

// zoneIn returns the zone that the name of a column says, or UTC.
func zoneIn(name string) *time.Location {
	minutes := 0
	if m := offsetIn.FindStringSubmatch(name); m != nil {
		hours, _ := strconv.Atoi(m[1])
		if minutes, _ = strconv.Atoi(m[2]); m[1][0] == '-' {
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

// zoneTaken returns the zone of the times without an offset, "" if there were none.
func (t *times) zoneTaken() string {
	if !t.unzoned {
		return ""
	}
	return t.zone.String()
}

// restart forgets the times that were read.
func (t *times) restart() {
	t.unzoned = false
	t.walls.restart()
}

// learn looks at a cell before any is read.
func (t *times) learn(text string, line int) error {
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
	m, ok := readMoment(text)
	could := m.orders()
	if ok {
		t.spans.learn(&m)
	}
	if !ok || m.parts+min(m.month, 1) < 3 || m.digits[0] == 4 || could == 0 {
		return nil // read reports what is wrong
	}
	if could&t.order == 0 {
		expected := "the order of day, month and year that the lines before have"
		if t.form != "" {
			expected = t.form
		}
		return t.reject(text, line, expected)
	}
	if t.order &= could; could&(could-1) != 0 && t.unsure == "" && m.ambiguous() {
		t.unsure, t.line = text, line
	}
	return nil
}

// ambiguous reports whether orders make a difference.
func (m *moment) ambiguous() bool {
	seen := map[[3]int]bool{}
	for o := yearFirst; o <= monthFirst; o <<= 1 {
		if m.orders()&o != 0 {
			year, month, day, _ := m.day(o)
			seen[[3]int{year, month, day}] = true
		}
	}
	return len(seen) > 1
}

// decide fails if the column's cells have several readings.
func (t *times) decide() error {
	t.hours = t.hours || t.hourly >= 0 // few epochs look like dates
	if t.order&(t.order-1) == 0 || t.unsure == "" {
		return nil
	}
	m, _ := readMoment(t.unsure)
	var could []string
	for o, form := range map[order]string{yearFirst: "yy-mm-dd", dayFirst: "dd/mm/yyyy", monthFirst: "mm/dd/yyyy"} {
		if year, month, day, ok := m.day(o); ok && t.order&o != 0 {
			could = append(could, fmt.Sprintf("%04d-%02d-%02d (--time-format %s)", year, month, day, form))
		}
	}
	slices.Sort(could)
	return t.reject(t.unsure, t.line, strings.Join(could, " or ")+", whichever is meant")
}

func (t *times) reject(text string, line int, expected string) error {
	return rejection(t.name, text, line, expected)
}

// isISO reports whether a text is a date and a time of day with seconds as metric.ParseTimestamp reads them, but for the T
// and the offset.
func isISO(text string) bool {
	return len(text) >= len("2006-01-02 15:04:05") && text[4] == '-' && text[7] == '-' && (text[10] == ' ' || text[10] == 'T') && text[13] == ':' && text[16] == ':'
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
func (t *times) read(text string, line int) (metric.Timestamp, error) {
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
	if t.hours && len(text) == len(hourLayout) && digitsOf(text) == len(text) {
		return 0, t.reject(text, line, "a date and an hour as yyyymmddhh")
	}
	m, ok := readMoment(text)
	could := m.orders()
	if m.digits[0] != 4 {
		could &= t.order
	}
	if !ok || m.parts+min(m.month, 1) < 3 || could == 0 {
		return t.readLoose(text, line)
	}
	year, month, day, _ := m.day(could & -could) // the first of them
	clock := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Add(m.clock)
	if m.zoned && !t.spans.are() {
		return metric.TimestampOf(clock.Add(-m.offset))
	}
	at, err := t.local(clock, m.zone)
	if err != nil {
		return 0, t.reject(text, line, err.Error())
	}
	return metric.TimestampOf(at)
}

// readNumber reads what only a column can mean: spreadsheets' days, and dates with times that could be epochs of the far future.
func (t *times) readNumber(text string) (metric.Timestamp, bool) {
	if t.serial {
		days, err := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
		if err != nil || days < serialLeast || days > serialMost {
			return 0, false
		}
		clock := time.Date(1899, time.December, 30, 0, 0, 0, 0, time.UTC).Add(time.Duration(days * float64(24*time.Hour))).Round(time.Millisecond)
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

// readLoose reads numbers, days, months and years.
func (t *times) readLoose(text string, line int) (metric.Timestamp, error) {
	at, err := aggregate.ParseMoment(t.name, text, beforeAll, false)
	if err == nil {
		if len(text) <= len("20060102") && t.zone != time.UTC { // no epoch is so short
			local, err := t.local(at.Time(), "")
			if err != nil {
				return 0, t.reject(text, line, err.Error())
			}
			return metric.TimestampOf(local)
		}
		t.unzoned = t.unzoned || len(text) <= len("20060102") && text != "0"
		return at, nil
	}
	if days, wrong := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64); wrong == nil && days >= serialLeast && days < serialMost {
		return 0, t.reject(text, line, "a time; if it is a spreadsheet's day, save the cells in a format for dates, or use --time-format excel")
	}
	_, expected, _ := strings.Cut(err.Error(), "; expected ")
	if strings.Contains(expected, "now") {
		expected = "a time such as 2025-11-27 10:30:00 or 27.11.2025 10:30, or the seconds, ms, µs or ns since 1970"
	}
	return 0, t.reject(text, line, expected)
}

// beforeAll has times before now refused in files: they would change with each import.
var beforeAll = metric.TimestampMin.Time().AddDate(-1, 0, 0)
