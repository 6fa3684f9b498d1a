package process

import (
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

var errUnknownZone = errors.New("only DuckDB knows the time zone")

// localDays returns the days of a time zone as windows.
func localDays(zone string) (calendar.Window, error) {
	if !timezone.IsBuiltIn(zone) { // such as europe/rome; a process must not make the node open a file
		return calendar.Window{}, errUnknownZone
	}
	location, err := timezone.Load(zone)
	if err != nil {
		return calendar.Window{}, err
	}
	return calendar.ParseWindowIn("1d", calendar.NewZone(location))
}

// hasWholeDates reports whether each window of a result has one local date throughout. That is not so where clocks were
// set back across midnight, or outside the years whose rules the windows follow.
func hasWholeDates(result *aggregate.Result, zone string) bool {
	location, err := timezone.Load(zone)
	if err != nil {
		return false
	}
	checked := map[metric.Timestamp]bool{}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			if !checked[r.Start] && !isOneDate(r.Start.Time().In(location), (r.End-1).Time().In(location)) {
				return false
			}
			checked[r.Start] = true
		}
	}
	return true
}

// isOneDate reports whether the date is the same from first to last, which are about a day apart.
func isOneDate(first, last time.Time) bool {
	changed, _ := last.ZoneBounds()
	if changed.After(first) && changed.YearDay() != first.YearDay() {
		return false
	}
	return last.YearDay() == first.YearDay()
}
