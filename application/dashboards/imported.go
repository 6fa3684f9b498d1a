package dashboards

import (
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// errImportedMissing stops a client that does not know the fields of imported dashboards, and would drop them.
var errImportedMissing = fault.Field("imported", "is missing in a change of an imported dashboard",
	"true, and all other fields of the dashboard")

// usesImportedFields reports whether a dashboard has fields that only imported ones may have.
func usesImportedFields(d inbound.Dashboard) bool {
	hasMore := func(c inbound.Chart) bool {
		return c != inbound.Chart{Title: c.Title, Queries: c.Queries} ||
			importedParameter.MatchString(currencyUnit.ReplaceAllString(c.Queries, "$end"))
	}
	hasKind := func(v inbound.Variable) bool { return v.Kind != "" }
	return slices.ContainsFunc(d.Charts, hasMore) || slices.ContainsFunc(d.Variables, hasKind)
}

// currencyUnit matches a unit such as suffix:EUR, which the console offers for any chart.
var currencyUnit = regexp.MustCompile(`unit(=|%3D)suffix(:|%3A|%253A)[A-Z]{3}(?P<end>$|&|%26)`)

// importedParameter matches a reducer, mappings or an imported unit, also in a further query, which is escaped twice.
var importedParameter = regexp.MustCompile(
	`(^|&|also=|%26)((reduce|mappings)(=|%3D)|unit(=|%3D)(\d|(si|suffix)[:%]))`)
