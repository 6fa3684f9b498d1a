package dashboards

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var variableName = regexp.MustCompile(inbound.VariableNamePattern)

func validate(d inbound.Dashboard) error {
	counts := inbound.DashboardCounts{
		Charts: len(d.Charts), Variables: len(d.Variables), Omitted: len(d.Omitted), Shares: len(d.SharedWith),
	}
	return cmp.Or(counts.Check(), validateCharts(d.Charts), validateVariables(d.Variables))
}

func validateCharts(charts []inbound.Chart) error {
	for i, c := range charts {
		if len(c.Title) > inbound.ChartTitleBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].title", i), "is too long",
				fmt.Sprintf("at most %d bytes", inbound.ChartTitleBytesMax))
		}
		if len(c.Description) > inbound.ChartDescriptionBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].description", i), "is too long",
				fmt.Sprintf("at most %d bytes", inbound.ChartDescriptionBytesMax))
		}
		if c.Queries == "" || len(c.Queries) > inbound.ChartQueriesBytesMax {
			return fault.Field(fmt.Sprintf("charts[%d].questions", i), "is missing or too long",
				fmt.Sprintf(
					"the part of the console's URL after #/explore?, such as metric=load&by=host, of at most %d bytes",
					inbound.ChartQueriesBytesMax,
				))
		}
	}
	return nil
}

var kindsWithoutLabel = []inbound.VariableKind{
	inbound.VariableQueryResult, inbound.VariableSeries, inbound.VariableList, inbound.VariableText,
}

func validateVariables(variables []inbound.Variable) error {
	seen := map[string]bool{}
	for i, v := range variables {
		field := fmt.Sprintf("variables[%d].", i)
		needsLabel := v.Kind == "" || v.Kind == inbound.VariableLabelValues
		switch {
		case len(v.Name) > inbound.VariableNameBytesMax || !variableName.MatchString(v.Name):
			return fault.Field(field+"name", "is not a variable name", fmt.Sprintf(
				"a letter followed by letters, digits or _, of at most %d bytes", inbound.VariableNameBytesMax))
		case seen[v.Name]:
			return fault.Field(field+"name", fmt.Sprintf("repeats %q", v.Name), "a unique name")
		case !needsLabel && !slices.Contains(kindsWithoutLabel, v.Kind):
			return fault.Field(field+"kind", "is "+fault.Quote(string(v.Kind)),
				"label_values, query_result, series, list or text")
		case (needsLabel && v.Label == "") || len(v.Label) > inbound.VariableLabelBytesMax:
			return fault.Field(field+"label", "is missing or too long",
				fmt.Sprintf("a label name, such as instance, of at most %d bytes", inbound.VariableLabelBytesMax))
		case len(v.Match) > inbound.VariableMatchBytesMax:
			return fault.Field(field+"match", "is too long",
				fmt.Sprintf("a series selector of at most %d bytes", inbound.VariableMatchBytesMax))
		}
		seen[v.Name] = true
	}
	return nil
}
