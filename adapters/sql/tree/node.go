// Package tree gives types to DuckDB's syntax trees and plans. It is the only package that knows their JSON.
//
// A Statement owns a syntax tree, its SQL, and the positions that lead back to the client's text. A Node is a part of
// such a tree. A Plan shows what only DuckDB's binder knows, such as types. DESIGN.md has the reasons.
package tree

import (
	"reflect"
	"slices"
)

// Node is a part of a syntax tree: a query, an item of a FROM clause, an expression, or something between them, such
// as a WHEN.
//
// Methods that ask about a node, such as FunctionName, accept every kind and nil, so that they can be chained. As
// returns the fields of one kind, and panics for any other.
type Node struct {
	// Note is what a pass has recorded at the node. A copy of the node shares it, so it must not be modified.
	Note any

	kind         Kind
	isExpression bool
	op           Op
	alias        string
	offset       int
	position     Position
	span         *span  // if DuckDB knows it by another offset than its own
	wrapper      string // see Wrap

	body    any     // a pointer to the fields of its kind, such as *Call; nil if it has none
	fields  []field // of body
	unknown []part  // the children that body has no field for, sorted by key
	written object  // as DuckDB wrote it, for all else; never modified
}

// Kind returns "" for nil, and for the nodes that only hold others.
func (n *Node) Kind() Kind {
	if n == nil {
		return ""
	}
	return n.kind
}

// Is reports whether n has one of the kinds.
func (n *Node) Is(kinds ...Kind) bool { return slices.Contains(kinds, n.Kind()) }

// IsExpression reports whether n is an expression of any kind.
func (n *Node) IsExpression() bool { return n != nil && n.isExpression }

// Op returns the operation of an expression.
func (n *Node) Op() Op {
	if n == nil {
		return ""
	}
	return n.op
}

// Alias returns the name after AS, or that of a named argument.
func (n *Node) Alias() string {
	if n == nil {
		return ""
	}
	return n.alias
}

// SetAlias sets what Alias returns.
func (n *Node) SetAlias(alias string) { n.alias = alias }

// Offset returns the byte in the SQL of its tree that identifies n, also in a plan, or -1.
func (n *Node) Offset() int {
	if n == nil {
		return -1
	}
	return n.offset
}

// Position returns where the client has written n.
func (n *Node) Position() Position {
	if n == nil {
		return 0
	}
	return n.position
}

// SetPosition sets what Position returns.
func (n *Node) SetPosition(p Position) { n.position = p }

// Each calls visit for every child of n, including those that this package does not know, in a fixed order.
func (n *Node) Each(visit func(*Node)) {
	if n == nil {
		return
	}
	unknown := n.unknown
	for _, f := range n.fields {
		if !f.holdsNodes {
			continue
		}
		for ; len(unknown) > 0 && unknown[0].key < f.key; unknown = unknown[1:] {
			eachIn(unknown[0].value, visit)
		}
		switch children := f.of(n).(type) {
		case **Node:
			if *children != nil {
				visit(*children)
			}
		case *[]*Node:
			for _, child := range *children {
				visit(child)
			}
		}
	}
	for _, p := range unknown {
		eachIn(p.value, visit)
	}
}

// Walk calls visit for n, and then for the descendants that it has after that call.
func (n *Node) Walk(visit func(*Node)) {
	if n != nil {
		visit(n)
		n.Each(func(child *Node) { child.Walk(visit) })
	}
}

// Find returns those of n and its descendants that match, in the order of Walk.
func (n *Node) Find(matches func(*Node) bool) (found []*Node) {
	n.Walk(func(part *Node) {
		if matches(part) {
			found = append(found, part)
		}
	})
	return found
}

// Contains reports whether n or a descendant matches.
func (n *Node) Contains(matches func(*Node) bool) (found bool) {
	found = n != nil && matches(n)
	n.Each(func(part *Node) { found = found || part.Contains(matches) })
	return found
}

// Has reports whether n or a descendant is of a kind.
func (n *Node) Has(kind Kind) bool { return n.Contains(OfKind(kind)) }

// OfKind returns the test for a kind.
func OfKind(kind Kind) func(*Node) bool { return func(n *Node) bool { return n.Kind() == kind } }

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	if n == nil {
		return nil
	}
	copied := *n
	if n.body != nil {
		original := reflect.ValueOf(n.body).Elem()
		body := reflect.New(original.Type())
		body.Elem().Set(original)
		copied.body = body.Interface()
	}
	for _, f := range n.fields {
		switch v := f.of(&copied).(type) {
		case **Node:
			*v = (*v).Clone()
		case *[]*Node:
			*v = mapped(*v, (*Node).Clone)
		case *[]string:
			*v = slices.Clone(*v)
		case *[][]int:
			*v = mapped(*v, slices.Clone[[]int])
		}
	}
	copied.unknown = mapped(n.unknown, func(p part) part { return part{p.key, convert(p.value, (*Node).Clone)} })
	return &copied
}

// ReplaceWith replaces n by other in place, keeping the alias of n. Afterwards both share their parts.
func (n *Node) ReplaceWith(other *Node) {
	alias := n.alias
	*n = *other
	n.alias = alias
}

// mapped returns the result of a function for each item. It returns nil for nil.
func mapped[From, To any](items []From, f func(From) To) []To {
	if items == nil {
		return nil
	}
	results := make([]To, len(items))
	for i, item := range items {
		results[i] = f(item)
	}
	return results
}
