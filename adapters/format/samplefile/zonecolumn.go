package samplefile

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// zoneNames matches names of columns with time zones.
	zoneNames = regexp.MustCompile(
		`(?i)^(time[ _-]?zone|tz|zeitzone|fuseau horaire|zona horaria|utc[ _-]?offset|zone)$`,
	)
	// zoneCell matches a place or an offset.
	zoneCell = regexp.MustCompile(`^(?:((?:` + zoneAreas + `)/\S+)|(?:GMT|UTC)?([+-]\d\d:?\d\d))$`)
	// utcCell matches the spellings of UTC.
	utcCell = regexp.MustCompile(`(?i)^(Etc/)?(Z|UTC|GMT)?([+-]0?0(:?00)?)?$`)
)

const zoneAreas = `Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|US`

// placesByAbbreviation has a place whose clocks show an abbreviation.
var placesByAbbreviation = map[string]string{
	"PST": "America/Los_Angeles", "PDT": "America/Los_Angeles", "MST": "America/Denver", "MDT": "America/Denver",
	"CST": "America/Chicago", "CDT": "America/Chicago", "EST": "America/New_York", "EDT": "America/New_York",
	"BST": "Europe/London", "CET": "Europe/Berlin", "CEST": "Europe/Berlin", "EET": "Europe/Athens",
	"EEST": "Europe/Athens", "JST": "Asia/Tokyo", "AEST": "Australia/Sydney", "AEDT": "Australia/Sydney",
}

// checkZoneColumn stops if times are about to be taken as UTC although a column names another zone.
func (t *table) checkZoneColumn(rows [][]string) error {
	at := slices.IndexFunc(t.names, zoneNames.MatchString)
	if at < 0 || t.options.Zone != nil || t.export || t.times.zone != time.UTC || namesZone(t.times.name) {
		return nil
	}
	var zones []string
	var example string
	for _, cells := range rows {
		cell := joinCells(cells, []int{at})
		m, isTime := parseMoment(joinCells(cells, t.columns.times))
		isLocal := (isTime && m.timed && !m.zoned) || t.hasLocalTime(cells)
		if !isLocal || isGap(cell) || utcCell.MatchString(cell) {
			continue
		}
		parts := zoneCell.FindStringSubmatch(cell)
		zone := placesByAbbreviation[cell]
		if parts != nil {
			zone = parts[1] + parts[2]
		}
		if zone == "" && strings.EqualFold(t.names[at], "zone") {
			return nil // of a building, a grid or a cloud
		}
		if zone != "" && !slices.Contains(zones, zone) && len(zones) < choicesMax {
			zones = append(zones, zone)
		}
		example = cell
	}
	if example == "" {
		return nil
	}
	hint := ""
	if len(zones) != 1 {
		hint = "; --time-zone sets one zone for a whole file, so import the rows of each zone separately"
	}
	return doubt(append(zoneChoices(zones), inUTC()),
		"the times have no offset, and the column ", quote(t.names[at]), " has zones such as ", quote(example), hint)
}

// inUTC confirms the default zone.
func inUTC() guess.Choice { return guess.NewChoice("if they are in UTC", "time-zone", "UTC") }

// namesZone reports whether the name of a time column has its zone.
func namesZone(name string) bool {
	upper := strings.ToUpper(name)
	return strings.Contains(upper, "UTC") || strings.Contains(upper, "GMT") || biasIn.MatchString(name)
}
