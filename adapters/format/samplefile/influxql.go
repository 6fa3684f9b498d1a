package samplefile

import (
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// unixNanoseconds is how InfluxDB 1.x prints times by default.
var unixNanoseconds = regexp.MustCompile(`^\d{19}$`)

// checkInfluxQL stops at the CSV of InfluxDB 1.x, unless the user has named its tags.
func (c *columns) checkInfluxQL(l layout, o Options) error {
	const topic = "influxql"
	if o.decidesByTags(topic) || l.records || len(l.header) < 3 || len(l.rows) == 0 {
		return nil
	}
	isGrouped := slices.Equal(l.header[:3], []string{"name", "tags", "time"})
	// Many other tables begin with name and time.
	isPlain := slices.Equal(l.header[:2], []string{"name", "time"}) &&
		len(l.rows[0]) > 1 && unixNanoseconds.MatchString(l.rows[0][1])
	if !isGrouped && !isPlain {
		return nil
	}
	return doubt([]guess.Choice{c.used().Choice("to import it like any other table").Deciding(topic)},
		"this looks like a CSV of InfluxDB 1.x, whose series would get other names and tags than an agent's new ",
		"samples; to continue them, import the output of `influx_inspect export` instead ",
		"(see \"Migrating from InfluxDB\" in the manual)")
}
