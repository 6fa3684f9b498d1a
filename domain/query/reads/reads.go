// Package reads makes a read a value. Authorization, routing, failover and the limits of a node handle an Op without
// knowing its kind; kinds.go says how each kind is restricted and merged.
package reads

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Op is a read of any kind.
type Op interface {
	// Extents returns all that the result can depend on.
	Extents() []Extent
	// Restrict returns the same read of only the series in p.
	Restrict(p metric.Part) (Op, error)
	// Merge combines the results of different series, at least one, and takes ownership of them.
	Merge(results []Result) (Result, error)
}

// Result is the result of an Op: an R, if that is an Of[R].
type Result = any

// Of is an Op whose result is an R.
type Of[R any] interface {
	Op
	// Typed returns a result of this Op as its type, and the zero R for nil.
	Typed(result Result) R
}

// yields declares the type of an Op's result.
type yields[R any] struct{}

// Typed implements Of.
func (yields[R]) Typed(result Result) (typed R) {
	if result == nil {
		return typed
	}
	return result.(R) //nolint:errcheck // another type is a bug, which must not pass for an empty result
}

// Extent is a set of samples that a read may need.
type Extent struct {
	Metric metric.Metric    // zero: all metrics
	Keys   []string         // if there are any, the keys of the only series
	From   metric.Timestamp // no older sample is needed
}

// Shards returns the shards that may have series of op, each once.
func Shards(op Op, placement shard.Map) (shards []shard.ID) {
	for _, extent := range op.Extents() {
		for _, id := range extent.shards(placement) {
			if !slices.Contains(shards, id) {
				shards = append(shards, id)
			}
		}
	}
	return shards
}

func (e Extent) shards(placement shard.Map) (shards []shard.ID) {
	if e.Metric.IsZero() {
		return placement.All()
	}
	const parsedMax = 1000 // More keys are in all shards of the metric anyway.
	if len(e.Keys) > parsedMax {
		return placement.OfMetric(e.Metric)
	}
	for _, key := range e.Keys {
		if series, err := metric.ParseSeriesKey(key); err == nil {
			shards = append(shards, placement.Of(series))
		}
	}
	if len(shards) == 0 {
		return placement.OfMetric(e.Metric)
	}
	return shards
}

// Target is what a read is applied to: archived days if Days is set, and shards otherwise.
type Target struct {
	consistency.Read
	Days *archive.View
	// Omit, unless nil, lets a gateway omit the archived days that it cannot read. It gets the causes, maybe several at
	// once.
	Omit func(cause error)
}

// InShards returns the target of a read of shards.
func InShards(read consistency.Read) Target { return Target{Read: read} }

// InDays returns the target of a read of archived days.
func InDays(view archive.View) Target { return Target{Days: &view} }

// charged is an Op whose result is charged to a memory budget while it grows.
type charged interface {
	MemoryBudget() aggregate.MemoryBudget
	chargedTo(memory aggregate.MemoryBudget) Op
}

// MemoryOf returns the budget of op, which is nil if it has none yet, and false if its kind takes none.
func MemoryOf(op Op) (aggregate.MemoryBudget, bool) {
	if c, ok := op.(charged); ok {
		return c.MemoryBudget(), true
	}
	return nil, false
}

// Charge returns op with memory as its budget, if its kind takes one.
func Charge(op Op, memory aggregate.MemoryBudget) Op {
	if c, ok := op.(charged); ok {
		return c.chargedTo(memory)
	}
	return op
}

// Share returns op for a reader of the fraction some/all of its data, which gets that much of an inline limit or page.
func Share(op Op, some, all int) Op {
	share := func(n int) int { return (n*some + all - 1) / all }
	switch o := op.(type) {
	case Samples:
		return Samples{Query: o.Deferring(share(o.InlineMax()))}
	case PlanPage:
		o.Samples, o.Series = share(o.Samples), share(o.Series)
		return o
	}
	return op
}

// Unsupported returns the error of a reader that does not know the kind of op.
func Unsupported(op Op) error {
	return fault.Newf(fault.Unsupported, "unknown_read", "a read of the kind %T cannot be served here", op)
}
