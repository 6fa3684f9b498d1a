package samplefile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// placeIn matches a place in the name of a column.
	placeIn = regexp.MustCompile(`(?:` + zoneAreas + `)/[A-Za-z_/-]*[a-z]|Etc/GMT[+-]\d\d?`)
	// anyOffsetIn matches an offset in the name of a column, also in the spellings that zoneIn does not apply.
	anyOffsetIn = regexp.MustCompile(
		`(?i)(?:(?:GMT|UTC) ?|[(\[])([+−-]) ?(1[0-4]|0?\d)(?:[:.]?([034][05]))?h?(?:$|[^\d.])`,
	)
)

// otherZones has what an abbreviation in a name means besides its entry in placesByAbbreviation, if it has one.
// Loggers often keep standard time all year.
var otherZones = map[string]string{
	"PST": "-08:00", "MST": "-07:00", "CST": "-06:00", "EST": "-05:00", "CET": "+01:00", "EET": "+02:00",
	"AEST": "+10:00", "MEZ": "+01:00", "AKST": "-09:00", "HST": "-10:00", "NZST": "+12:00", "AWST": "+08:00",
	"ACST": "+09:30", "IST": "+05:30", "SGT": "+08:00", "HKT": "+08:00", "KST": "+09:00", "MSK": "+03:00",
	"SAST": "+02:00", "BRT": "-03:00", "MESZ": "Europe/Berlin", "AKDT": "America/Anchorage",
	"NZDT": "Pacific/Auckland", "WET": "Europe/Lisbon", "PT": "America/Los_Angeles", "MT": "America/Denver",
	"CT": "America/Chicago", "ET": "America/New_York", "EPT": "America/New_York",
}

// zonesInName returns the values of --time-zone that the name of a column may mean, the most likely first.
func zonesInName(name string) []string {
	if place := placeIn.FindString(name); place != "" {
		return []string{place}
	}
	if m := anyOffsetIn.FindStringSubmatch(name); m != nil {
		offset := fmt.Sprintf("%s%02s:%s", strings.Replace(m[1], "−", "-", 1), m[2], cmp.Or(m[3], "00"))
		if offset[1:] == "00:00" {
			return nil
		}
		return []string{offset}
	}
	var zones []string
	words := strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) })
	for i, word := range words {
		if isOrdinaryWord(word, name) {
			continue
		}
		if i > 0 && i == len(words)-1 { // Elsewhere, est. may be an estimate.
			word = strings.ToUpper(word)
		}
		own := withoutEmpty([]string{placesByAbbreviation[word], otherZones[word]})
		switch {
		case len(own) == 0:
		case zones != nil: // CET/CEST changes with the seasons.
			return own[:1]
		default:
			zones = own
		}
	}
	return zones
}

// isOrdinaryWord reports whether a word of a name only looks like a zone, as in DATE ET HEURE and Ankunft Ist.
func isOrdinaryWord(word, name string) bool {
	upper := strings.ToUpper(word)
	standsOut := word == upper && (name != strings.ToUpper(name) || strings.ContainsAny(name, "(["))
	return !standsOut && slices.Contains([]string{"ET", "IST", "WET", "WEST"}, upper)
}

// checkZoneName stops if times of day would be taken as UTC although the name of their column has another zone. Such
// a name seldom says whether the clocks change, and earlier releases have stored its rows in UTC.
func (t *table) checkZoneName(rows [][]string) error {
	if t.options.Zone != nil || t.times.zone != time.UTC {
		return nil
	}
	for _, name := range t.namesOf(t.columns.times) {
		zones := zonesInName(name)
		choices := t.columnsInUTC(name, rows)
		if len(zones)+len(choices) == 0 || !slices.ContainsFunc(rows, t.hasLocalTime) {
			continue
		}
		return doubt(slices.Concat(choices, zoneChoices(zones), []guess.Choice{inUTC()}),
			"the times have no offset, and the name of the column ", quote(name), " has another zone than UTC")
	}
	return nil
}

// zoneChoices offers values of --time-zone.
func zoneChoices(zones []string) (choices []guess.Choice) {
	for _, zone := range zones {
		meaning := "if they are local times in " + zone
		if !strings.Contains(zone, "/") {
			meaning = "if their offset is " + zone + " all year"
		}
		choices = append(choices, guess.NewChoice(meaning, "time-zone", zone))
	}
	return choices
}

// columnsInUTC offers the skipped columns with times in UTC, if the inferred time column is called local and differs.
func (t *table) columnsInUTC(name string, rows [][]string) (choices []guess.Choice) {
	if len(t.options.Times) > 0 || len(rows) == 0 || !strings.Contains(strings.ToLower(name), "local") {
		return nil
	}
	for i, other := range t.names {
		m, isTime := parseMoment(joinCells(rows[0], []int{i}))
		isInUTC := namesZone(other) && zonesInName(other) == nil && isTime && m.timed && m.parts > 0
		if isInUTC && slices.Contains(t.ignored, other) && !t.agreesWith(i, rows) {
			choices = append(choices, guess.NewChoice("if "+quote(other)+" is the time", "time", other))
		}
	}
	return choices
}

// hasLocalTime reports whether a row has a time of day without an offset.
func (t *table) hasLocalTime(cells []string) bool {
	if slices.Max(t.columns.times) >= len(cells) {
		return false
	}
	t.times.restart()
	at, err := t.times.read(t.timeOf(cells), 0)
	isMidnight := at.Time().Truncate(24 * time.Hour).Equal(at.Time())
	return err == nil && t.times.unzoned && (!isMidnight || t.hourly || t.values[0].clock != "")
}
