package grafana

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// mapping displays the values of a range, which includes its ends, as a text or with a level. The first one that
// matches counts. The console reads this form in mappings.js.
type mapping struct {
	From    *float64 `json:"from,omitempty"`
	To      *float64 `json:"to,omitempty"`
	Special string   `json:"special,omitempty"` // instead of a range: "null", "nan" or "null+nan"
	Text    string   `json:"text,omitempty"`
	Level   string   `json:"level,omitempty"`
}

func optionalNumber(v value) *float64 {
	if n, ok := v.number(); ok {
		return &n
	}
	return nil
}

// mappingsOf reads value mappings in the forms of Grafana 8 and later, of 7, and of a singlestat.
func mappingsOf(list value) (all []mapping, err error) {
	add := func(from, to, result value) {
		m := mapping{From: optionalNumber(from), To: optionalNumber(to), Text: result.get("text").text()}
		if color := result.get("color").text(); color != "" {
			m.Level = levelNames[levelOf(color)]
		}
		if m.From == nil && m.To == nil {
			m.Special = strings.ToLower(from.text())
			if !slices.Contains([]string{"null", "nan", "null+nan"}, m.Special) {
				return // of strings or booleans, which no sample is
			}
		}
		if m.Text != "" || m.Level != "" {
			all = append(all, m)
		}
	}
	for _, m := range list.items() {
		options := m.get("options")
		switch kind := m.get("type").text(); {
		case kind == "value":
			for _, key := range options.keys() {
				add(value{key}, value{key}, options.get(key))
			}
		case kind == "range":
			add(options.get("from"), options.get("to"), options.get("result"))
		case kind == "special":
			add(options.get("match"), value{}, options.get("result"))
		case kind == "2" || (kind == "" && m.get("from").exists()):
			add(m.get("from"), m.get("to"), m)
		case kind == "1" || kind == "":
			add(m.get("value"), m.get("value"), m)
		default:
			return nil, unsupported("a value mapping of the type %q", kind)
		}
	}
	return all, nil
}

// describe explains the numbers of a chart, whose axis and tooltip do not map them.
func describe(mappings []mapping) string {
	var parts []string
	for _, m := range mappings {
		var values string
		switch {
		case m.Special != "" || m.Text == "":
			continue
		case m.From == nil && m.To == nil:
			values = "otherwise"
		case m.From == nil:
			values = "up to " + formatNumber(*m.To)
		case m.To == nil:
			values = "from " + formatNumber(*m.From)
		case *m.From == *m.To:
			values = formatNumber(*m.From)
		default:
			values = formatNumber(*m.From) + " to " + formatNumber(*m.To)
		}
		parts = append(parts, values+": "+m.Text)
	}
	return strings.Join(parts, ", ")
}

// setValues converts how a stat or table writes the values of a query, and their absence.
func (p *panel) setValues(q *query) error {
	mappings, err := q.setUnit()
	if err != nil {
		return err
	}
	var ofNull string
	if i := slices.IndexFunc(mappings, func(m mapping) bool { return strings.HasPrefix(m.Special, "null") }); i >= 0 {
		ofNull = mappings[i].Text
	}
	if empty := cmp.Or(ofNull, q.field["noValue"].text()); empty != "N/A" { // the default, which says no more than ours
		setIfAny(p.parameters, "empty", empty)
	}
	mappings = slices.DeleteFunc(mappings, func(m mapping) bool { return m.Special == "null" })
	if len(mappings) == 0 {
		return nil
	}
	encoded, err := json.Marshal(mappings)
	if err != nil {
		return fmt.Errorf("encode its value mappings: %w", err)
	}
	q.parameters.Set("mappings", string(encoded))
	return nil
}
