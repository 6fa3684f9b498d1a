package calendar

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Period divides time into the days, weeks, months or years of a zone.
type Period struct {
	Window

	zone Zone
}

// periodDaysMax has the periods, with the most days that each can have.
var periodDaysMax = map[string]int{"1d": 1, "1w": 7, "1mo": 31, "1y": 366}

// ParsePeriod parses 1d, 1w, 1mo or 1y.
func ParsePeriod(text string, zone Zone, offset WindowOffset) (Period, error) {
	if _, isKnown := periodDaysMax[text]; !isKnown {
		return Period{}, fault.Field("period", "is "+fault.Quote(text), "1d, 1w, 1mo or 1y")
	}
	window, err := ParseWindowIn(text, zone)
	if err == nil {
		window, err = window.WithOffset(offset)
	}
	return Period{Window: window, zone: zone}, err
}

// Longest returns the length of the longest period. Every zone but UTC gets an hour for clocks that are set back, so
// that the result does not change with the zone's laws.
func (p Period) Longest() time.Duration {
	longest := time.Duration(periodDaysMax[p.text]) * 24 * time.Hour
	if len(p.zone.shifts) > 0 {
		longest += time.Hour
	}
	return longest
}

// Name returns the local date on which a period starts, with the time of day unless periods start at midnight.
func (p Period) Name(start metric.Timestamp) string {
	if p.offset.Micros%microsPerDay != 0 {
		return p.zone.Time(start).Format(time.DateTime)
	}
	return p.zone.Time(start).Format(time.DateOnly)
}
