package samplefile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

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

// checkZoneColumn stops if times are about to be taken as UTC although a column names another zone. With several zones,
// or as a named tag, the column may describe customers instead, so it only warns. So it does for an unknown name.
func (t *table) checkZoneColumn(rows [][]string) error {
	at := slices.IndexFunc(t.names, zoneNames.MatchString)
	if at < 0 || t.options.Zone != nil || t.export || namesZone(t.times.name) {
		return nil
	}
	zones := map[string]bool{}
	var example, suggestion string
	for _, cells := range rows {
		cell := joinCells(cells, []int{at})
		m, isTime := parseMoment(joinCells(cells, t.columns.times))
		if !isTime || !m.timed || m.zoned || isGap(cell) || utcCell.MatchString(cell) {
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
		zones[cmp.Or(zone, cell)] = true
		example, suggestion = cell, zone
	}
	if len(zones) == 0 {
		return nil
	}
	var choices []guess.Choice
	hint := "; they are taken as UTC. To change that, delete this import with rm first, since its rows would count " +
		"twice; --time-zone sets one zone for a whole file"
	if len(zones) == 1 && suggestion != "" {
		choices = append(choices, guess.NewChoice("if they are local times", "time-zone", suggestion))
		hint = ""
	}
	d := doubt(append(choices, inUTC()),
		"the times have no offset, and the column ", quote(t.names[at]), " has zones such as ", quote(example), hint)
	if len(zones) > 1 || suggestion == "" || columnOf(except(t.options.Tags, t.options.advisedTags), t.names[at]) >= 0 {
		t.doubts = append(t.doubts, d)
		return nil
	}
	return &guess.DoubtError{Doubt: d}
}

// inUTC confirms the default zone.
func inUTC() guess.Choice {
	c := guess.NewChoice("if they are in UTC", "time-zone", "UTC")
	c.IsCurrent = true
	return c
}

// namesZone reports whether the name of a time column has its zone.
func namesZone(name string) bool {
	upper := strings.ToUpper(name)
	return strings.Contains(upper, "UTC") || strings.Contains(upper, "GMT") || biasIn.MatchString(name)
}
