package grafana

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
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

	names      []string // in Grafana, from the original to the current one
	query      *query
	overridden map[string]value // the options that overrides give it
}

func newColumn(name string) *column {
	return &column{names: []string{name}, overridden: map[string]value{}}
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

// setLabelOptions converts the options of a label's column, whose levels come from value mappings. The numbers among
// the default mappings are meant for the values.
func (c *column) setLabelOptions(defaults map[string]value) error {
	field := maps.Clone(defaults)
	maps.Copy(field, c.overridden)
	c.Hidden = c.Hidden || isHiddenColumn(field)
	if c.Hidden {
		return nil
	}
	c.Mappings = map[string]mapping{}
	add := func(text string, result value) {
		if _, isNumber := (value{text}).number(); isNumber && !c.overridden["mappings"].exists() {
			return
		}
		m := mapping{Text: result.get("text").text()}
		if hasColoredCells(field) {
			m.Level = levelNames[levelOf(result.get("color").text())]
		}
		c.Mappings[text] = m
	}
	for _, m := range slices.Backward(field["mappings"].items()) { // the first one counts
		switch m.get("type").text() {
		case "value":
			for _, text := range m.get("options").keys() {
				add(text, m.get("options", text))
			}
		case "1":
			add(m.get("value").text(), m)
		case "regex":
			return unsupported("a value mapping of the type %q", "regex")
		}
	}
	return nil
}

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
	rest := newColumn(unknownText)
	t := &table{panel: p, columns: []*column{rest}, rest: rest, hasLabelColumns: true}
	for i, q := range p.queries {
		c := newColumn(cmp.Or(q.legend, p.columnOf(q)))
		c.Ref = strconv.Itoa(i + 1)
		c.query = q
		t.columns = append(t.columns, c)
		t.hasLabelColumns = t.hasLabelColumns && q.isTable()
	}
	return t
}

// labelName excludes names such as "Value #C", which options keep after their query is gone.
var labelName = regexp.MustCompile(`^[\pL_][\pL\w./-]*$`)

// addLabels takes the labels with these names out of the rest. The time of an instant query gets no column.
func (t *table) addLabels(names ...string) {
	for _, name := range names {
		isLabel := t.hasLabelColumns && labelName.MatchString(name) && name != "Time" && name != "Value"
		hasName := func(c *column) bool { return slices.Contains(c.names, name) }
		if isLabel && !slices.ContainsFunc(t.columns, hasName) {
			c := newColumn(name)
			c.Label = name
			c.Hidden = t.rest.Hidden
			c.Unmerged = t.rest.Unmerged
			maps.Copy(c.overridden, t.rest.overridden)
			t.columns = slices.Insert(t.columns, slices.Index(t.columns, t.rest), c)
		}
	}
}

// selection has the columns with one of some names, and those that match a pattern.
type selection struct {
	names   []string
	pattern *regexp.Regexp
}

// listedNames matches a pattern such as ^(host|Value)$. One without slashes must match whole names, too.
var listedNames = regexp.MustCompile(`^(\^?\([\w #|-]+\)\$?|/\^\([\w #|-]+\)\$/)$`)

func selectionOf(options value) (s selection, err error) {
	s.names = options.get("names").texts()
	pattern := options.get("pattern").text()
	if listedNames.MatchString(pattern) {
		s.names = append(s.names, strings.Split(strings.Trim(pattern, "/^$()"), "|")...)
	} else if pattern != "" {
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
		return c.query == usual.query && !c.Hidden && c.Sort == "" && len(c.Mappings) == 0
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
