package dashboards

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// usesImportedFields reports whether a dashboard has fields that only imported ones may have.
func usesImportedFields(d inbound.Dashboard) bool {
	hasMore := func(c inbound.Chart) bool {
		return c != inbound.Chart{Title: c.Title, Queries: c.Queries} || importedParameter.MatchString(c.Queries)
	}
	hasKind := func(v inbound.Variable) bool { return v.Kind != "" }
	return slices.ContainsFunc(d.Charts, hasMore) || slices.ContainsFunc(d.Variables, hasKind)
}

// importedParameter matches a reducer, mappings or an imported unit, also in a further query, which is escaped twice.
var importedParameter = regexp.MustCompile(
	`(^|&|also=|%26)((reduce|mappings)(=|%3D)|unit(=|%3D)(\d|(si|suffix)[:%]))`)

// newParameters are the parameters of charts and queries that each version added. The consoles before it drop them when
// they edit a panel. One with a value is a new value of an older parameter, which they would not draw.
var newParameters = map[int][]string{
	2: {"bar", "columns", "decimals", "figures", "levels", "own_range", "ref"},
	3: {"compare"},
	4: {"compare=period"},
}

// countUsing returns how many charts have one of the parameters that a version added.
func countUsing(version int, charts []inbound.Chart) (count int) {
	hasOne := func(query string) bool {
		parameters, _ := url.ParseQuery(query) // skips what is malformed
		return slices.ContainsFunc(newParameters[version], func(added string) bool {
			name, value, hasValue := strings.Cut(added, "=")
			return parameters.Has(name) && (!hasValue || parameters.Get(name) == value)
		})
	}
	for _, c := range charts {
		parameters, _ := url.ParseQuery(c.Queries)
		if hasOne(c.Queries) || slices.ContainsFunc(parameters["also"], hasOne) {
			count++
		}
	}
	return count
}

// versionOf returns the version that the content of a dashboard needs, or 0.
func versionOf(d inbound.Dashboard) int {
	for version := inbound.DashboardVersion; version > 2; version-- {
		if countUsing(version, d.Charts) > 0 {
			return version
		}
	}
	listsSeries := func(v inbound.Variable) bool { return v.Kind == inbound.VariableSeries }
	if len(d.Omitted) > 0 || slices.ContainsFunc(d.Variables, listsSeries) || countUsing(2, d.Charts) > 0 {
		return 2
	}
	return 0
}

// checkClient stops a console that was loaded from an older node, and drops the fields that it does not know. A client
// without a version may still add, move and remove charts, and edit them if it keeps their parameters.
func checkClient(change, current inbound.Dashboard) error {
	const advice = "in the console, reload the page from an upgraded node"
	if current.Imported && !change.Imported {
		return fault.Field("imported", "is missing in a change of an imported dashboard", "true; "+advice)
	}
	isEdit := len(change.Charts) == len(current.Charts)
	for version := range newParameters {
		if change.Version >= version || !isEdit {
			continue
		}
		if countUsing(version, change.Charts) < countUsing(version, current.Charts) {
			return fault.Field("version", "is missing or too low in a change that removes newer settings from a panel",
				fmt.Sprintf("%d; %s", current.Version, advice))
		}
	}
	return nil
}
