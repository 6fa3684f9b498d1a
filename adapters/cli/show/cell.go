package show

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Bytes is a size.
type Bytes int64

// String formats the size in the largest unit in which it is at least 1.
func (b Bytes) String() string {
	value, unit := float64(b), 0
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	for ; math.Abs(value) >= 1024 && unit < len(units)-1; unit++ {
		value /= 1024
	}
	return Number(value) + " " + units[unit]
}

const digitsShown = 4

// Number formats a value with at least digitsShown digits, and no more decimals than those need.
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

// Numeral is a number that is already formatted.
type Numeral string

// Term is a cell that is worded differently for people and in CSV, where programs rely on the released value.
type Term struct{ Text, CSV string }

// exactNumber formats a value with the 15 digits that a float64 preserves of any decimal, so 0.1 + 0.2 is 0.3. Values
// too large to keep their cents that way get all digits.
func exactNumber(v float64) string {
	abs := math.Abs(v)
	if abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		return strconv.FormatFloat(v, 'g', 15, 64)
	}
	if abs < 1e13 {
		v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'e', 14, 64), 64) // cannot fail
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

// timeLayout is the format of times in tables.
const timeLayout = "2006-01-02 15:04:05"

// textCell formats a cell for a terminal. Control characters are replaced, because stored names may contain them.
func textCell(cell any) string {
	switch c := cell.(type) {
	case nil:
		return "-"
	case Term:
		return textCell(c.Text)
	case float64:
		return exactNumber(c)
	case time.Time:
		return c.UTC().Format(timeLayout)
	case time.Duration:
		return c.Round(time.Millisecond).String()
	}
	return Plain(oneLine.Replace(fmt.Sprint(cell)))
}

// oneLine keeps multi-line strings, such as alert descriptions, in one row.
var oneLine = strings.NewReplacer("\r\n", " ", "\n", " ", "\t", " ")

// Plain replaces the control characters that a terminal would interpret.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// csvCell formats a cell for CSV. Durations are in milliseconds.
func (t *Table) csvCell(cell any) string {
	switch c := cell.(type) {
	case nil:
		return ""
	case Term:
		return csvText(c.CSV)
	case float64:
		return strconv.FormatFloat(c, 'f', -1, 64)
	case Bytes:
		return strconv.FormatInt(int64(c), 10)
	case time.Time:
		local := c.In(cmp.Or(t.Zone, time.UTC))
		if t.CSVTimeLayout != "" {
			return local.Format(t.CSVTimeLayout)
		}
		if _, offset := local.Zone(); offset%60 != 0 { // RFC 3339 cannot express some historical offsets
			local = c.UTC()
		}
		return local.Format(time.RFC3339Nano)
	case time.Duration:
		return strconv.FormatInt(c.Milliseconds(), 10)
	}
	return csvText(fmt.Sprint(cell))
}
