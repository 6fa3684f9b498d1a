package dashboards

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// misreadFilter matches the comparisons of the value that the console of the last release takes for conditions on a
// tag. It reports the other new conditions as unreadable.
var misreadFilter = regexp.MustCompile(`^\s*value\s*[<>=!]=\s*[-+]?\.?\d[\d.eE+-]*\s*$`)

var errConditionNeedsUpgrade = fault.New(fault.Conflict, errUpgradeNeeded.Code(),
	"a saved chart that compares the value with >=, <=, == or != needs format level 8, since the previous release "+
		"would show another number; once all nodes run this version, run raftmetrics upgrade")

// checkConditions rejects a dashboard whose filters a node of the cluster may misread.
func (s *Service) checkConditions(d inbound.Dashboard) error {
	for _, chart := range d.Charts {
		if !s.hasLevel8() && hasMisreadFilter(chart.Queries) {
			return errConditionNeedsUpgrade
		}
	}
	return nil
}

// hasMisreadFilter searches the parameters of a chart, and those of its further queries.
func hasMisreadFilter(queries string) bool {
	parse := func(text string) url.Values {
		parameters, _ := url.ParseQuery(strings.TrimPrefix(text, "?")) // It keeps the parameters that it can read.
		return parameters
	}
	first := parse(queries)
	filters := first["filter"]
	for _, further := range first["also"] {
		filters = append(filters, parse(further)["filter"]...)
	}
	return slices.ContainsFunc(filters, misreadFilter.MatchString)
}
