package grafana

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// QueriesMax bounds the queries of a panel, as queriesMax does in the console's query.js.
const QueriesMax = 32

// panelBytesMax bounds the options of a panel, which are copied for each of its queries.
const panelBytesMax = 256 << 10

var errTooLong = fmt.Errorf("its queries exceed %d bytes", inbound.ChartQueriesBytesMax)

func unsupported(format string, args ...any) error {
	return fmt.Errorf("%s is not supported", fault.Shorten(fmt.Sprintf(format, args...)))
}

// panel is a panel during its conversion.
type panel struct {
	value
	queries    []*query
	parameters url.Values // of the whole chart
	notes      []string
}

// query is one query of a panel, with the options that apply to its series.
type query struct {
	target      value
	expression  string
	legend      string
	formerNames []string         // of its column, which overrides may use
	field       map[string]value // by the IDs that overrides use, such as custom.stacking
	parameters  url.Values
}

func (q *query) isInstant() bool {
	return q.target.get("instant").isTrue() && !q.target.get("range").isTrue()
}
func (q *query) isTable() bool { return q.target.get("format").text() == "table" }

// panelTypes convert what is specific to each type of panel.
var panelTypes = map[string]func(*panel) error{
	"timeseries":               (*panel).timeSeries,
	"graph":                    (*panel).graph,
	"stat":                     (*panel).stat,
	"gauge":                    (*panel).gauge,
	"bargauge":                 (*panel).gauge,
	"piechart":                 (*panel).pie,
	"grafana-piechart-panel":   (*panel).pluginPie,
	"singlestat":               (*panel).singleStat,
	"grafana-singlestat-panel": (*panel).singleStat,
	"table":                    (*panel).table,
}

// conversion is a chart and the notes on it, or the reason to omit its panel.
type conversion struct {
	chart inbound.Chart
	notes []string
	err   error
}

// convertPanel returns a chart in its row and the notes on it, or the reason to omit the panel.
func (c *converter) convertPanel(placed placedPanel) (inbound.Chart, []string, error) {
	var converted conversion
	if uid := placed.panel.get("libraryPanel", "uid"); uid.exists() && !placed.panel.get("targets").exists() {
		converted = c.convertLibraryPanel(uid.text())
	} else {
		converted = c.convertModel(placed.panel)
	}
	chart := converted.chart
	chart.RowCollapsed = placed.row.get("collapsed").or(placed.row.get("collapse")).isTrue()
	chart.RowRepeat = c.variables.converted[placed.row.get("repeat").text()].Name
	if placed.row.get("showTitle").text() != "false" || chart.RowCollapsed || chart.RowRepeat != "" {
		chart.Row = titleOf(placed.row)
	}
	return chart, converted.notes, converted.err
}

// convertLibraryPanel converts each one once, however many panels refer to it.
func (c *converter) convertLibraryPanel(uid string) conversion {
	model := c.library.get(uid, "model")
	if !model.exists() {
		return conversion{err: errors.New("it is a library panel that the file does not contain")}
	}
	if _, isConverted := c.shared[uid]; !isConverted {
		c.shared[uid] = c.convertModel(model)
	}
	return c.shared[uid]
}

// convertModel converts a panel without its row.
func (c *converter) convertModel(model value) conversion {
	p := &panel{value: model, parameters: maps.Clone(c.time)}
	convert, isKnown := panelTypes[p.get("type").text()]
	if !isKnown {
		return conversion{err: unsupported("the panel type %q", p.get("type").text())}
	}
	if p.bytes()-p.get("description").bytes()-p.get("snapshotData").bytes() > panelBytesMax {
		return conversion{err: fmt.Errorf("its options exceed %d KiB", panelBytesMax>>10)}
	}
	for _, step := range []func(*panel) error{c.readQueries, (*panel).setTime, (*panel).checkTransformations, convert} {
		if err := step(p); err != nil {
			return conversion{err: err}
		}
	}
	chart := inbound.Chart{
		Title:       cmp.Or(titleOf(p.value), p.subject()),
		Queries:     p.encode(),
		Description: truncate(strings.TrimSpace(p.get("description").text()), inbound.ChartDescriptionBytesMax),
		Repeat:      c.variables.converted[p.get("repeat").text()].Name,
	}
	if len(chart.Queries) > inbound.ChartQueriesBytesMax {
		return conversion{err: errTooLong}
	}
	return conversion{chart: chart, notes: p.notes}
}

var selectedMetric = regexp.MustCompile(`([a-zA-Z_][\w:]*)[{\[]`)

// subject names a panel without a title, for which the console would show all of its expressions.
func (p *panel) subject() string {
	const bytesMax = 80
	var names []string
	for _, q := range p.queries {
		name := q.expression
		if q.legend != "" && !strings.Contains(q.legend, "{{") {
			name = q.legend
		} else if found := selectedMetric.FindStringSubmatch(q.expression); found != nil {
			name = found[1]
		}
		names = append(names, name)
	}
	return truncate(strings.Join(slices.Compact(names), ", "), bytesMax)
}

// transformations returns those that are enabled.
func (p *panel) transformations() []value {
	return slices.DeleteFunc(p.get("transformations").items(), func(t value) bool { return t.get("disabled").isTrue() })
}

// checkTransformations rejects them outside of tables.
func (p *panel) checkTransformations() error {
	if all := p.transformations(); len(all) > 0 && p.get("type").text() != "table" {
		return unsupported("the transformation %q", all[0].get("id").text())
	}
	return nil
}

func (c *converter) readQueries(p *panel) error {
	nameTargets(p.get("targets").items())
	targets := slices.DeleteFunc(p.get("targets").items(), func(t value) bool { return t.get("hide").isTrue() })
	if err := c.sources.checkPanel(p.value, targets); err != nil {
		return err
	}
	if len(targets) > QueriesMax {
		return fmt.Errorf("it has more than %d queries", QueriesMax)
	}
	for _, target := range targets {
		if strings.TrimSpace(target.get("expr").text()) == "" {
			continue
		}
		q, err := c.readQuery(p, target)
		if err != nil {
			return err
		}
		p.queries = append(p.queries, q)
	}
	if len(p.queries) == 0 {
		return errors.New("it has no Prometheus query")
	}
	return nil
}

// nameTargets gives each query without a refId the next free letter, as Grafana does. Generated dashboards rely on it.
func nameTargets(targets []value) {
	free := strings.Split("ABCDEFGHIJKLMNOPQRSTUVWXYZ", "")
	for _, target := range targets {
		free = slices.DeleteFunc(free, func(id string) bool { return id == target.get("refId").text() })
	}
	for _, target := range targets {
		if target.get("refId").text() == "" && target.fields() != nil && len(free) > 0 {
			target.fields()["refId"] = free[0]
			free = free[1:]
		}
	}
}

func (c *converter) readQuery(p *panel, target value) (*query, error) {
	if target.get("format").text() == "heatmap" {
		return nil, unsupported("the query format heatmap")
	}
	expression := modernize(strings.TrimSpace(target.get("expr").text()))
	if err := c.variables.checkExpression(expression); err != nil {
		return nil, err
	}
	q := &query{
		target: target, expression: matchBothBounds(expression), field: map[string]value{}, parameters: url.Values{},
	}
	if legend := target.get("legendFormat").text(); legend != "__auto" && !q.isTable() {
		q.legend = truncate(modernize(legend), inbound.ChartTitleBytesMax)
	}
	return q, c.setStep(p, q)
}

// encode returns the chart as the console has it in its URL.
func (p *panel) encode() string {
	all := maps.Clone(p.parameters)
	for i, q := range p.queries {
		q.parameters.Set("mode", "promql")
		q.parameters.Set("promql", q.expression)
		setIfAny(q.parameters, "legend", q.legend)
		if i == 0 {
			maps.Copy(all, q.parameters)
		} else {
			all.Add("also", q.parameters.Encode())
		}
	}
	return all.Encode()
}

func setIfAny(parameters url.Values, name, text string) {
	if text != "" {
		parameters.Set(name, text)
	}
}

// agreed returns what all queries of a panel have in common, and reports whether they do.
func (p *panel) agreed(of func(*query) string) (string, bool) {
	first := of(p.queries[0])
	if slices.ContainsFunc(p.queries[1:], func(q *query) bool { return of(q) != first }) {
		return "", false
	}
	return first, true
}
