package samplejson

import (
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const timestampForm = `a string such as "2024-08-01T12:00:00Z", ` +
	"or a number of seconds, ms, µs or ns since 1970 for a time from 1980 on"

func (d *Decoder) readTimestamp(f *fields) error {
	if c := d.scan.peek(); c == '-' || isDigit(c) {
		return d.scan.readUnixTime(f)
	}
	text, given, err := d.optionalText(f, "timestamp", timestampForm)
	if given && f.problem == nil {
		f.at, f.problem = parseTimestamp(text)
		f.timed = true
	}
	return err
}

// parseTimestamp tries RFC 3339 before the other forms of ISO 8601, since it needs no allocation.
func parseTimestamp(text []byte) (metric.Timestamp, error) {
	at, err := metric.ParseTimestamp("timestamp", text)
	if err == nil {
		return at, nil
	}
	if at, ok := calendar.ParseZonedTime(string(text)); ok {
		return at, nil
	}
	if _, ok := calendar.ParseUnixTime(string(text)); ok {
		return 0, fault.Field("timestamp", "is a number in quotes", timestampForm)
	}
	return 0, err
}

// readUnixTime reads a timestamp from the digits of a number, since a float64 would round nanoseconds.
func (s *scanner) readUnixTime(f *fields) error {
	start := s.pos
	if _, _, err := s.number(); err != nil {
		return err
	}
	text := s.data[start:s.pos]
	if f.at, f.timed = calendar.ParseUnixTime(withoutExponent(string(text))); !f.timed {
		f.bad("timestamp", "is "+fault.Excerpt(text), timestampForm)
	}
	return nil
}

// withoutExponent moves the decimal point of a number such as 1.7225136E9, as Java writes it. It leaves an exponent
// that no time needs.
func withoutExponent(number string) string {
	const exponentMax = 19
	at := strings.IndexAny(number, "eE")
	if at < 0 {
		return number
	}
	whole, fraction, _ := strings.Cut(number[:at], ".")
	exponent, err := strconv.Atoi(number[at+1:])
	if err != nil || exponent <= -len(whole) || exponent > exponentMax {
		return number
	}
	digits, point := whole+fraction+strings.Repeat("0", exponentMax), len(whole)+exponent
	return digits[:point] + "." + digits[point:]
}
