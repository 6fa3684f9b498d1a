package calendar

import (
	"regexp"
	"strconv"
	"time"
)

// dayWords are the times that have a name.
var dayWords = map[string]string{"today": "now/d", "yesterday": "now-1d/d"}

// periods are the units of a calendar time, without their zone. M and Q are Grafana's month and quarter.
var periods = map[string]calendar{
	"s": {span: microsPerSecond}, "m": {span: 60 * microsPerSecond}, "h": {span: 3600 * microsPerSecond},
	"d": {span: microsPerDay}, "w": {span: 7 * microsPerDay},
	"mo": {months: 1}, "M": {months: 1}, "Q": {months: 3}, "y": {months: 12},
}

// calendarTime matches a step back from now, and the period to round to, as in now-1M/M.
var calendarTime = regexp.MustCompile(`^(?:now|(?:now)?-(\d{1,9})(mo|[smhdwMQy]))(?:/(mo|[smhdwMQy]))?$`)

// parseCalendarTime parses the times that depend on both now and the zone: words such as today, months and years
// before now, and roundings. A period means its first instant, or its last if latest is set.
func parseCalendarTime(text string, now int64, latest bool, zone Zone) (at int64, ok bool) {
	if meaning, isWord := dayWords[text]; isWord {
		text = meaning
	}
	m := calendarTime.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	count, _ := strconv.ParseInt(m[1], 10, 64) // 0 without a step
	step := periods[m[2]]
	period, rounds := periods[m[3]]
	if !rounds && step.months == 0 { // a plain duration, in which every day has 24 hours
		return 0, false
	}
	if count*step.months > monthsMax || count > WindowWidthMax/max(step.span, 1) {
		return 0, false
	}

	var local int64
	if step.followsDates() {
		local = monthsBefore(zone.local(now), count*step.months) - count*step.span
		at = zone.utc(local)
	} else {
		at = now - count*step.span
		local = zone.local(at)
	}
	if !rounds {
		return at, true
	}

	var start, end int64
	if period.followsDates() {
		start, end = period.floor(local)
		start, end = zone.utc(start), zone.utc(end)
	} else { // where clocks show an hour twice, each is a period of its own
		start = at - modulo(zone.local(at), period.span)
		end = start + period.span
	}
	if latest {
		return end - 1, true
	}
	return start, true
}

// followsDates reports whether the buckets consist of whole days.
func (c *calendar) followsDates() bool { return c.months > 0 || c.span >= microsPerDay }

// monthsBefore returns the same day and time of an earlier month, or of its last day if it is too short.
func monthsBefore(local, months int64) int64 {
	date := time.UnixMicro(local).UTC()
	month := int64(date.Year())*12 + int64(date.Month()) - 1
	return timeInMonth(month-months, local-monthStart(month))
}
