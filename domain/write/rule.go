// Package write names the rules by which a write treats the samples that are stored already.
//
// The adapter that knows a client's intent chooses the rule. It travels with the samples to the state machine and to
// storage; package command maps it to the bits of the log.
package write

import (
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Rule says what a write does where a series has a sample at the same timestamp. The zero Rule is Append. Rules are
// comparable.
type Rule struct {
	kind         kind
	mode         merge.Mode  // only of a merge
	isCorrection bool        // only of Correct, and of its replacing rule
	slot         target.Slot // only of a scrape
	isOutgoing   bool
}

type kind uint8

const (
	appending kind = iota
	overwriting
	keepingValues
	keepingTies
	rewriting
	merging
)

// The rules without parameters.
var (
	// Append adds every sample, also beside others of its series and timestamp.
	Append = Rule{}
	// Overwrite makes each sample replace the earlier ones of its series and timestamp, including those of the same
	// write. Samples with an event ID stay. Line protocol promises this to its clients.
	Overwrite = Rule{kind: overwriting}
	// KeepValues is Overwrite for Prometheus' protocols, OTLP and the results of rules: a stale marker replaces no
	// value, and a delta is stored beside the others of its millisecond.
	KeepValues = Rule{kind: keepingValues}
	// KeepTies is Overwrite that replaces only stored samples: those of the write are all kept, also with the same
	// series and timestamp. Each needs a timestamp.
	KeepTies = Rule{kind: keepingTies}
	// Rewrite is KeepTies that also replaces the samples with an event ID. Only the state machine uses it, to store the
	// new content of a timestamp; no command has it.
	Rewrite = Rule{kind: rewriting}
	// Correct is Merge(merge.Replace) for a user's correction. It is rejected if it would be stored beside the deltas
	// that it is meant to replace.
	Correct = Rule{kind: merging, mode: merge.Replace, isCorrection: true}
)

// Scrape is KeepValues for the samples of a scrape, which are dropped if their series has a sample in the slot already.
// With the zero Slot it equals KeepValues.
func Scrape(slot target.Slot) Rule { return Rule{kind: keepingValues, slot: slot} }

// Merge has the shards compare the write with their samples, and store what mode says.
func Merge(mode merge.Mode) Rule { return Rule{kind: merging, mode: mode} }

// WithoutKeepValues returns the rule that overwrites where r keeps values, in the same slot. Both have the same effect
// on finite values.
func (r Rule) WithoutKeepValues() Rule {
	if r.kind == keepingValues {
		r.kind = overwriting
	}
	return r
}

// Outgoing returns the rule for samples that the cluster has scraped or computed itself, and sends by remote write. It
// must not be a merge.
func (r Rule) Outgoing() Rule {
	r.isOutgoing = true
	return r
}

// IsOutgoing reports whether the samples are sent by remote write.
func (r Rule) IsOutgoing() bool { return r.isOutgoing }

// Replaces reports whether a sample replaces the earlier ones of its series and timestamp without a comparison.
func (r Rule) Replaces() bool { return r.kind != appending && r.kind != merging }

// KeepsValues reports whether stale markers and deltas replace no value.
func (r Rule) KeepsValues() bool { return r.kind == keepingValues }

// KeepsTies reports whether a sample replaces nothing if the one just before it in the write has the same series and
// timestamp.
func (r Rule) KeepsTies() bool { return r.kind == keepingTies || r.kind == rewriting }

// ReplacesEvents reports whether samples with an event ID are replaced, too.
func (r Rule) ReplacesEvents() bool { return r.kind == rewriting }

// ExcludesKey reports whether a write with this rule cannot have an idempotency key, because commands have no bits for
// both. Such a write can be repeated without one.
func (r Rule) ExcludesKey() bool { return r.KeepsValues() || !r.slot.IsZero() || r.isOutgoing }

// IsMerge reports whether the shards compare the write with their samples.
func (r Rule) IsMerge() bool { return r.kind == merging }

// IsCorrection reports whether the write is a user's correction, see Correct.
func (r Rule) IsCorrection() bool { return r.isCorrection }

// Mode returns the mode of a merge, or 0.
func (r Rule) Mode() merge.Mode { return r.mode }

// Slot returns the slot of a scrape, or the zero Slot.
func (r Rule) Slot() target.Slot { return r.slot }
