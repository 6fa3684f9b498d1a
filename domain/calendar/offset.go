package calendar

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// WindowOffset moves the starts of windows: first by months, then by a duration on the clock that the windows follow.
type WindowOffset struct{ Months, Micros int64 }

const (
	fieldOffset = "window_offset"
	offsetForm  = "whole numbers with units of mo (months), w, d, h, m, s, ms, in that order, " +
		"such as 6h, -2h or 14d6h, at most 100 years"
	longestMonth = 31 * microsPerDay
)

// offsetPattern has a group for each unit, which is named after it.
var offsetPattern = regexp.MustCompile(`^[+-]?(?:(?P<mo>\d+)mo)?(?:(?P<w>\d+)w)?(?:(?P<d>\d+)d)?` +
	`(?:(?P<h>\d+)h)?(?:(?P<m>\d+)m)?(?:(?P<s>\d+)s)?(?:(?P<ms>\d+)ms)?$`)

// ParseWindowOffset parses an offset such as 6h, 14d6h, 3mo or 0. A sign applies to all of its parts.
func ParseWindowOffset(text string) (WindowOffset, error) {
	text = strings.TrimSpace(text) // In a URL, an unescaped + becomes a space.
	if text == "0" {
		return WindowOffset{}, nil
	}
	invalid := fault.Field(fieldOffset, "is "+fault.Quote(text), offsetForm)
	parts := offsetPattern.FindStringSubmatch(text)
	if parts == nil || strings.Trim(text, "+-") == "" {
		return WindowOffset{}, invalid
	}
	count := func(unit string) int64 {
		n, _ := strconv.ParseInt(parts[offsetPattern.SubexpIndex(unit)], 10, 64) // 0 if missing; saturates
		return n
	}
	o := WindowOffset{Months: count("mo")}
	for _, unit := range windowUnits {
		n := count(unit.suffix)
		if n > WindowWidthMax/unit.micros {
			return WindowOffset{}, invalid
		}
		o.Micros += n * unit.micros
	}
	if text[0] == '-' {
		return WindowOffset{Months: -o.Months, Micros: -o.Micros}, nil
	}
	return o, nil
}

// IsZero reports whether o moves nothing.
func (o WindowOffset) IsZero() bool { return o == WindowOffset{} }

// startOf returns the local time to which o moves the start of a month. A day that the month lacks becomes its last.
func (o WindowOffset) startOf(month int64) int64 {
	return timeInMonth(month+o.Months, o.Micros)
}

// WithOffset returns w with its buckets moved by o.
func (w Window) WithOffset(o WindowOffset) (Window, error) {
	isMonthly := w.calendar != nil && w.calendar.months > 0
	switch {
	case w.width == 0:
		return Window{}, fault.Field(fieldOffset, "is given without window",
			"a window too, such as window=1h (--window 1h on the command line)")
	case exceeds(o.Months, monthsMax) || exceeds(o.Micros, WindowWidthMax):
		return Window{}, fault.Field(fieldOffset, "is too long", offsetForm)
	case !isMonthly && o.Months != 0:
		return Window{}, fault.Field(fieldOffset, "has months", "them only with windows of months or years")
	case isMonthly && exceeds(o.Micros, longestMonth-1):
		return Window{}, fault.Field(fieldOffset, "has 31 days or more",
			"at most 30d, which is the last day of each month, or months and days such as 3mo5d")
	}
	w.offset = o
	if w.calendar != nil {
		w.calendar = new(*w.calendar)
		w.calendar.offset = o
	}
	return w, nil
}

// Offset returns the argument of WithOffset.
func (w Window) Offset() WindowOffset { return w.offset }

func exceeds(n, limit int64) bool { return n < -limit || n > limit }
