package grafana

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// graph converts the predecessor of the time series panel, by translating its options to those of the successor.
func (p *panel) graph() error {
	if mode := cmp.Or(p.get("xaxis", "mode").text(), "time"); mode != "time" {
		return unsupported("a graph whose x-axis is %q", mode)
	}
	defaults := p.graphAxis(0)
	defaults["custom.stacking"] = p.graphStacking(p.get("stack"))
	defaults["decimals"] = p.get("decimals")
	if p.get("bars").isTrue() {
		defaults["custom.drawStyle"] = value{"bars"}
	}
	var overrides []override
	for _, series := range p.get("seriesOverrides").items() {
		o := override{matcher: "byName", argument: series.get("alias"), properties: map[string]value{}}
		if delimited.MatchString(o.argument.text()) {
			o.matcher = "byRegexp"
		}
		if axis, ok := series.get("yaxis").number(); ok && (axis == 1 || axis == 2) {
			maps.Copy(o.properties, p.graphAxis(int(axis)-1))
		}
		if series.get("stack").exists() {
			o.properties["custom.stacking"] = p.graphStacking(series.get("stack"))
		}
		if series.get("transform").exists() {
			o.properties["custom.transform"] = series.get("transform")
		}
		overrides = append(overrides, o)
	}
	if err := p.applyFields(defaults, append(overrides, overridesOf(p.get("fieldConfig"))...)); err != nil {
		return err
	}
	if _, hasOneUnit := p.agreed(func(q *query) string { return q.field["unit"].text() }); hasOneUnit {
		setIfAny(p.parameters, "thresholds", encodeSteps(graphSteps(p.get("thresholds").items())))
	} else if p.get("thresholds").at(0).exists() {
		p.note(thresholdsDiffer)
	}
	p.setFigures(p.graphCalculations())
	return p.setLines()
}

func (p *panel) graphAxis(i int) map[string]value {
	axis := p.get("yaxes").at(i)
	unit := cmp.Or(p.get("fieldConfig", "defaults", "unit").text(), axis.get("format").text(),
		p.get("y_formats").at(i).text())
	scale := "linear"
	if base, _ := axis.get("logBase").number(); base > 1 {
		scale = "log"
	}
	return map[string]value{
		"unit":                     {unit},
		"min":                      axis.get("min"),
		"max":                      axis.get("max"),
		"custom.axisLabel":         axis.get("label"),
		"custom.scaleDistribution": {map[string]any{"type": scale}},
	}
}

// graphStacking translates a boolean, or the name of a group.
func (p *panel) graphStacking(stack value) value {
	mode := "normal"
	if p.get("percentage").isTrue() {
		mode = "percent"
	}
	return value{map[string]any{"mode": mode, "group": cmp.Or(stack.text(), "false")}}
}

// graphSteps translates thresholds that each color the values above or below them. Where they overlap, the worst
// level counts.
func graphSteps(thresholds []value) []step {
	steps := []step{{from: math.Inf(-1)}}
	thresholds = thresholds[:min(len(thresholds), stepsMax)]
	for _, t := range thresholds {
		if from, ok := t.get("value").number(); ok {
			steps = append(steps, step{from: from})
		}
	}
	for _, t := range thresholds {
		bound, ok := t.get("value").number()
		own := levelOf(t.get("lineColor").or(t.get("fillColor")).text())
		if named := slices.Index(levelNames, t.get("colorMode").text()); named >= 0 {
			own = level(named)
		}
		for i, s := range steps {
			if ok && (s.from < bound) == (t.get("op").text() == "lt") {
				steps[i].level = max(s.level, own)
			}
		}
	}
	return steps
}

// singleStat converts the predecessor of the stat panel.
func (p *panel) singleStat() error {
	mappings := p.get("valueMaps")
	if p.get("mappingType").text() == "2" {
		mappings = p.get("rangeMaps")
	}
	field := map[string]value{"unit": p.get("format"), "decimals": p.get("decimals"), "mappings": mappings}
	if err := p.applyFields(field, nil); err != nil {
		return err
	}
	if gauge := p.get("gauge"); gauge.get("show").isTrue() {
		p.setGauge(map[string]value{"min": gauge.get("minValue"), "max": gauge.get("maxValue")})
	}
	if p.get("colorValue").isTrue() || p.get("colorBackground").isTrue() || p.get("gauge", "show").isTrue() {
		steps := []step{{from: math.Inf(-1), level: levelOf(p.get("colors").at(0).text())}}
		for i, text := range strings.SplitN(p.get("thresholds").text(), ",", stepsMax) {
			if from, ok := (value{text}).number(); ok {
				steps = append(steps, step{from: from, level: levelOf(p.get("colors").at(i + 1).text())})
			}
		}
		setIfAny(p.parameters, "thresholds", encodeSteps(steps))
	}
	p.setAffixes()

	reducer := cmp.Or(p.get("valueName").text(), "avg")
	switch {
	case p.queries[0].isTable():
		return p.setStat("first", p.get("tableColumn").text())
	case reducer == "name":
		p.parameters.Set("text", "name")
		return p.setStat("last", "")
	case p.get("nullPointMode").text() == "null as zero" && reducer != "max" && !p.queries[0].isInstant():
		return unsupported("counting gaps as zero")
	}
	return p.setStat(reducer, "")
}

// setAffixes makes the text after a plain number its unit, and any other text around the value a caption.
func (p *panel) setAffixes() {
	prefix := strings.TrimSpace(p.get("prefix").text())
	postfix := strings.TrimSpace(p.get("postfix").text())
	if unit, _ := unitOf(p.get("format").text()); unit == plainNumber && postfix != "" {
		for _, q := range p.queries {
			q.field["unit"] = value{"suffix:" + postfix}
		}
		postfix = ""
	}
	setIfAny(p.parameters, "caption", strings.TrimSpace(prefix+" "+postfix))
}
