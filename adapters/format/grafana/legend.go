package grafana

import (
	"fmt"
	"slices"
	"strings"
)

// figures maps the calculations of legends to those of the console's figures.js.
var figures = map[string]string{
	"lastNotNull": "last", "last": "last", "current": "last",
	"mean": "mean", "avg": "mean", "min": "min", "max": "max",
	"sum": "total", "total": "total",
}

// legendCalculations returns what the legend of a time series shows beside the names.
func (p *panel) legendCalculations() []string {
	legend := p.get("options", "legend")
	if legend.get("showLegend").text() == "false" || legend.get("displayMode").text() == "hidden" {
		return nil
	}
	return legend.get("calcs").texts()
}

// graphCalculations is legendCalculations for a graph.
func (p *panel) graphCalculations() []string {
	legend := p.get("legend")
	if legend.get("show").text() == "false" || !legend.get("values").isTrue() {
		return nil
	}
	all := []string{"min", "max", "avg", "current", "total"}
	return slices.DeleteFunc(all, func(name string) bool { return !legend.get(name).isTrue() })
}

func (p *panel) setFigures(calculations []string) {
	var names, unknown []string
	for _, calculation := range calculations {
		if name, ok := figures[calculation]; !ok {
			unknown = append(unknown, calculation)
		} else if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(unknown) > 0 {
		p.note(fmt.Sprintf("its legend lacks the calculation %q", strings.Join(unknown, ", ")))
	}
	setIfAny(p.parameters, "figures", strings.Join(names, ","))
}
