package dashboards

import (
	"net/url"
	"slices"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// versionOf returns the version that a node of release 7f282547 needs with a change of a dashboard, or 0. In a mixed
// cluster, a client may read the dashboard here and send its change there.
func versionOf(d inbound.Dashboard) int {
	version := 0
	listsSeries := func(v inbound.Variable) bool { return v.Kind == inbound.VariableSeries }
	if len(d.Omitted) > 0 || slices.ContainsFunc(d.Variables, listsSeries) {
		version = 2
	}
	for _, c := range d.Charts {
		for _, query := range queriesOf(c) {
			version = max(version, versionOfQuery(query))
		}
	}
	return version
}

// queriesOf returns the parameters of each query of a chart.
func queriesOf(c inbound.Chart) []url.Values {
	first, _ := url.ParseQuery(c.Queries) // skips what is malformed
	queries := []url.Values{first}
	for _, query := range first["also"] {
		further, _ := url.ParseQuery(query)
		queries = append(queries, further)
	}
	return queries
}

var parametersOfVersion2 = []string{"bar", "columns", "decimals", "figures", "levels", "own_range", "ref"}

func versionOfQuery(parameters url.Values) int {
	switch {
	case parameters.Get("compare") == "period":
		return 4
	case parameters.Has("compare"):
		return 3
	case slices.ContainsFunc(parametersOfVersion2, parameters.Has):
		return 2
	}
	return 0
}
