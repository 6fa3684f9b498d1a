package grafana

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// override sets options of the series that a matcher selects.
type override struct {
	matcher    string // such as byName
	argument   value
	properties map[string]value
}

// fieldConfig returns the default options of series, and the overrides. Grafana 6 had both among the panel's options.
func (p *panel) fieldConfig() (map[string]value, []override) {
	config := p.get("fieldConfig").or(p.get("options", "fieldOptions"))
	defaults := map[string]value{}
	for id, option := range config.get("defaults").fields() {
		defaults[id] = value{option}
	}
	for id, option := range config.get("defaults", "custom").fields() {
		defaults["custom."+id] = value{option}
	}
	return defaults, overridesOf(config)
}

func overridesOf(config value) (overrides []override) {
	for _, o := range config.get("overrides").items() {
		properties := map[string]value{}
		for _, property := range o.get("properties").items() {
			properties[property.get("id").text()] = property.get("value")
		}
		overrides = append(overrides, override{
			matcher: o.get("matcher", "id").text(), argument: o.get("matcher", "options"), properties: properties,
		})
	}
	return overrides
}

// applyFields sets the options of each query. Grafana matches overrides with the names of series, which are unknown
// here, so the legend of a query stands for all of its series.
func (p *panel) applyFields(defaults map[string]value, overrides []override) error {
	for _, q := range p.queries {
		q.field = maps.Clone(defaults)
	}
	for _, o := range overrides {
		matched, undecided := p.match(o)
		for _, q := range matched {
			maps.Copy(q.field, o.properties)
		}
		for _, q := range undecided {
			if option := q.changedMeaning(o); option != "" {
				return unsupported("an override of the %s for some series of a query", option)
			}
		}
	}
	for _, q := range p.queries {
		name := fieldLabel.ReplaceAllString(modernize(q.field["displayName"].text()), "{{$1}}")
		if name != "" && !strings.Contains(name, "__") {
			q.legend = name
		}
	}
	return nil
}

// changedMeaning returns the option by which an override would change the meaning of the query's values, if any.
func (q *query) changedMeaning(o override) string {
	changed := &query{field: maps.Clone(q.field)}
	maps.Copy(changed.field, o.properties)
	before, _ := unitOf(q.field["unit"].text())
	after, _ := unitOf(changed.field["unit"].text())
	switch {
	case before != after:
		return "unit"
	case len(o.properties["mappings"].items()) > 0:
		return "value mappings"
	case o.properties["custom.stacking"].exists() && changed.stack() != q.stack():
		return "stacking"
	case changed.field["custom.transform"].text() == "constant":
		return "transform"
	case changed.isMirrored() != q.isMirrored() && q.stack() != "":
		return "direction of the stack"
	}
	return ""
}

var (
	fieldLabel  = regexp.MustCompile(`\$\{__field\.labels\.(\w+)\}`)
	placeholder = regexp.MustCompile(`\{\{[^{}]*\}\}|` + reference.String())
	delimited   = regexp.MustCompile(`^/(.*)/([gimsy]*)$`)
)

// unknownText stands for the value of a label or variable in the name of a series.
const unknownText = "\x00"

// match returns the queries whose series an override selects, and those for which that depends on the data. If it
// selects a query by the fixed text of its legend, it is not also meant for those with another fixed text.
func (p *panel) match(o override) (matched, undecided []*query) {
	argument := o.argument.text()
	pattern, patternErr := compile(argument)
	for _, q := range p.queries {
		names := p.namesOf(q)
		var does, may bool
		switch o.matcher {
		case "byFrameRefID":
			does = argument == q.target.get("refId").text()
		case "byType":
			does = argument == "number"
		case "byName":
			does = slices.Contains(names, argument) || slices.Contains(q.formerNames, argument)
			may = mayBeNamed(names[0], argument) || (q.isTable() && o.properties["mappings"].at(0).exists())
		case "byNames":
			may = strings.Contains(names[0], unknownText)
			isListed := slices.Contains(o.argument.get("names").texts(), names[0])
			does = !may && isListed != (o.argument.get("mode").text() == "exclude")
		case "byRegexp":
			does = patternErr == nil && pattern.MatchString(names[0])
			may = patternErr != nil || strings.Contains(names[0], unknownText)
		default:
			may = true
		}
		if does {
			matched = append(matched, q)
		} else if may {
			undecided = append(undecided, q)
		}
	}
	if len(matched) > 0 {
		undecided = slices.DeleteFunc(undecided, func(q *query) bool {
			return o.matcher == "byName" || strings.ContainsFunc(p.namesOf(q)[0], unicode.IsLetter)
		})
	}
	return matched, undecided
}

// namesOf returns the name under which Grafana displays a query's series, and then other names that select them.
func (p *panel) namesOf(q *query) []string {
	var names []string
	if name := q.field["displayName"].text(); name != "" && !strings.Contains(name, "$") {
		names = append(names, name)
	}
	if q.isTable() {
		return append(names, cmp.Or(q.legend, p.columnOf(q)), p.columnOf(q))
	}
	return append(names, cmp.Or(placeholder.ReplaceAllString(q.legend, unknownText), unknownText))
}

// mayBeNamed reports whether some label values would give a series this name.
func mayBeNamed(template, name string) bool {
	matches, _ := regexp.MatchString("^"+strings.ReplaceAll(regexp.QuoteMeta(template), unknownText, ".*")+"$", name)
	return matches
}

// compile reads a pattern between slashes, or one without that must match a whole name.
func compile(pattern string) (*regexp.Regexp, error) {
	const bytesMax = 1000
	found := delimited.FindStringSubmatch(pattern)
	switch {
	case len(pattern) > bytesMax:
		return nil, fmt.Errorf("the pattern exceeds %d bytes", bytesMax)
	case found == nil:
		return regexp.Compile("^" + pattern + "$")
	case strings.Contains(found[2], "i"):
		return regexp.Compile("(?i)" + found[1])
	}
	return regexp.Compile(found[1])
}
