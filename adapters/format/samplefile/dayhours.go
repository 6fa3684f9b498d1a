package samplefile

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// hourNames matches names of columns with the hours of days.
var hourNames = regexp.MustCompile(`(?i)^(hour|hora|heure|stunde|ora|uur|hr|he|hour[ _-]?ending|hour[ _-]?of[ _-]?day|periodo)$`)

// halfHourNames matches names of columns that number the half hours of days, as the British market does.
var halfHourNames = regexp.MustCompile(`(?i)^settlement[ _-]?period$`)

// dayHours reads a column with the hours of days: from 0 to 23 as clocks show them, or numbered from 1 to 24, of which the
// first begins at midnight. Days in which clocks change have 23 or 25. Its zero value knows nothing yet, as with numbers.
type dayHours struct {
	name     string
	numbered bool
	zero     bool // there is an hour 0
	most     int
	text     string // the first cell
	line     int
}

func isHourName(name string) bool {
	return hourNames.MatchString(name) || halfHourNames.MatchString(name)
}

// unit returns how long the hours of a column are, and how many a day may have.
func unit(name string) (long time.Duration, most int) {
	if halfHourNames.MatchString(name) {
		return time.Hour / 2, 50
	}
	return time.Hour, 25
}

// isHours reports whether a column has nothing but hours.
func (k kind) isHours(name string) bool {
	_, most := unit(name)
	for cell := range k.distinct {
		if hour, err := strconv.Atoi(cell); err != nil || hour < 0 || hour > most {
			return false
		}
	}
	return k.filled > 0
}

func (h *dayHours) parse(text string, line int) (int, error) {
	hour, err := strconv.Atoi(text)
	if _, most := unit(h.name); err != nil || hour < 0 || hour > most {
		return 0, rejection(h.name, text, line, "the hour of a day")
	}
	return hour, nil
}

// learn looks at a cell before any is read.
func (h *dayHours) learn(text string, line int) error {
	hour, err := h.parse(text, line)
	if h.text == "" {
		h.text, h.line = text, line
	}
	h.zero, h.most = h.zero || hour == 0, max(h.most, hour)
	return err
}

// decide chooses how hours are counted. form is --time-format.
func (h *dayHours) decide(form string) error {
	form = strings.ToLower(form)
	switch {
	case halfHourNames.MatchString(h.name):
		h.numbered = true
	case h.text == "" || h.zero || strings.Contains(form, "h"):
	case h.most > 23 || strings.Contains(form, "k"):
		h.numbered = true
	default:
		return rejection(h.name, h.text, h.line, "an hour 0 or 24 in the column, which shows how hours are counted; or --time-format \"yyyy-mm-dd hh\" for 0 to 23, \"yyyy-mm-dd kk\" for 1 to 24, with the date in the file's order")
	}
	return nil
}

// clock returns what follows the date of a row, so that the two are a time.
func (h *dayHours) clock(text string) string {
	if hour, err := strconv.Atoi(text); err == nil && !h.numbered {
		return fmt.Sprintf(" %02d:00", hour)
	}
	return ""
}

// add returns when an hour of the day begins that begins at midnight.
func (h *dayHours) add(midnight metric.Timestamp, text string, line int, zone *time.Location) (metric.Timestamp, error) {
	hour, err := h.parse(text, line)
	if err != nil || !h.numbered {
		return midnight, err
	}
	from := midnight.Time().In(zone)
	long, _ := unit(h.name)
	at := from.Add(time.Duration(hour-1) * long)
	if at.Day() != from.Day() {
		return 0, rejection(h.name, text, line, fmt.Sprintf("an hour of that day in %s; --time-zone with a place such as Europe/Madrid knows the days on which clocks change", zone))
	}
	return metric.TimestampOf(at)
}
