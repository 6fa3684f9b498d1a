// Package grafana converts Grafana's dashboard JSON to a dashboard of the console. A panel either shows the numbers
// that its author meant, or is omitted with a reason. DESIGN.md explains how.
package grafana

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Result is a converted dashboard, whose name is its title.
type Result struct {
	Dashboard inbound.Dashboard
	Omitted   []Remark // one for each panel that Dashboard lacks
	Notes     []Remark // on what is displayed differently
}

// TextBytes returns the length of the result's charts and remarks. Library panels can make it far larger than the file.
func (r Result) TextBytes() (bytes int) {
	for _, c := range r.Dashboard.Charts {
		bytes += len(c.Title) + len(c.Queries) + len(c.Description) + len(c.Row) + len(c.Repeat) + len(c.RowRepeat)
	}
	for _, remark := range slices.Concat(r.Omitted, r.Notes) {
		bytes += len(remark.Panel) + len(remark.Reason)
	}
	return bytes
}

// Remark concerns a panel, or the whole dashboard if Panel is empty.
type Remark struct {
	Panel  string
	Reason string
}

// converter holds what the panels of one dashboard share.
type converter struct {
	sources   dataSources
	variables variables
	time      url.Values
	library   value
	shared    map[string]conversion // of the library panels so far, by UID
}

// Convert converts a file in UTF-8. Errors are Invalid (invalid_dashboard).
func Convert(file []byte) (Result, error) {
	dashboard, err := parse(file)
	if err != nil {
		return Result{}, err
	}
	panels := layoutOf(dashboard)
	if len(panels) == 0 || len(panels) > inbound.DashboardChartsMax {
		return Result{}, invalidf("the dashboard has %d panels; expected 1 to %d",
			len(panels), inbound.DashboardChartsMax)
	}
	c := converter{
		sources: dataSourcesOf(dashboard), time: timeOf(dashboard), library: dashboard.get("__elements"),
		shared: map[string]conversion{},
	}
	if c.variables, err = variablesOf(dashboard, c.sources); err != nil {
		return Result{}, err
	}
	result := Result{Notes: c.variables.notes(), Dashboard: inbound.Dashboard{
		Name: strings.TrimSpace(dashboard.get("title").text()), Imported: true, Variables: c.variables.ordered,
	}}
	for i, placed := range panels {
		chart, notes, err := c.convertPanel(placed)
		if err != nil {
			name := cmp.Or(titleOf(placed.panel), fmt.Sprintf("Panel %d", i+1))
			omitted := Remark{Panel: name, Reason: truncate(err.Error(), inbound.ChartDescriptionBytesMax)}
			result.Omitted = append(result.Omitted, omitted)
			result.Dashboard.Omitted = append(result.Dashboard.Omitted, inbound.OmittedPanel(omitted))
			continue
		}
		result.Dashboard.Charts = append(result.Dashboard.Charts, chart)
		for _, note := range notes {
			result.Notes = append(result.Notes, Remark{Panel: chart.Title, Reason: note})
		}
	}
	if len(result.Dashboard.Charts) == 0 {
		first := result.Omitted[0]
		return Result{}, invalidf("no panel can be converted; the first of %d is %q: %s",
			len(panels), first.Panel, first.Reason)
	}
	result.Notes = append(result.Notes, c.sources.notes()...)
	return result, nil
}

// placedPanel is a panel with its row, which is absent above the first one.
type placedPanel struct{ panel, row value }

// layoutOf returns the panels in reading order. A collapsed row contains its panels, and an expanded one precedes
// them. Before Grafana 5, all rows contained their panels.
func layoutOf(dashboard value) (all []placedPanel) {
	var row value
	add := func(panels ...value) {
		for _, panel := range panels {
			if !isRepetition(panel) && !isRepetition(row) {
				all = append(all, placedPanel{panel: panel, row: row})
			}
		}
	}
	for _, panel := range byPosition(dashboard.get("panels")) {
		if panel.get("type").text() != "row" {
			add(panel)
			continue
		}
		row = panel
		add(byPosition(row.get("panels"))...)
	}
	for _, row = range dashboard.get("rows").items() {
		add(row.get("panels").items()...)
	}
	return all
}

// isRepetition recognizes the copies of a repeated panel or row, which older versions saved with the original.
func isRepetition(v value) bool {
	return v.get("repeatPanelId").exists() || v.get("repeatRowId").exists()
}

func byPosition(list value) []value {
	position := func(panel value, axis string) float64 {
		n, _ := panel.get("gridPos", axis).number()
		return n
	}
	panels := list.items()
	if slices.ContainsFunc(panels, func(panel value) bool { return !panel.get("gridPos", "y").exists() }) {
		return panels
	}
	slices.SortStableFunc(panels, func(a, b value) int {
		return cmp.Or(cmp.Compare(position(a, "y"), position(b, "y")), cmp.Compare(position(a, "x"), position(b, "x")))
	})
	return panels
}

// titleOf returns the title of a panel or row.
func titleOf(v value) string {
	// A row's title is read for each of its panels, so a long one is cut first.
	title := truncate(v.get("title").text(), 2*inbound.ChartTitleBytesMax)
	return truncate(modernize(strings.TrimSpace(title)), inbound.ChartTitleBytesMax)
}

// truncate returns a copy, which does not keep a long text in memory.
func truncate(text string, bytesMax int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), bytesMax)], ""))
}
