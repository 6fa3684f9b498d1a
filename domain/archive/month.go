package archive

import (
	"slices"
	"time"
)

// MonthDaysMin is the number of days from which monthly files save work.
const MonthDaysMin = 3

// Month returns the calendar month of the day.
func (d Day) Month() Days {
	year, month, day := d.Start().Time().UTC().Date()
	first := d - Day(day-1)
	length := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
	return Days{First: first, Last: first + Day(length-1)}
}

// ByMonth divides ascending versions by calendar month.
func ByMonth(versions []Version) (months [][]Version) {
	for len(versions) > 0 {
		n, _ := State{Versions: versions}.find(versions[0].Day.Month().Last + 1)
		months = append(months, versions[:n:n])
		versions = versions[n:]
	}
	return months
}

// Month names the monthly files that were derived from the versions of a calendar month. They only save work. A State
// has them as long as it has all these versions.
type Month struct {
	Version       // of their manifest; Day is the first of the month
	Last    Day   `json:"last"`  // the last day that they cover
	Bytes   int64 `json:"bytes"` // of all objects
}

// Name returns the calendar month, such as 2026-12.
func (m Month) Name() string { return m.Day.Start().Time().UTC().Format("2006-01") }

// Prefix returns what the names of the month's objects begin with.
func (m Month) Prefix() string {
	return MonthsPrefix + m.Name() + "/" + m.Attempt + "/"
}

// MonthsPrefix begins the names of all monthly files.
const MonthsPrefix = "month="

// Derived is the result of writing monthly files.
type Derived struct {
	Month Month     `json:"month"`
	From  []Version `json:"from"`
}

// HasMonthly reports whether monthly files cover a day.
func (s State) HasMonthly(day Day) bool {
	return slices.ContainsFunc(s.Months, func(m Month) bool { return m.Day <= day && day <= m.Last })
}

func (s State) derived(d Derived) (State, bool, error) {
	days := d.Month.Day.Month()
	switch {
	case s.Role != Writer:
		return s, false, ErrReadOnly
	case s.HasMonthly(d.Month.Last) || !slices.Equal(d.From, s.Between(days.First, days.Last+1)):
		return s, false, nil
	}
	s = s.withoutMonths(days)
	s.Months = append(s.Months, d.Month)
	return s, true, nil
}

// withoutMonths discards the monthly files that cover any of the days.
func (s State) withoutMonths(days Days) State {
	s.Months = slices.DeleteFunc(slices.Clone(s.Months), func(m Month) bool {
		return m.Day <= days.Last && days.First <= m.Last
	})
	return s
}
