package samplefile

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// hourNames matches names of hour-of-day columns.
var hourNames = regexp.MustCompile(
	`(?i)^(hour|hora|heure|stunde|ora|uur|hr|he|hour[ _-]?ending|hour[ _-]?of[ _-]?day|periodo)$`,
)

// halfHourNames matches names of columns that number the half hours of a day, as the British electricity market does.
var halfHourNames = regexp.MustCompile(`(?i)^settlement[ _-]?period$`)

// hourParser parses an hour-of-day column: either clock hours from 0 to 23, or hours numbered from 1 to 24, the first
// of which starts at midnight. Days with a DST transition have 23 or 25. Like numberParser, it must observe the column
// first.
type hourParser struct {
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

// periodOf returns the length of a column's periods, and how many a day may have.
func periodOf(name string) (long time.Duration, most int) {
	if halfHourNames.MatchString(name) {
		return time.Hour / 2, 50
	}
	return time.Hour, 25
}

// isHours reports whether a column holds only hours.
func (k columnStats) isHours(name string) bool {
	_, most := periodOf(name)
	for cell := range k.distinct {
		if hour, err := strconv.Atoi(cell); err != nil || hour < 0 || hour > most || len(cell) > 2 { // 0010 is hhmm
			return false
		}
	}
	return k.filled > 0
}

func (h *hourParser) parse(text string, line int) (int, error) {
	hour, err := strconv.Atoi(text)
	if _, most := periodOf(h.name); err != nil || hour < 0 || hour > most {
		return 0, cellError(h.name, text, line, "the hour of a day")
	}
	return hour, nil
}

// observe inspects a cell in the first pass.
func (h *hourParser) observe(text string, line int) error {
	hour, err := h.parse(text, line)
	if h.text == "" {
		h.text, h.line = text, line
	}
	h.zero, h.most = h.zero || hour == 0, max(h.most, hour)
	return err
}

// decide chooses how hours are counted. format is --time-format, and dates its value for the dates alone.
func (h *hourParser) decide(format, dates string) error {
	format = strings.ToLower(format)
	switch {
	case halfHourNames.MatchString(h.name):
		h.numbered = true
	case h.text == "" || h.zero || strings.Contains(format, "h"):
	case h.most > 23 || strings.Contains(format, "k"):
		h.numbered = true
	default:
		return stop(
			cellError(h.name, h.text, h.line, "an hour 0 or 24 in the column, which shows how hours are counted"),
			guess.NewChoice("if the hours are 0 to 23", "time-format", dates+" hh"),
			guess.NewChoice("if the hours are 1 to 24", "time-format", dates+" kk"),
		)
	}
	return nil
}

// clock returns the suffix that turns the date of a row into a timestamp.
func (h *hourParser) clock(text string) string {
	if hour, err := strconv.Atoi(text); err == nil && !h.numbered {
		return fmt.Sprintf(" %02d:00", hour)
	}
	return ""
}

// add returns the start of the given hour on the day that starts at midnight.
func (h *hourParser) add(
	midnight metric.Timestamp, text string, line int, zone *time.Location,
) (metric.Timestamp, error) {
	hour, err := h.parse(text, line)
	if err != nil || !h.numbered {
		return midnight, err
	}
	from := midnight.Time().In(zone)
	long, _ := periodOf(h.name)
	at := from.Add(time.Duration(hour-1) * long)
	if at.Day() != from.Day() {
		return 0, cellError(h.name, text, line,
			fmt.Sprintf(
				"an hour of that day in %s; --time-zone with a place such as Europe/Madrid knows the days on which "+
					"clocks change", zone,
			))
	}
	return metric.TimestampOf(at)
}
