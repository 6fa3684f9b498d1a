package grafana

import (
	"cmp"
	"regexp"
	"strings"
)

// reducers maps the calculations of stats and singlestats to those of the console's reduce.js. A sum or count of the
// points is missing, because it depends on the width of the panel.
var reducers = map[string]string{
	"lastNotNull": "last_number", "current": "last_number", "last": "last",
	"firstNotNull": "first_number", "first": "first",
	"mean": "mean", "avg": "mean", "min": "min", "max": "max",
}

func (p *panel) stat() error {
	if err := p.applyFields(p.fieldConfig()); err != nil {
		return err
	}
	options := p.get("options")
	setIfAny(p.parameters, "text",
		map[string]string{"name": "name", "value_and_name": "both"}[options.get("textMode").text()])
	reducer, fields := p.reduction()
	if err := p.setStat(reducer, fields); err != nil {
		return err
	}
	isColored := options.get("colorMode").text() != "none" && selectsValues(fields)
	p.setThresholds(func(q *query) bool { return isColored && q.isColoredByValue() })
	return nil
}

// reduction returns the calculation of a stat, gauge or pie chart, and the fields that it applies to.
func (p *panel) reduction() (reducer, fields string) {
	reduce := p.get("options", "reduceOptions").or(p.get("options", "fieldOptions"))
	reducer = cmp.Or(strings.Join(reduce.get("calcs").texts(), ", "), "lastNotNull")
	if reduce.get("values").isTrue() {
		reducer = allValues
	}
	return reducer, reduce.get("fields").text()
}

func (p *panel) gauge() error {
	if err := p.stat(); err != nil {
		return err
	}
	_, hasOneScale := p.agreed(func(q *query) string { return q.field["min"].text() + " " + q.field["max"].text() })
	if hasOneScale {
		p.setGauge(p.queries[0].field)
	}
	return nil
}

// setGauge gives the values a bar from the option min to the option max.
func (p *panel) setGauge(field map[string]value) {
	p.parameters.Set("bar", "gauge")
	for _, end := range []string{"min", "max"} {
		if n, ok := field[end].number(); ok {
			p.parameters.Set(end, formatNumber(n))
		}
	}
}

// allValues stands for a stat without a calculation.
const allValues = "all values"

// oneField matches a selection of one column, which is a label unless it is Value or Time.
var oneField = regexp.MustCompile(`^(?:/\^(\w+)\$/|(\w+))$`)

func selectsValues(fields string) bool {
	return fields == "" || oneField.ReplaceAllString(fields, "$1$2") == "Value"
}

// setStat converts the options of a stat that reduces the selected fields, or all numeric ones.
func (p *panel) setStat(reducer, fields string) error {
	p.parameters.Set("view", "stat")
	label := oneField.ReplaceAllString(fields, "$1$2")
	for _, q := range p.queries {
		if !selectsValues(fields) {
			if !q.isTable() || !oneField.MatchString(fields) || label == "Time" {
				return unsupported("the selection of fields %q", fields)
			}
			q.legend = "{{" + label + "}}"
			p.parameters.Set("text", "name")
			p.parameters.Del("thresholds")
			if mappings, _ := mappingsOf(q.field["mappings"]); describe(mappings) != "" {
				return unsupported("a value mapping of a label")
			}
		}
		if err := cmp.Or(q.setReducer(reducer), p.setValues(q)); err != nil {
			return err
		}
	}
	return nil
}

func (q *query) setReducer(reducer string) error {
	own, isKnown := reducers[reducer]
	picksOne := strings.HasPrefix(own, "last") || strings.HasPrefix(own, "first")
	switch {
	case q.isTable() && !picksOne && reducer != allValues: // of all series together
		return unsupported("the calculation %q over a table", reducer)
	case q.isInstant() && (isKnown || reducer == allValues || reducer == "sum" || reducer == "total"):
		return nil // of a single point
	case !isKnown:
		return unsupported("the calculation %q", reducer)
	}
	q.parameters.Set("reduce", own)
	return nil
}
