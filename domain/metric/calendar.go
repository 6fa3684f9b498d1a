package metric

import "time"

// Batches and responses hold hundreds of thousands of timestamps. This file parses and formats them several times
// faster than package time.

// text is the input of timestamp parsing, which avoids a copy.
type text interface{ string | []byte }

const (
	microsPerSecond = 1_000_000
	secondsPerDay   = 86_400
	fractionDigits  = 6 // of a Timestamp
	fractionRead    = 9 // accepted on input: nanoseconds

	// The Gregorian calendar repeats itself every 400 years. Counted from March on, leap days come last in their year.
	daysPerCycle = 146_097
	daysToEpoch  = 719_468 // from 0000-03-01 to 1970-01-01
)

// AppendTo appends String to b. It must not become encoding.TextAppender: encoding/json would then write a string,
// where the stored formats have microseconds.
func (t Timestamp) AppendTo(b []byte) []byte {
	if t < TimestampMin || t > TimestampMax { // the edge of a window may lie outside
		return t.Time().AppendFormat(b, time.RFC3339Nano)
	}
	seconds, micros := floorDivide(int64(t), microsPerSecond)
	days, clock := floorDivide(seconds, secondsPerDay)
	year, month, day := dateOf(days)
	b = appendDigits(b, year, 4)
	b = appendDigits(append(b, '-'), month, 2)
	b = appendDigits(append(b, '-'), day, 2)
	b = appendDigits(append(b, 'T'), clock/3600, 2)
	b = appendDigits(append(b, ':'), clock/60%60, 2)
	b = appendDigits(append(b, ':'), clock%60, 2)
	if micros != 0 {
		b = appendDigits(append(b, '.'), micros, fractionDigits)
		for b[len(b)-1] == '0' {
			b = b[:len(b)-1]
		}
	}
	return append(b, 'Z')
}

// readTimestamp parses YYYY-MM-DDThh:mm:ss, an optional fraction of one to nine digits, and Z or ±hh:mm. It returns
// microseconds since 1970, which may lie just outside the range of a Timestamp.
func readTimestamp[T text](text T) (micros int64, ok bool) {
	const fixed = len("2006-01-02T15:04:05")
	if len(text) <= fixed || text[4] != '-' || text[7] != '-' || text[10] != 'T' || text[13] != ':' || text[16] != ':' {
		return 0, false
	}
	century, year := twoDigits(text, 0), twoDigits(text, 2)
	month, day := twoDigits(text, 5), twoDigits(text, 8)
	hour, minute, second := twoDigits(text, 11), twoDigits(text, 14), twoDigits(text, 17)
	if century|year|month|day|hour|minute|second < 0 || hour > 23 || minute > 59 || second > 59 {
		return 0, false
	}
	days, ok := daysOf(100*century+year, month, day)
	if !ok {
		return 0, false
	}
	fraction, end, ok := readFraction(text, fixed)
	if !ok {
		return 0, false
	}
	offset, ok := readOffset(text[end:])
	seconds := days*secondsPerDay + hour*3600 + minute*60 + second - offset
	return seconds*microsPerSecond + fraction, ok
}

// readFraction reads the optional fraction of a second at text[i], cut to microseconds, and returns the index after it.
func readFraction[T text](text T, i int) (micros int64, end int, ok bool) {
	if text[i] != '.' {
		return 0, i, true
	}
	from := i + 1
	for i = from; i < len(text) && text[i]-'0' <= 9; i++ {
		if i-from < fractionDigits {
			micros = micros*10 + int64(text[i]-'0')
		}
	}
	for n := i - from; n < fractionDigits; n++ {
		micros *= 10
	}
	return micros, i, i > from && i-from <= fractionRead
}

// readOffset reads Z or ±hh:mm and returns seconds.
func readOffset[T text](text T) (seconds int64, ok bool) {
	if string(text) == "Z" {
		return 0, true
	}
	if len(text) != len("+00:00") || text[3] != ':' || (text[0] != '+' && text[0] != '-') {
		return 0, false
	}
	hours, minutes := twoDigits(text, 1), twoDigits(text, 4)
	if hours|minutes < 0 || hours > 23 || minutes > 59 {
		return 0, false
	}
	seconds = hours*3600 + minutes*60
	if text[0] == '-' {
		seconds = -seconds
	}
	return seconds, true
}

// dateOf returns the date of a day counted from 1970-01-01, from the year 0 on.
func dateOf(days int64) (year, month, day int64) {
	const before = 1 // cycles added, so that no number here is negative: unsigned ones divide faster
	n := uint64(days + daysToEpoch + before*daysPerCycle)
	cycle, inCycle := n/daysPerCycle, n%daysPerCycle
	yearOfCycle := (inCycle - inCycle/1460 + inCycle/36_524 - inCycle/146_096) / 365
	inYear := inCycle - (365*yearOfCycle + yearOfCycle/4 - yearOfCycle/100)
	fromMarch := (5*inYear + 2) / 153
	day = int64(inYear - (153*fromMarch+2)/5 + 1)
	year = int64(yearOfCycle+cycle*400) - before*400
	if fromMarch >= 10 {
		return year + 1, int64(fromMarch) - 9, day
	}
	return year, int64(fromMarch) + 3, day
}

// daysOf is the inverse of dateOf. ok is false for a date that does not exist.
func daysOf(year, month, day int64) (days int64, ok bool) {
	const before, shortestMonth = 1, 28
	if month < 1 || month > 12 || day < 1 {
		return 0, false
	}
	y, fromMarch := uint64(year+before*400), uint64(month+9)
	if month < 3 {
		y--
	} else {
		fromMarch -= 12
	}
	days = int64(365*y+y/4-y/100+y/400+(153*fromMarch+2)/5) + day - 1 - daysToEpoch - before*daysPerCycle
	if day <= shortestMonth {
		return days, true
	}
	_, sameMonth, sameDay := dateOf(days) // an excess day rolls over into the next month
	return days, sameMonth == month && sameDay == day
}

func floorDivide(a, by int64) (quotient, rest int64) {
	quotient, rest = a/by, a%by
	if rest < 0 {
		return quotient - 1, rest + by
	}
	return quotient, rest
}

// appendDigits appends n with width digits.
func appendDigits(b []byte, n int64, width int) []byte {
	b = append(b, "000000"[:width]...)
	for i := len(b) - 1; n > 0 && width > 0; i, width = i-1, width-1 {
		b[i] = byte('0' + n%10)
		n /= 10
	}
	return b
}

// twoDigits returns the two-digit number at i, or a negative number if it is not one.
func twoDigits[T text](text T, i int) int64 {
	tens, ones := text[i]-'0', text[i+1]-'0'
	if tens > 9 || ones > 9 {
		return -1
	}
	return int64(tens)*10 + int64(ones)
}
