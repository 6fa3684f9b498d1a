package grafana

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// column shows a label or the values of a query. With neither, it stands for the labels that no other column names.
// The console reads this form in columns.js.
type column struct {
	Label    string             `json:"label,omitempty"`
	Ref      string             `json:"ref,omitempty"`   // equals that parameter of the query
	Title    string             `json:"title,omitempty"` // of a label; a query has its legend
	Hidden   bool               `json:"hidden,omitempty"`
	Unmerged bool               `json:"unmerged,omitempty"` // hidden before a merge, which therefore ignores it
	Sort     string             `json:"sort,omitempty"`
	Mappings map[string]mapping `json:"mappings,omitempty"` // by the label's value

	names []string // in Grafana, from the original to the current one
	query *query
}

func (c *column) displayName() string { return c.names[len(c.names)-1] }

func (c *column) rename(name string) {
	if name == "" || strings.Contains(name, "${__") {
		return
	}
	c.names = append(c.names, name)
	if c.query == nil {
		c.Title = name
	} else {
		c.query.formerNames = c.names
		c.query.legend = name
	}
}

// setLabelOptions converts the options of a label's column, whose levels come from value mappings.
func (c *column) setLabelOptions(field map[string]value) error {
	c.Hidden = c.Hidden || isHiddenColumn(field)
	if c.Hidden {
		return nil
	}
	c.Mappings = map[string]mapping{}
	for _, m := range slices.Backward(field["mappings"].items()) { // the first one counts
		switch m.get("type").text() {
		case "value":
			for _, text := range m.get("options").keys() {
				result := mapping{Text: m.get("options", text, "text").text()}
				if hasColoredCells(field) {
					result.Level = levelNames[levelOf(m.get("options", text, "color").text())]
				}
				c.Mappings[text] = result
			}
		case "1":
			c.Mappings[m.get("value").text()] = mapping{Text: m.get("text").text()}
		case "regex":
			return unsupported("a value mapping of the type %q", "regex")
		}
	}
	return nil
}

// columnsMax bounds the work for one table. So many columns exceed the size of a chart, which omits the panel.
const columnsMax = 2000

// table follows the columns of a panel through its transformations. Which labels exist depends on the data, so a label
// gets a column when an option names it.
type table struct {
	panel   *panel
	columns []*column
	rest    *column
	// hasLabelColumns is false if a query has the format of time series, whose columns Grafana names by the data.
	hasLabelColumns bool
}

func newTable(p *panel) *table {
	rest := &column{names: []string{unknownText}}
	t := &table{panel: p, columns: []*column{rest}, rest: rest, hasLabelColumns: true}
	for i, q := range p.queries {
		name := cmp.Or(q.legend, p.columnOf(q))
		t.columns = append(t.columns, &column{Ref: strconv.Itoa(i + 1), names: []string{name}, query: q})
		t.hasLabelColumns = t.hasLabelColumns && q.isTable()
	}
	return t
}

// named returns nil if no column has or had a name.
func (t *table) named(name string) *column {
	var found *column
	for _, c := range t.columns {
		if slices.Contains(c.names, name) && (found == nil || found.Hidden) {
			found = c
		}
	}
	return found
}

// labelName excludes names such as "Value #C", which options keep after their query is gone.
var labelName = regexp.MustCompile(`^[\pL_][\pL\w./-]*$`)

// addLabels takes the labels with these names out of the rest. The time of an instant query gets no column.
func (t *table) addLabels(names ...string) {
	for _, name := range names {
		isLabel := t.hasLabelColumns && labelName.MatchString(name) && name != "Time" && name != "Value"
		if isLabel && len(t.columns) < columnsMax && t.named(name) == nil {
			c := &column{Label: name, Hidden: t.rest.Hidden, Unmerged: t.rest.Unmerged, names: []string{name}}
			t.columns = slices.Insert(t.columns, slices.Index(t.columns, t.rest), c)
		}
	}
}

// selection has the columns with one of some names, and those that match a pattern.
type selection struct {
	names   []string
	pattern *regexp.Regexp
}

func selectionOf(options value) (s selection, err error) {
	s.names = options.get("names").texts()
	if pattern := options.get("pattern").text(); pattern != "" {
		if s.pattern, err = compile(pattern); err != nil || reference.MatchString(pattern) {
			return selection{}, unsupported("the selection of fields %q", pattern)
		}
	}
	return s, nil
}

func (s selection) has(c *column) bool {
	return slices.Contains(s.names, c.names[0]) || slices.Contains(s.names, c.displayName()) ||
		(s.pattern != nil && s.pattern.MatchString(c.displayName()))
}

func (t *table) include(s selection) { t.filter(s, func(c *column) bool { return !s.has(c) }) }
func (t *table) exclude(s selection) { t.filter(s, s.has) }

// filter hides columns, unless the selection is empty. It keeps those whose names depend on the data.
func (t *table) filter(s selection, hides func(*column) bool) {
	if len(s.names) == 0 && s.pattern == nil {
		return
	}
	t.addLabels(s.names...)
	for _, c := range t.columns {
		switch {
		case c.Hidden:
		case !t.hasLabelColumns || (c == t.rest && s.pattern != nil):
			t.panel.note("the table may also show columns that Grafana hides")
		default:
			c.Hidden = hides(c)
		}
	}
}

// setColumns sets the parameter columns, unless the table is as the console would arrange it.
func (t *table) setColumns() error {
	isUsual := slices.EqualFunc(t.columns, newTable(t.panel).columns, func(c, usual *column) bool {
		return c.query == usual.query && !c.Hidden && c.Sort == ""
	})
	if isUsual {
		return nil
	}
	for _, c := range t.columns {
		if c.query != nil {
			c.query.parameters.Set("ref", c.Ref)
		}
	}
	encoded, err := json.Marshal(t.columns)
	if err != nil {
		return fmt.Errorf("encode its columns: %w", err)
	}
	t.panel.parameters.Set("columns", string(encoded))
	return nil
}
