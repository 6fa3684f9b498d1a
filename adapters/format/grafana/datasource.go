package grafana

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// dataSources resolves references to data sources: a name, a variable, or an object with a type and a UID.
type dataSources struct {
	types map[string]string // by the name of an input or variable
	used  map[string]bool   // the Prometheus data sources of the panels
}

func dataSourcesOf(dashboard value) dataSources {
	s := dataSources{types: map[string]string{}, used: map[string]bool{}}
	for _, input := range dashboard.get("__inputs").items() {
		s.types[input.get("name").text()] = fault.Shorten(input.get("pluginId").text())
	}
	for _, v := range dashboard.get("templating", "list").items() {
		if v.get("type").text() == "datasource" {
			s.types[v.get("name").text()] = fault.Shorten(v.get("query").text())
		}
	}
	return s
}

func sourceName(source value) string {
	return strings.Trim(source.get("uid").or(source).text(), "${}[]")
}

// check rejects a data source that is known not to be Prometheus. A mere name tells little, but of the others only
// Loki has queries that also parse as PromQL.
func (s dataSources) check(source value) error {
	name := sourceName(source)
	kind := cmp.Or(s.types[name], source.get("type").text())
	switch {
	case name == "__expr__" || kind == "__expr__":
		return unsupported("a server-side expression")
	case strings.HasPrefix(name, "-- "), kind == "" && strings.Contains(strings.ToLower(name), "loki"):
		kind = name
	case kind == "", strings.Contains(kind, "prometheus"):
		return nil
	case strings.HasPrefix(kind, "victoriametrics") && !strings.Contains(kind, "logs"):
		return nil
	}
	return unsupported("the data source %q", kind)
}

// checkPanel requires that all queries of a panel use one Prometheus. Unless the panel has mixed data sources, the
// UIDs of its queries are often left over from the author's installation.
func (s dataSources) checkPanel(panel value, targets []value) error {
	names := map[string]bool{}
	for _, target := range targets {
		source := panel.get("datasource")
		own := target.get("datasource")
		if sourceName(source) == "-- Mixed --" || !source.exists() {
			source = own
		}
		if err := cmp.Or(s.check(source), s.check(own)); err != nil {
			return err
		}
		names[sourceName(source)] = true
	}
	delete(names, "")
	if len(names) > 1 {
		return errors.New("its queries use different data sources")
	}
	maps.Copy(s.used, names)
	return nil
}

func (s dataSources) notes() []Remark {
	if len(s.used) < 2 {
		return nil
	}
	return []Remark{{Reason: fmt.Sprintf("the panels of the data sources %s all query this cluster",
		fault.Shorten(strings.Join(slices.Sorted(maps.Keys(s.used)), ", ")))}}
}
