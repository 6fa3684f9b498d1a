// Package workload says on whose behalf a read runs. Each class has its own memory and read slots on every node, so
// that none can starve another. The class travels in the context of a call, also to other nodes.
package workload

import "context"

// Class is a kind of reader. Its number is part of the protocol between nodes.
type Class uint8

// The classes.
const (
	// Clients are all readers that name no other class.
	Clients Class = iota
	// Rules are the expressions of rules.
	Rules
	// State is the stored state of alerts, notifications and scrapes.
	State
)

// Classes is the number of classes.
const Classes = int(State) + 1

type classKey struct{}

// With returns a context for reads of a class.
func With(ctx context.Context, class Class) context.Context {
	if Of(ctx) == class {
		return ctx
	}
	return context.WithValue(ctx, classKey{}, class)
}

// Of returns the class of a read.
func Of(ctx context.Context) Class {
	class, _ := ctx.Value(classKey{}).(Class)
	return class
}
