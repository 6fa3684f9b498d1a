package grafana

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// VariablesBytesMax bounds the queries and lists of all variables, each of which may repeat the same input.
const VariablesBytesMax = 2 << 20

// ErrVariablesTooLong is returned for a file over that limit.
var ErrVariablesTooLong = invalidf("the values of the variables exceed %d MiB; replace long lists by queries",
	VariablesBytesMax>>20)

// variables are those of one dashboard.
type variables struct {
	ordered   []inbound.Variable // each after those that it refers to
	converted map[string]inbound.Variable
	omitted   map[string]error
}

func variablesOf(dashboard value, sources dataSources) (variables, error) {
	all := variables{
		ordered: []inbound.Variable{}, converted: map[string]inbound.Variable{}, omitted: map[string]error{},
	}
	list := dashboard.get("templating", "list").items()
	if len(list) > inbound.DashboardVariablesMax {
		return all, invalidf("the dashboard has %d variables; expected at most %d",
			len(list), inbound.DashboardVariablesMax)
	}
	inputs := map[string]string{}
	for _, input := range dashboard.get("__inputs").items() {
		inputs["${"+input.get("name").text()+"}"] = input.get("value").text()
	}
	var pending []inbound.Variable
	queryBytes := 0
	for _, v := range list {
		name := v.get("name").text()
		if len(v.get("filters").items()) > 0 {
			return all, invalidf(
				"the ad hoc filters of %q change every query, and are not supported; remove them",
				name,
			)
		}
		query := queryOf(v, inputs)
		queryBytes += len(query)
		if queryBytes > VariablesBytesMax {
			return all, ErrVariablesTooLong
		}
		converted, err := convertVariable(v, query, sources)
		if err != nil {
			all.omitted[name] = err
			continue
		}
		pending = append(pending, converted)
	}
	all.addInOrder(pending)
	return all, nil
}

// addInOrder adds each variable after those that it refers to, which Grafana does not require.
func (all *variables) addInOrder(pending []inbound.Variable) {
	references := map[string]map[string]bool{}
	for _, v := range slices.Backward(pending) { // of two with one name, the first counts
		references[v.Name] = namesIn(definitionOf(v))
	}
	isReady := func(v inbound.Variable) bool {
		names := references[v.Name]
		return !slices.ContainsFunc(pending, func(other inbound.Variable) bool { return names[other.Name] })
	}
	for i := slices.IndexFunc(pending, isReady); i >= 0; i = slices.IndexFunc(pending, isReady) {
		v := pending[i]
		pending = slices.DeleteFunc(pending, func(other inbound.Variable) bool { return other.Name == v.Name })
		err := all.checkReferences(definitionOf(v))
		if err == nil && v.Match != "" {
			err = all.checkExpression(v.Match)
		}
		if err != nil {
			all.omitted[v.Name] = err
			continue
		}
		all.ordered = append(all.ordered, v)
		all.converted[v.Name] = v
	}
	for _, v := range pending {
		all.omitted[v.Name] = errors.New("it depends on a cycle of variables")
	}
}

// definitionOf returns all parts of a variable that may refer to others.
func definitionOf(v inbound.Variable) string {
	return strings.Join(append([]string{v.Label, v.Match, v.Regex, v.AllValue}, v.Values...), "\n")
}

var errDataSourceVariable = errors.New("it selects a data source")

func (all *variables) notes() (notes []Remark) {
	for _, name := range slices.Sorted(maps.Keys(all.omitted)) {
		if err := all.omitted[name]; !errors.Is(err, errDataSourceVariable) {
			reason := fmt.Sprintf("the variable $%s is omitted: %v", name, err)
			notes = append(notes, Remark{Reason: fault.Shorten(reason)})
		}
	}
	return notes
}

var variableName = regexp.MustCompile(inbound.VariableNamePattern)

// queryOf returns the query of a variable. An export for sharing moves constants to the inputs.
func queryOf(v value, inputs map[string]string) string {
	query := modernize(v.get("query", "query").or(v.get("query")).text())
	if constant, isInput := inputs[query]; isInput {
		return constant
	}
	return query
}

func convertVariable(v value, query string, sources dataSources) (inbound.Variable, error) {
	converted := inbound.Variable{
		Name:     v.get("name").text(),
		Kind:     inbound.VariableList,
		Title:    v.get("label").text(),
		Default:  v.get("current", "value").texts(),
		Multiple: v.get("multi").isTrue(),
		HasAll:   v.get("includeAll").isTrue(),
		Hidden:   v.get("hide").text() == "2",
	}
	if converted.HasAll { // Grafana inserts this value without escaping, so it is spelled as in a PromQL string
		converted.AllValue = modernize(strings.ReplaceAll(v.get("allValue").text(), `\\`, `\`))
	}
	var err error
	switch kind := v.get("type").text(); kind {
	case "query":
		err = cmp.Or(sources.check(v.get("datasource")), setQuery(&converted, v, query))
	case "custom":
		setList(&converted, query)
	case "interval":
		setList(&converted, query)
		setAuto(&converted, v)
	case "constant":
		converted.Values = []string{query}
		converted.Default = nil
		converted.Hidden = converted.Hidden || !v.get("hide").exists()
	case "textbox":
		converted.Kind = inbound.VariableText
		converted.Values = []string{cmp.Or(v.get("current", "value").text(), query)}
	case "datasource":
		err = errDataSourceVariable
	default:
		err = unsupported("the type %q", kind)
	}
	if err == nil && !variableName.MatchString(converted.Name) {
		err = errors.New("its name is not a letter followed by letters, digits or _")
	}
	return converted, err
}

var (
	labelValues = regexp.MustCompile(`(?s)^\s*label_values\s*\((?:(.*),)?\s*([\w.${}]+)\s*\)\s*$`)
	queryResult = regexp.MustCompile(`(?s)^\s*query_result\s*\((.+)\)\s*$`)
	// bareSelector allows variables in the metric's name, and any text in the strings of the matchers.
	bareSelector = regexp.MustCompile(`^(?:[\w:$]|\$\{\w+\})*\s*(?:\{(?:[^{}"']|"(?:[^"\\]|\\.)*"|'[^']*')*\})?$`)

	// sortOrders are named by Grafana's numbers for them.
	sortOrders = map[string]string{
		"1": "text", "2": "-text", "3": "number", "4": "-number",
		"5": "caseless", "6": "-caseless", "7": "natural", "8": "-natural",
	}
)

func setQuery(converted *inbound.Variable, v value, query string) error {
	converted.Regex = modernize(v.get("regex").text())
	converted.Sort = sortOrders[v.get("sort").text()]
	if len(query) > inbound.VariableMatchBytesMax {
		return fmt.Errorf("its query exceeds %d bytes", inbound.VariableMatchBytesMax)
	}
	if found := labelValues.FindStringSubmatch(query); found != nil {
		converted.Kind = inbound.VariableLabelValues
		converted.Match = strings.TrimSpace(found[1])
		converted.Label = found[2]
		return nil
	}
	if found := queryResult.FindStringSubmatch(query); found != nil {
		converted.Kind = inbound.VariableQueryResult
		converted.Match = found[1]
		return nil
	}
	if selector := strings.TrimSpace(query); selector != "" && bareSelector.MatchString(selector) {
		converted.Kind = inbound.VariableSeries
		converted.Match = selector
		return nil
	}
	return unsupported("the query %q", query)
}

var listItem = regexp.MustCompile(`(?:\\,|[^,])+`)

// setList reads values between commas. "text : value" displays a value by another name.
func setList(converted *inbound.Variable, list string) {
	for _, item := range listItem.FindAllString(list, -1) {
		text, val, isPair := strings.Cut(strings.ReplaceAll(item, `\,`, ","), " : ")
		if !isPair {
			val = text
		}
		converted.Texts = append(converted.Texts, strings.TrimSpace(text))
		converted.Values = append(converted.Values, strings.TrimSpace(val))
	}
	if slices.Equal(converted.Texts, converted.Values) {
		converted.Texts = nil
	}
}

// setAuto adds the choice of an interval that follows the time range.
func setAuto(converted *inbound.Variable, v value) {
	if !v.get("auto").isTrue() {
		return
	}
	const stepsDefault, stepsMax = 30, 10_000
	steps, _ := v.get("auto_count").number()
	converted.AutoSteps = cmp.Or(int(min(max(steps, 0), stepsMax)), stepsDefault)
	converted.AutoMin = cmp.Or(v.get("auto_min").text(), "10s")
	if strings.HasPrefix(v.get("current", "value").text(), "$__auto") {
		converted.Default = nil // it is the first choice
	}
}
