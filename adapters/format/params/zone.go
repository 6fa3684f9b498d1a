package params

import (
	"path"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/format/timezone"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// zones caches time zones by name. It is bounded because there are about 600 names and only their path.Clean form is
// accepted.
var zones sync.Map

// Zone returns the time zone of a name such as Europe/Rome; field names it in the error.
func Zone(field, name string) (calendar.Zone, error) {
	if known, ok := zones.Load(name); ok {
		return known.(calendar.Zone), nil //nolint:forcetypeassert,errcheck // nothing else is stored
	}
	location, err := timezone.Load(name)
	if err != nil || name != path.Clean(name) || name == "Local" {
		// the local zone would make results depend on the node
		return calendar.Zone{}, fault.Field(field, "is "+fault.Quote(name),
			"a time zone by its name, such as Europe/Rome, America/New_York or UTC")
	}
	zone := calendar.NewZone(location)
	zones.Store(name, zone)
	return zone, nil
}
