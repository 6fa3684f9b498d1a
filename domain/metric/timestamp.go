package metric

import (
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Timestamp is a point in time: microseconds since 1970-01-01T00:00:00Z, between TimestampMin and
// TimestampMax, so that it can always be written as ISO 8601.
type Timestamp int64

// The range of timestamps: years 1 to 9999, inclusive.
const (
	TimestampMin Timestamp = -62135596800_000000
	TimestampMax Timestamp = 253402300799_999999
)

const timestampForm = "a date and time with Z or a UTC offset, such as 2024-08-01T12:00:00Z (ISO 8601, at most 9 " +
	"decimals)"

// NewTimestamp checks that micros lies between TimestampMin and TimestampMax.
func NewTimestamp(micros int64) (Timestamp, error) {
	if t := Timestamp(micros); t >= TimestampMin && t <= TimestampMax {
		return t, nil
	}
	return 0, fault.Field("timestamp", "is outside the years 1 to 9999", "a time in them")
}

// TimestampOf converts t, truncating below a microsecond.
func TimestampOf(t time.Time) (Timestamp, error) { return NewTimestamp(t.UnixMicro()) }

// ParseTimestamp parses ISO 8601 with an offset (Z or ±hh:mm) and at most 9 fractional digits, truncated to
// microseconds. field names the input in the error.
func ParseTimestamp[T text](field string, text T) (Timestamp, error) {
	micros, ok := readTimestamp(text)
	if !ok {
		return 0, fault.Field(field, "is "+quoteShort(string(text)), timestampForm)
	}
	t, err := NewTimestamp(micros)
	if err != nil {
		return 0, fault.Field(field, "is "+quoteShort(string(text))+", outside the years 1 to 9999", timestampForm)
	}
	return t, nil
}

// Time returns t as a time.Time in UTC.
func (t Timestamp) Time() time.Time { return time.UnixMicro(int64(t)).UTC() }

// UnixMilli returns the millisecond in which t lies, counted from 1970.
func (t Timestamp) UnixMilli() int64 {
	ms := int64(t) / 1000
	if int64(t)%1000 < 0 {
		ms--
	}
	return ms
}

// String returns ISO 8601 in UTC with as many digits of fraction as needed.
func (t Timestamp) String() string {
	return string(t.AppendTo(make([]byte, 0, len("2006-01-02T15:04:05.000000Z"))))
}

func quoteShort(text string) string {
	const shownBytesMax = 64
	if len(text) > shownBytesMax {
		return strings.ToValidUTF8(`"`+text[:shownBytesMax]+`…"`, "?")
	}
	return `"` + strings.ToValidUTF8(text, "?") + `"`
}

// Millisecond is the resolution of Prometheus' protocols, and the time that a payload may occupy.
const Millisecond Timestamp = 1000

// MillisecondStart returns t rounded down to a whole millisecond.
func (t Timestamp) MillisecondStart() Timestamp { return Timestamp(t.UnixMilli()) * Millisecond }

// MillisecondEnd returns the last microsecond of t's millisecond.
func (t Timestamp) MillisecondEnd() Timestamp { return t.MillisecondStart() + Millisecond - 1 }
