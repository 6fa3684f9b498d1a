package tree

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"
)

// object is an object of DuckDB's JSON.
type object map[string]any

// decodeJSON decodes a statement or a plan.
func decodeJSON(serialized string) (object, error) {
	decoder := json.NewDecoder(strings.NewReader(serialized))
	decoder.UseNumber() // some do not fit a float64
	var o map[string]any
	err := decoder.Decode(&o)
	if err != nil && strings.Contains(serialized, "Infinity}") { // DuckDB writes that for 1e999, and JSON lacks it
		return nil, Invalid("a number is too large; for infinity write 'inf'::DOUBLE")
	}
	return o, err
}

func (o object) has(key string) bool {
	_, has := o[key]
	return has
}

func (o object) text(key string) string {
	text, _ := o[key].(string)
	return text
}

func (o object) child(key string) object {
	child, _ := o[key].(map[string]any)
	return child
}

func (o object) list(key string) []any {
	list, _ := o[key].([]any)
	return list
}

// objects returns those in a list, and in its lists.
func (o object) objects(key string) (found []object) {
	eachIn(o[key], func(child map[string]any) { found = append(found, child) })
	return found
}

// first returns the first of objects, or nil.
func (o object) first(key string) object { return append(o.objects(key), nil)[0] }

// number returns an index or an offset, or -1 if there is none.
func (o object) number(key string) int { return numberOf(o[key]) }

func numberOf(value any) int {
	if text, is := value.(json.Number); is {
		if number, err := strconv.Atoi(string(text)); err == nil {
			return number
		}
	}
	return -1
}

func jsonNumber(i int) json.Number { return json.Number(strconv.Itoa(i)) }

// with returns a copy in which a key has a value.
func (o object) with(key string, value any) object {
	o = maps.Clone(o)
	o[key] = value
	return o
}

func (o object) replaceWith(other object) {
	alias := o["alias"]
	clear(o)
	maps.Copy(o, other)
	o["alias"] = alias
}

// each calls visit for the objects that o has under any key, in any order.
func (o object) each(visit func(object)) {
	for _, value := range o {
		eachIn(value, func(child map[string]any) { visit(child) })
	}
}

func (o object) walk(visit func(object)) {
	visit(o)
	o.each(func(child object) { child.walk(visit) })
}

// eachIn calls visit for a value of a type, or for those in nested lists.
func eachIn[T any](value any, visit func(T)) {
	switch v := value.(type) {
	case T:
		visit(v)
	case []any:
		for _, one := range v {
			eachIn(one, visit)
		}
	}
}

func holdsObjects(value any) (holds bool) {
	eachIn(value, func(map[string]any) { holds = true })
	return holds
}

// convert applies f to a value of a type, or to those in a copy of nested lists.
func convert[From, To any](value any, f func(From) To) any {
	switch v := value.(type) {
	case From:
		return f(v)
	case []any:
		return anyList(v, func(one any) any { return convert(one, f) })
	}
	return value
}
