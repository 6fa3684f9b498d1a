package show

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Bytes is a size.
type Bytes int64

// String returns the size in the largest unit that leaves a whole number before the point.
func (b Bytes) String() string {
	value, unit := float64(b), 0
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	for ; math.Abs(value) >= 1024 && unit < len(units)-1; unit++ {
		value /= 1024
	}
	return Number(value) + " " + units[unit]
}

const digitsShown = 4

// Number returns a value with at least digitsShown digits, and no more behind the point than needed for them.
func Number(v float64) string {
	if abs := math.Abs(v); abs != 0 && (abs < 1e-3 || abs >= 1e15) {
		return strconv.FormatFloat(v, 'g', digitsShown, 64)
	}
	before := len(strconv.FormatFloat(math.Abs(math.Trunc(v)), 'f', 0, 64))
	text := strconv.FormatFloat(v, 'f', max(0, digitsShown-before), 64)
	if strings.Contains(text, ".") {
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return text
}

// timeForm is how people see a time.
const timeForm = "2006-01-02 15:04:05"

// forPeople returns a cell of a table in a terminal. Control characters are replaced, because stored names may hold them.
func forPeople(cell any) string {
	switch c := cell.(type) {
	case nil:
		return "-"
	case float64:
		return Number(c)
	case time.Time:
		return c.UTC().Format(timeForm)
	case time.Duration:
		return c.Round(time.Millisecond).String()
	}
	return Plain(oneLine.Replace(fmt.Sprint(cell)))
}

// oneLine keeps texts of several lines readable in a row, such as descriptions of alerts.
var oneLine = strings.NewReplacer("\r\n", " ", "\n", " ", "\t", " ")

// Plain returns a text without what a terminal would obey.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// forPrograms returns a cell of a CSV file. Durations are in milliseconds.
func forPrograms(cell any) string {
	switch c := cell.(type) {
	case nil:
		return ""
	case float64:
		return strconv.FormatFloat(c, 'f', -1, 64)
	case Bytes:
		return strconv.FormatInt(int64(c), 10)
	case time.Time:
		return c.UTC().Format(time.RFC3339Nano)
	case time.Duration:
		return strconv.FormatInt(c.Milliseconds(), 10)
	}
	return csvText(fmt.Sprint(cell))
}
