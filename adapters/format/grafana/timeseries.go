package grafana

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func (p *panel) timeSeries() error {
	if err := p.applyFields(p.fieldConfig()); err != nil {
		return err
	}
	p.setThresholds(func(q *query) bool {
		return cmp.Or(q.field["custom.thresholdsStyle"].get("mode").text(), "off") != "off"
	})
	p.setFigures(p.legendCalculations())
	return p.setLines()
}

// setLines converts the options of a chart over time.
func (p *panel) setLines() error {
	var captions []string
	for _, q := range p.queries {
		switch {
		case q.isInstant() || q.isTable():
			return unsupported("an instant or table query in a time series")
		case q.field["custom.transform"].text() == "constant":
			return unsupported("the transform constant")
		}
		mappings, err := q.setUnit()
		if err != nil {
			return err
		}
		for _, caption := range []string{q.axisCaption(), describe(mappings)} {
			if caption != "" && !slices.Contains(captions, caption) {
				captions = append(captions, caption)
			}
		}
		if q.isMirrored() {
			q.parameters.Set("mirror", "1")
		}
	}
	setIfAny(p.parameters, "caption", strings.Join(captions, "; "))
	p.setAxis()
	return p.setStack()
}

// axisCaption returns the label of the axis if it may be all that names the unit, as with "MB".
func (q *query) axisCaption() string {
	if q.parameters.Get("unit") != plainNumber {
		return ""
	}
	return strings.TrimSpace(q.field["custom.axisLabel"].text())
}

func (p *panel) setAxis() {
	option := func(id string, path ...string) string {
		text, _ := p.agreed(func(q *query) string { return q.field[id].get(path...).text() })
		return text
	}
	if _, hasOneUnit := p.agreed(func(q *query) string { return q.parameters.Get("unit") }); hasOneUnit {
		for _, end := range []string{"min", "max"} {
			if n, ok := (value{option(end)}).number(); ok {
				p.parameters.Set(end, formatNumber(n))
			}
		}
	}
	if option("custom.scaleDistribution", "type") == "log" && !slices.ContainsFunc(p.queries, (*query).isMirrored) {
		p.parameters.Set("axis", "log")
	}
	if option("custom.drawStyle") == "bars" {
		p.parameters.Set("style", "bars")
	}
}

func (q *query) isMirrored() bool { return q.field["custom.transform"].text() == "negative-Y" }

func isHiddenSeries(field map[string]value) bool { return field["custom.hideFrom"].get("viz").isTrue() }

// stack returns the group in which a query's series are stacked, or "". Grafana's migration of a graph turns an
// unstacked series into the group false.
func (q *query) stack() string {
	stacking := q.field["custom.stacking"]
	group := cmp.Or(stacking.get("group").text(), "A")
	if cmp.Or(stacking.get("mode").text(), "none") == "none" || group == "false" || isHiddenSeries(q.field) {
		return ""
	}
	return group
}

// setStack converts the stacking. The console has one stack for each unit and direction.
func (p *panel) setStack() error {
	if !slices.ContainsFunc(p.queries, func(q *query) bool { return q.stack() != "" }) {
		return nil
	}
	p.parameters.Set("stack", "1")
	groups := map[string]string{}
	for _, q := range p.queries {
		if q.stack() == "" {
			q.parameters.Set("unstacked", "1")
			continue
		}
		unit := q.parameters.Get("unit")
		if q.field["custom.stacking"].get("mode").text() == "percent" { // the axis keeps the unit of the values
			if unit != "ratio" && unit != "percent" {
				return unsupported("stacking to 100%%")
			}
			p.parameters.Set("shares", "1")
		}
		place := unit + q.parameters.Get("mirror")
		groups[place] = cmp.Or(groups[place], q.stack())
		if groups[place] != q.stack() {
			q.parameters.Set("unstacked", "1")
			p.note("only the first of its stacks is drawn as a stack")
		}
	}
	return nil
}

func (p *panel) note(text string) {
	text = fault.Shorten(text)
	if !slices.Contains(p.notes, text) {
		p.notes = append(p.notes, text)
	}
}
