package grafana

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
)

// tableValuesMax bounds the JSON values of a table's panel, since each option is compared with each column.
const tableValuesMax = 5000

func (p *panel) table() error {
	if p.size() > tableValuesMax {
		return fmt.Errorf("it has more than %d options", tableValuesMax)
	}
	if p.get("styles").exists() && !p.get("options").exists() {
		return unsupported("the table of Grafana 6")
	}
	t := newTable(p)
	for _, transformation := range p.transformations() {
		if err := t.transform(transformation.get("id").text(), transformation.get("options")); err != nil {
			return err
		}
	}
	if err := t.applyOverrides(); err != nil {
		return err
	}
	t.sortBy(p.get("options", "sortBy").at(0))
	p.parameters.Set("view", "table")
	p.setThresholds(func(q *query) bool { return hasColoredCells(q.field) && q.isColoredByValue() })
	for _, q := range p.queries {
		if !q.isInstant() {
			return unsupported("a table of a range query")
		}
		if !q.isTable() && placeholder.MatchString(q.legend) {
			q.legend = "" // the labels have columns of their own
		}
		if err := p.setValues(q); err != nil {
			return err
		}
	}
	return t.setColumns()
}

func hasColoredCells(field map[string]value) bool {
	cells := field["custom.cellOptions"].get("type").or(field["custom.displayMode"])
	return cmp.Or(cells.text(), "auto") != "auto"
}

func isHiddenColumn(field map[string]value) bool {
	return field["custom.hidden"].or(field["custom.hideFrom.viz"]).isTrue()
}

// columnOf returns Grafana's name for the values of a query in the format table.
func (p *panel) columnOf(q *query) string {
	if len(p.queries) == 1 {
		return "Value"
	}
	return "Value #" + q.target.get("refId").text()
}

// transform carries out the transformations that only arrange a table.
func (t *table) transform(id string, options value) error {
	switch {
	case id == "merge":
		t.panel.parameters.Set("merge", "1")
		for _, c := range t.columns {
			c.Unmerged = c.Hidden && c.query == nil
		}
	case id == "organize":
		t.organize(options)
	case id == "sortBy":
		t.sortBy(options.get("sort").at(0))
	case id == "filterFieldsByName" && t.hasLabelColumns && !options.get("byVariable").isTrue():
		include, includeErr := selectionOf(options.get("include"))
		exclude, excludeErr := selectionOf(options.get("exclude"))
		t.include(include)
		t.exclude(exclude)
		return cmp.Or(includeErr, excludeErr)
	default:
		return unsupported("the transformation %q", id)
	}
	return nil
}

// organize filters, orders and renames columns, in that order.
func (t *table) organize(options value) {
	checked := func(option string) selection {
		isUnchecked := func(name string) bool { return !options.get(option, name).isTrue() }
		return selection{names: slices.DeleteFunc(options.get(option).keys(), isUnchecked)}
	}
	t.include(checked("includeByName"))
	t.exclude(checked("excludeByName"))

	t.addLabels(options.get("indexByName").keys()...)
	position := func(c *column) float64 {
		if index, ok := options.get("indexByName", c.displayName()).number(); ok {
			return index
		}
		return math.Inf(1)
	}
	slices.SortStableFunc(t.columns, func(a, b *column) int { return cmp.Compare(position(a), position(b)) })

	t.addLabels(options.get("renameByName").keys()...)
	for _, c := range t.columns {
		c.rename(options.get("renameByName", c.displayName()).text())
	}
}

// sortBy takes the order of a transformation, or that of the panel's options.
func (t *table) sortBy(order value) {
	name := order.get("field").or(order.get("displayName")).text()
	t.addLabels(name)
	i := slices.IndexFunc(t.columns, func(c *column) bool { return c != t.rest && c.displayName() == name })
	if i < 0 {
		return
	}
	for _, c := range t.columns {
		c.Sort = ""
	}
	t.columns[i].Sort = "ascending"
	if order.get("desc").isTrue() {
		t.columns[i].Sort = "descending"
	}
}

// applyOverrides gives the queries and the labels their options, which Grafana applies after the transformations.
func (t *table) applyOverrides() error {
	defaults, overrides := t.panel.fieldConfig()
	for _, o := range overrides {
		if o.matcher == "byName" {
			t.addLabels(o.argument.text())
		}
		for _, c := range t.selectedBy(o) {
			c.rename(o.properties["displayName"].text()) // later overrides may use this name
			maps.Copy(c.overridden, o.properties)
		}
	}
	ofQueries := slices.DeleteFunc(overrides, func(o override) bool {
		hasQuery := func(c *column) bool { return c.query != nil }
		return t.hasLabelColumns && o.matcher == "byName" && !slices.ContainsFunc(t.selectedBy(o), hasQuery)
	})
	if err := t.panel.applyFields(defaults, ofQueries); err != nil {
		return err
	}
	for _, c := range t.columns {
		if c.query != nil {
			c.Hidden = c.Hidden || isHiddenColumn(c.query.field)
		} else if err := c.setLabelOptions(defaults); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(t.columns, func(c *column) bool { return !c.Hidden }) {
		return errors.New("it hides all of its columns")
	}
	return nil
}

// selectedBy returns the columns that an override selects by their name, or as strings.
func (t *table) selectedBy(o override) (selected []*column) {
	for _, c := range t.columns {
		isNamed := o.matcher == "byName" && slices.Contains(c.names, o.argument.text())
		isString := o.matcher == "byType" && o.argument.text() == "string" && c.query == nil
		if t.hasLabelColumns && (isNamed || isString) {
			selected = append(selected, c)
		}
	}
	return selected
}
