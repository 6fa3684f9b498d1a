package tree

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Format is the storage version in whose format DuckDB must write syntax trees. Files of that version contain such
// trees, so the format outlives the parser.
const Format = "v1.5.0"

// ErrUnknownShape is the cause of the errors for a tree or a plan that this package cannot read.
var ErrUnknownShape = errors.New("unknown kind of node")

func unknownShape(kind string) error {
	return fault.Wrap(ErrUnknownShape, fault.Unsupported, CodeInvalid,
		"the statement has a construct that is not supported: "+kind)
}

// layout describes the struct that has the fields of a kind.
type layout struct {
	body   reflect.Type
	fields []field // sorted by key
}

type field struct {
	key        string
	index      []int
	isRequired bool
	holdsNodes bool
}

func layoutOf[Body any]() layout {
	l := layout{body: reflect.TypeFor[Body]()}
	for _, f := range reflect.VisibleFields(l.body) {
		if key, isRequired := strings.CutSuffix(f.Tag.Get("key"), "!"); key != "" {
			holdsNodes := f.Type == reflect.TypeFor[*Node]() || f.Type == reflect.TypeFor[[]*Node]()
			l.fields = append(l.fields, field{key, f.Index, isRequired, holdsNodes})
		}
	}
	slices.SortFunc(l.fields, func(a, b field) int { return strings.Compare(a.key, b.key) })
	return l
}

// of returns a pointer to the field of a node.
func (f field) of(n *Node) any {
	return reflect.ValueOf(n.body).Elem().FieldByIndex(f.index).Addr().Interface()
}

// part is a key for which a node has no field, and whose value is a *Node, or a list that has some.
type part struct {
	key   string
	value any
}

func (n *Node) unknownPart(key string) any {
	if n != nil {
		for _, p := range n.unknown {
			if p.key == key {
				return p.value
			}
		}
	}
	return nil
}

// child returns the node in an unknown part, or the last of its list.
func (n *Node) child(key string) (child *Node) {
	eachIn(n.unknownPart(key), func(found *Node) { child = found })
	return child
}

// decoder turns DuckDB's objects into nodes.
type decoder struct{ err error }

// node decodes an object that its parent has under a key.
func (d *decoder) node(key string, o object) *Node {
	n := &Node{written: o, alias: o.text("alias"), offset: o.number("query_location")}
	l := d.classify(n, key)
	if l.body != nil {
		n.body, n.fields = reflect.New(l.body).Interface(), l.fields
	}
	for _, f := range n.fields {
		switch value, has := o[f.key]; {
		case !has && f.isRequired:
			d.err = cmp.Or(d.err, unknownShape(string(n.kind)+" without "+f.key))
		case value != nil && !d.field(f.of(n), f.key, value):
			d.err = cmp.Or(d.err, unknownShape(string(n.kind)+" with another "+f.key))
		}
	}
	for key, value := range o {
		if holdsObjects(value) && !slices.ContainsFunc(n.fields, func(f field) bool { return f.key == key }) {
			value = convert(value, func(child map[string]any) *Node { return d.node(key, child) })
			n.unknown = append(n.unknown, part{key, value})
		}
	}
	slices.SortFunc(n.unknown, func(a, b part) int { return strings.Compare(a.key, b.key) })
	return n
}

// classify sets the kind of a node, and returns its layout.
func (d *decoder) classify(n *Node, key string) layout {
	o, kind := n.written, Kind(n.written.text("type"))
	var known map[Kind]layout
	switch {
	case o["class"] != nil:
		n.kind, n.op, n.isExpression, known = Kind(o.text("class")), Op(kind), true, expressionBodies
	case o.has("cte_map"):
		n.kind, known = kind, queryBodies
	case o.has("sample") && kind == KindSubquery:
		n.kind, known = KindDerivedTable, tableBodies
	case o.has("sample"), kind == KindTable, o.has("function_name"): // no table or call may go unnoticed
		n.kind, known = kind, tableBodies
	default:
		if key == "modifiers" {
			n.kind = kind
		}
		return clauseBodies[key]
	}
	l, isKnown := known[n.kind]
	if !isKnown {
		d.err = cmp.Or(d.err, unknownShape(string(n.kind)))
	}
	return l
}

// field sets a field, and reports whether the value has its type.
func (d *decoder) field(to any, key string, value any) (fits bool) {
	child, isObject := value.(map[string]any)
	switch to := to.(type) {
	case *string:
		*to, fits = value.(string)
	case *bool:
		*to, fits = value.(bool)
	case **Value:
		*to, fits = &Value{child}, isObject
	case **Node:
		*to, fits = d.node(key, child), isObject
	case *[]*Node:
		*to, fits = listOf(value, func(child map[string]any) *Node { return d.node(key, child) })
	case *[]string:
		*to, fits = listOf(value, func(text string) string { return text })
	case *[][]int:
		*to, fits = listOf(value, func(set []any) []int { return mapped(set, numberOf) })
	}
	return fits
}

// listOf converts the elements of a list, and reports whether all have the expected type.
func listOf[From, To any](value any, f func(From) To) (results []To, fits bool) {
	list, fits := value.([]any)
	for _, item := range list {
		from, is := item.(From)
		if !is {
			return nil, false
		}
		results = append(results, f(from))
	}
	return results, fits
}

// positionKey is the key under which an encoded node has its Position. DuckDB ignores it.
const positionKey = "position"

// encode returns n as DuckDB would write it.
func (n *Node) encode() map[string]any {
	o := maps.Clone(n.written)
	for _, f := range n.fields {
		if value, isSet := encodeField(f.of(n)); isSet || o[f.key] != nil {
			o[f.key] = value
		}
	}
	for _, p := range n.unknown {
		o[p.key] = convert(p.value, (*Node).encode)
	}
	if n.alias != "" || o.text("alias") != "" {
		o["alias"] = n.alias
	}
	if n.position != 0 {
		o[positionKey] = n.position
	}
	return o
}

func encodeField(field any) (value any, isSet bool) {
	switch v := field.(type) {
	case *string:
		return *v, *v != ""
	case *bool:
		return *v, *v
	case **Value:
		return map[string]any((*v).written), true
	case **Node:
		if *v != nil {
			return (*v).encode(), true
		}
	case *[]*Node:
		return anyList(*v, (*Node).encode), len(*v) > 0
	case *[]string:
		return anyList(*v, func(text string) string { return text }), len(*v) > 0
	case *[][]int:
		return anyList(*v, func(set []int) []any { return anyList(set, jsonNumber) }), len(*v) > 0
	}
	return nil, false
}

func anyList[From, To any](items []From, f func(From) To) []any {
	list := make([]any, len(items))
	for i, item := range items {
		list[i] = f(item)
	}
	return list
}

// MapNames replaces all strings in a tree, other than the values of literals.
func MapNames(root *Node, f func(string) string) {
	for _, n := range slices.Backward(root.Find(func(*Node) bool { return true })) {
		n.alias = f(n.alias)
		for _, field := range n.fields {
			switch v := field.of(n).(type) {
			case *string:
				*v = f(*v)
			case *[]string:
				*v = mapped(*v, f)
			}
		}
		n.written = maps.Clone(n.written)
		for key, value := range n.written {
			n.written[key] = convert(value, f)
		}
		if call := bodyOf[Call](n); call != nil {
			call.CountedRows = f(call.CountedRows)
		} else if cast := bodyOf[Cast](n); cast != nil {
			cast.To.written = cast.To.encode() // which CastType reads
		}
	}
}
