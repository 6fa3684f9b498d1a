package postgres

import (
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
)

var (
	utcZone = regexp.MustCompile(`(?i)^(etc/)?(utc|gmt|local|[+-]?0[0:]*)$`)
	// A plain number counts hours east of Greenwich. All other forms count west, as the zones Etc/GMT do.
	hoursZone = regexp.MustCompile(`(?i)^(utc|gmt)?([+-]?)0?(\d+)(:00)?$`)
	namedZone = regexp.MustCompile(`^[A-Z][\w+-]*(/[\w+-]+)*$`)
	wordStart = regexp.MustCompile(`(^|[/_])[a-z]`)
)

// zoneNamed returns the name in the time zone database for a value of SET TIME ZONE.
func zoneNamed(value string) (string, error) {
	names := []string{value, wordStart.ReplaceAllStringFunc(strings.ToLower(value), strings.ToUpper)}
	switch parts := hoursZone.FindStringSubmatch(value); {
	case utcZone.MatchString(value):
		return "UTC", nil
	case parts == nil:
	case (parts[1]+parts[4] == "") == (parts[2] == "-"):
		names = []string{"Etc/GMT+" + parts[3]}
	default:
		names = []string{"Etc/GMT-" + parts[3]}
	}
	for _, name := range names {
		if !namedZone.MatchString(name) {
			continue
		}
		if _, err := timezone.Load(name); err == nil {
			return name, nil
		}
	}
	return "", failure(invalidParameterValue, "the time zone %q is unknown; write a name such as 'Europe/Rome'", value)
}
