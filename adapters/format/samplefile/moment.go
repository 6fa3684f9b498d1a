package samplefile

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// moment is a time as written in a cell, before the order of day, month and year is known.
type moment struct {
	date   [3]int // in written order
	digits [3]int // how many digits each has
	parts  int    // of date that there are
	month  int    // 1 to 12 if given by name, and then not in date
	mark   byte   // between the parts of the date
	timed  bool
	clock  time.Duration // since midnight
	zoned  bool
	offset time.Duration // from UTC, if zoned
	minus  bool          // the offset has a minus, which may also separate the ends of a span
	zone   string        // an abbreviation that needs a time zone to resolve, such as CET
	loose  bool          // it could also be a label: a month, a span such as 06:00 - 14:00, or 20251127_103000
}

// months maps the first letters of month names to their numbers, in English, German, French, Italian, Spanish and
// Portuguese.
var months = map[string]int{
	"jan": 1, "gen": 1, "ene": 1, "feb": 2, "fév": 2, "fev": 2, "mar": 3, "mär": 3, "mrz": 3, "apr": 4, "avr": 4,
	"abr": 4, "may": 5, "mai": 5,
	"mag": 5, "jun": 6, "jui": 6, "giu": 6, "jul": 7, "lug": 7, "aug": 8, "aoû": 8, "ago": 8, "sep": 9, "set": 9,
	"oct": 10, "okt": 10,
	"ott": 10, "out": 10, "nov": 11, "dec": 12, "dez": 12, "déc": 12, "dic": 12,
}

// weekdays lists abbreviated weekdays and filler words, which are ignored.
const weekdays = " mon tue wed thu fri sat sun mo di mi do fr sa so lun mer jeu ven sam dim gio sab dom mié jue " +
	"vie at um à "

// parseMoment parses a date, a time of day or both, with their parts in any order. For a span such as 10:00 - 11:00 it
// returns the start. It returns false for anything else.
func parseMoment(text string) (m moment, ok bool) {
	text = respellLogTime(text)
	text = strings.ReplaceAll(text, "–", " - ") // an en dash is not a minus
	if from, to, is := strings.Cut(text, " - "); is {
		end, ok := parseMoment(to)
		if !ok {
			return m, false
		}
		m, ok = parseMoment(from)
		if ok && m.timed != end.timed && (m.parts+m.month == 0 || end.parts+end.month == 0) {
			// a date and its time of day
			m, ok = parseMoment(from + " " + to)
		}
		m.loose = true
		return m, ok
	}
	m.loose = len(text) > len("20060102") && leadingDigits(text) == len("20060102") &&
		strings.IndexByte("_-", text[len("20060102")]) >= 0
	for rest := expandISO(text); rest != ""; {
		c := rest[0]
		switch {
		case isDigit(c):
			end := leadingDigits(rest)
			if end < len(rest) && rest[end] == ':' && !m.timed {
				rest, ok = m.readClock(rest)
				if !ok {
					return m, false
				}
				continue
			}
			if hasDate := m.parts+min(m.month, 1) == len(m.date); hasDate && !m.timed {
				m.loose = true
				if rest, ok = m.readClock(expandClock(rest)); !ok {
					return m, false
				}
				continue
			}
			if m.parts == len(m.date) || end > 4 {
				return m, false
			}
			m.date[m.parts], m.digits[m.parts] = atoi(rest[:end]), end
			m.parts++
			rest = rest[end:]
			if rest != "" && strings.IndexByte("-./", rest[0]) >= 0 && m.parts < len(m.date) {
				m.mark = rest[0]
				if len(rest) == 1 && m.mark != '.' {
					return m, false
				}
				rest = rest[1:]
			}
		case (c == '+' || c == '-') && m.timed && !m.zoned:
			rest, ok = m.readOffset(rest)
			if !ok {
				return m, false
			}
		case c == '[' && m.zoned && rest[len(rest)-1] == ']': // Java appends the zone name to the offset
			rest, m.loose = "", true
		case c == '@' && m.parts > 0 || c == '.' && m.parts+m.month == 0:
			rest, m.loose = rest[1:], true
		case c == ' ' || c == ',' || m.month > 0 && !m.timed && strings.IndexByte("-./", c) >= 0:
			rest = rest[1:]
		default:
			r, _ := utf8.DecodeRuneInString(rest)
			if !unicode.IsLetter(r) {
				return m, false
			}
			end := strings.IndexFunc(rest, func(r rune) bool { return !unicode.IsLetter(r) })
			if end < 0 {
				end = len(rest)
			}
			if !m.readWord(rest[:end]) {
				return m, false
			}
			rest = rest[end:]
		}
	}
	m.defaultToFirstDay()
	return m, m.parts == 0 && m.month == 0 && m.timed || m.parts == 3 && m.month == 0 || m.parts == 2 && m.month > 0
}

// respellLogTime removes the colon after the date, and any brackets, from a time as web servers log it:
// [22/Dec/2024:22:19:43 +0000].
func respellLogTime(text string) string {
	const date = len("22/Dec/2024")
	bare := text
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		bare = text[1 : len(text)-1]
	}
	if len(bare) <= date || bare[2] != '/' || bare[6] != '/' || bare[date] != ':' {
		return text
	}
	return bare[:date] + " " + bare[date+1:]
}

// defaultToFirstDay adds the first day to a month such as 2025-11, 11/2025 or Nov 2025.
func (m *moment) defaultToFirstDay() {
	isYear := func(at int) bool { return m.digits[at] == 4 && m.date[at] >= 1600 && m.date[at] <= 2100 }
	switch {
	case m.timed:
	case m.parts == 1 && m.month > 0 && isYear(0):
		m.date[1], m.digits[1], m.parts, m.loose = 1, 1, 2, true
	case m.parts == 2 && m.month == 0 && m.mark != 0 && (isYear(0) || isYear(1)) && m.digits[0]+m.digits[1] <= 6:
		if isYear(1) {
			m.date[0], m.date[1] = m.date[1], m.date[0]
			m.digits[0], m.digits[1] = m.digits[1], m.digits[0]
		}
		m.date[2], m.digits[2], m.parts, m.loose = 1, 1, 3, true
	}
}

// expandISO converts the basic format of ISO 8601, 20251127T103000 or with another separator, to the extended format.
func expandISO(text string) string {
	const date = len("20060102")
	if len(text) < date+len("T1504") || leadingDigits(text) != date || strings.IndexByte("T _-", text[date]) < 0 {
		return text
	}
	return text[:4] + "-" + text[4:6] + "-" + text[6:date] + " " + expandClock(text[date+1:])
}

// expandClock adds the colons to a text that begins with hhmm or hhmmss.
func expandClock(text string) string {
	n := leadingDigits(text)
	if n != len("1504") && n != len("150405") {
		return text
	}
	return text[:2] + ":" + strings.TrimSuffix(text[2:4]+":"+text[4:n], ":") + text[n:]
}

func isDigit(c byte) bool { return c-'0' <= 9 }

// leadingDigits returns the number of digits at the start of text.
func leadingDigits(text string) (n int) {
	for n < len(text) && isDigit(text[n]) {
		n++
	}
	return n
}

// atoi returns the value of a short string of digits.
func atoi(digits string) (n int) {
	for i := range len(digits) {
		n = 10*n + int(digits[i]-'0')
	}
	return n
}

// readClock reads h:mm, h:mm:ss and h:mm:ss.fraction, also without leading zeros.
func (m *moment) readClock(text string) (rest string, ok bool) {
	m.timed = true
	rest = text
	for unit := time.Hour; ; unit /= 60 {
		n := leadingDigits(rest)
		if n == 0 || n > 2 || (unit < time.Hour && atoi(rest[:n]) > 59) {
			return rest, false
		}
		m.loose = m.loose || (unit < time.Hour && n == 1) // 2:1 may be a score
		m.clock += time.Duration(atoi(rest[:n])) * unit
		rest = rest[n:]
		if unit == time.Second || rest == "" || rest[0] != ':' {
			if unit == time.Hour {
				return rest, false
			}
			break
		}
		rest = rest[1:]
	}
	if len(rest) > 1 && (rest[0] == '.' || rest[0] == ',') && isDigit(rest[1]) {
		rest = rest[1:]
		for unit := time.Second / 10; rest != "" && isDigit(rest[0]); unit /= 10 {
			m.clock += time.Duration(rest[0]-'0') * unit
			rest = rest[1:]
		}
	}
	return rest, m.clock <= 24*time.Hour
}

// readOffset reads +hh, +hhmm and +hh:mm.
func (m *moment) readOffset(text string) (rest string, ok bool) {
	m.zoned, rest = true, text[1:]
	n := leadingDigits(rest)
	if n != 2 && n != 4 {
		return rest, false
	}
	hours, minutes := atoi(rest[:2]), atoi(rest[2:n])
	rest = rest[n:]
	if n == 2 && len(rest) > 2 && rest[0] == ':' && leadingDigits(rest[1:]) == 2 {
		minutes, rest = atoi(rest[1:3]), rest[3:]
	}
	m.offset = time.Duration(hours)*time.Hour + time.Duration(minutes)*time.Minute
	m.minus = text[0] == '-'
	if m.minus {
		m.offset = -m.offset
	}
	m.loose = m.loose || hours == 24 && m.parts == 0
	return rest, minutes < 60 && (hours < 24 || m.minus && m.offset == -24*time.Hour)
}

// readWord reads the name of a month, a weekday or a time zone, or a marker such as T or PM.
func (m *moment) readWord(word string) bool {
	switch lower := strings.ToLower(word); {
	case lower == "t" && m.parts > 0 && !m.timed:
		return true
	case lower == "uhr" && m.timed:
		m.loose = true
		return true
	case lower == "z" || lower == "utc" || lower == "gmt":
		was := m.zoned
		m.zoned = true
		return m.timed && (!was || m.offset == 0) // Go writes +0000 UTC
	case lower == "am" || lower == "pm":
		if !m.timed || m.clock < time.Hour && lower == "pm" || m.clock >= 13*time.Hour {
			return false
		}
		if noon := 12 * time.Hour; m.clock >= noon && lower == "am" {
			m.clock -= noon
		} else if m.clock < noon && lower == "pm" {
			m.clock += noon
		}
		return true
	case m.month == 0 && m.parts < 3 && monthOf(lower) > 0:
		m.month = monthOf(lower)
		return true
	case strings.Contains(weekdays, " "+lower+" ") || strings.HasSuffix(lower, "day") ||
		strings.HasSuffix(lower, "tag"):
		return m.parts == 0
	case m.timed && m.zone == "" && len(word) >= 3 && len(word) <= 5 && word == strings.ToUpper(word):
		m.zone = word
		return true
	}
	return false
}

func monthOf(lower string) int {
	const prefixBytesMax = 16 // more than any key of months; all prefixes of a long word would take quadratic time
	for end := range lower[:min(len(lower), prefixBytesMax)] {
		if month := months[lower[:end]]; month > 0 {
			if strings.HasPrefix(lower, "juil") {
				return int(time.July)
			}
			return month
		}
	}
	return months[lower]
}

// order is the order of year, month and day in a date.
type order uint8

const (
	yearFirst order = 1 << iota
	dayFirst
	monthFirst
	anyOrder = yearFirst | dayFirst | monthFirst
)

// day interprets the date in one order. It returns false if there is no such date.
func (m *moment) day(o order) (year, month, day int, ok bool) {
	a, b, c := m.date[0], m.date[1], m.date[2]
	digits := m.digits[2]
	switch {
	case m.month > 0 && m.digits[0] == 4: // 2025 Nov 27
		year, month, day, digits = a, m.month, b, m.digits[0]
	case m.month > 0:
		year, month, day, digits = b, m.month, a, m.digits[1]
	case o == yearFirst:
		year, month, day, digits = a, b, c, m.digits[0]
	case o == dayFirst:
		year, month, day = c, b, a
	default:
		year, month, day = c, a, b
	}
	switch digits {
	case 2:
		year += 2000
		if year >= 2070 {
			year -= 100
		}
	case 4:
	default:
		return 0, 0, 0, false
	}
	ok = month >= 1 && month <= 12 && day >= 1 &&
		(day <= 28 || time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Day() == day)
	return year, month, day, ok && year > 0
}

// orders returns the orders in which the date is valid. Dots are used only in dates that start with the day or a
// four-digit year.
func (m *moment) orders() (candidates order) {
	for o := yearFirst; o <= monthFirst; o <<= 1 {
		if _, _, _, ok := m.day(o); ok && (o != monthFirst || m.mark != '.') &&
			(o != yearFirst || m.digits[0] == 4 || m.mark != '.') {
			candidates |= o
		}
	}
	return candidates
}
