package grafana

import (
	"cmp"
	"errors"
	"slices"
)

// pie converts a pie chart to a ranking with shares. Hidden series are no part of the whole.
func (p *panel) pie() error {
	defaults, overrides := p.fieldConfig()
	if err := p.applyFields(defaults, overrides); err != nil {
		return err
	}
	for _, o := range overrides {
		if _, undecided := p.match(o); len(undecided) > 0 && isHiddenSeries(o.properties) {
			return unsupported("hiding some series of a query in a pie chart")
		}
	}
	p.queries = slices.DeleteFunc(p.queries, func(q *query) bool { return isHiddenSeries(q.field) })
	if len(p.queries) == 0 {
		return errors.New("it hides all of its series")
	}
	return p.setRanking(p.reduction())
}

// pluginPie converts the plugin that preceded the pie chart.
func (p *panel) pluginPie() error {
	if err := p.applyFields(map[string]value{"unit": p.get("format"), "decimals": p.get("decimals")}, nil); err != nil {
		return err
	}
	return p.setRanking(cmp.Or(p.get("valueName").text(), "current"), "")
}

func (p *panel) setRanking(reducer, fields string) error {
	p.parameters.Set("bar", "ranking")
	p.parameters.Set("shares", "1")
	if err := p.setStat(reducer, fields); err != nil {
		return err
	}
	if p.parameters.Get("text") == "name" {
		return unsupported("a pie chart of a label")
	}
	return nil
}
