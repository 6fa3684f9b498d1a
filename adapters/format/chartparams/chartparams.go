// Package chartparams converts the parameters of a saved chart between the query of a URL, in which they are stored,
// and JSON fields that people can edit. It keeps parameters that it does not know.
package chartparams

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	also   = "also" // each value has the parameters of a further query
	filter = "filter"
)

// holdsJSON reports whether the value of a parameter is a JSON array.
func holdsJSON(name string) bool { return name == "columns" || name == "mappings" }

// Decode returns the fields of a query, to be written as JSON. It reports false if Encode could not restore from them
// what a browser reads, as for a malformed escape.
func Decode(query string) (map[string]any, bool) {
	parameters, ok := parse(query)
	if !ok || len(parameters) == 0 {
		return nil, false
	}
	fields := fieldsOf(parameters)
	if !parameters.Has(also) {
		return fields, true
	}
	var others []map[string]any
	for _, text := range parameters[also] {
		other, ok := parse(text)
		if !ok || other.Has(also) {
			return nil, false
		}
		others = append(others, fieldsOf(other))
	}
	fields[also] = others
	return fields, true
}

// Equal reports whether two queries have the same parameters, in any order and with any escapes.
func Equal(a, b string) bool {
	canonical := func(query string) string {
		fields, ok := Decode(query)
		text, err := json.Marshal(fields)
		if !ok || err != nil {
			return query
		}
		return string(text)
	}
	return a == b || canonical(a) == canonical(b)
}

// parse reads a query as URLSearchParams does, for which a semicolon is an ordinary character.
func parse(query string) (url.Values, bool) {
	parameters, err := url.ParseQuery(strings.ReplaceAll(strings.TrimPrefix(query, "?"), ";", "%3B"))
	for name, values := range parameters {
		if !utf8.ValidString(name+" "+strings.Join(values, " ")) || (isSingle(name) && len(values) > 1) {
			return nil, false
		}
	}
	return parameters, err == nil
}

func isSingle(name string) bool { return name != also && name != filter }

func fieldsOf(parameters url.Values) map[string]any {
	fields := map[string]any{}
	for name, values := range parameters {
		switch {
		case !isSingle(name):
			fields[name] = values
		case holdsJSON(name) && strings.HasPrefix(values[0], "[") && json.Valid([]byte(values[0])):
			fields[name] = json.RawMessage(values[0])
		default:
			fields[name] = values[0]
		}
	}
	return fields
}

// Fields are the parameters of a chart, as a file has them.
type Fields map[string]json.RawMessage

// Encode is the inverse of Decode. Errors are Invalid, and name the field below path.
func (f Fields) Encode(path string) (string, error) {
	parameters := url.Values{}
	for _, name := range slices.Sorted(maps.Keys(f)) {
		values, err := valuesOf(name, f[name], path+"."+fault.Shorten(name))
		if err != nil {
			return "", err
		}
		parameters[name] = values
	}
	return parameters.Encode(), nil
}

func valuesOf(name string, field json.RawMessage, path string) ([]string, error) {
	isList := bytes.HasPrefix(field, []byte("["))
	switch {
	case name == also:
		return encodeOthers(field, path)
	case name == filter && isList:
		var filters []string
		if err := json.Unmarshal(field, &filters); err != nil {
			return nil, fault.Field(path, "has another type", `a list of strings, such as ["host=web-1"]`)
		}
		return filters, nil
	case holdsJSON(name) && isList:
		var compact bytes.Buffer
		err := json.Compact(&compact, field)
		return []string{compact.String()}, err
	case string(field) == "null":
		return nil, nil
	}
	var text string
	if err := json.Unmarshal(field, &text); err == nil {
		return []string{text}, nil
	}
	var number json.Number
	if err := json.Unmarshal(field, &number); err != nil {
		return nil, fault.Field(path, "has another type", `a string or a number; "1" turns a setting on`)
	}
	return []string{number.String()}, nil
}

func encodeOthers(field json.RawMessage, path string) ([]string, error) {
	var others []Fields
	if err := json.Unmarshal(field, &others); err != nil {
		return nil, fault.Field(path, "has another type", `a list of queries, such as [{"metric":"load"}]`)
	}
	queries := make([]string, len(others))
	for i, other := range others {
		at := fmt.Sprintf("%s[%d]", path, i)
		if _, isNested := other[also]; isNested {
			return nil, fault.Field(at, "has further queries", "all of them in one list")
		}
		query, err := other.Encode(at)
		if err != nil {
			return nil, err
		}
		queries[i] = query
	}
	return queries, nil
}
