// Package hang says when a step of a long-lived loop has made no progress for too long, and what that endangers.
package hang

import (
	"fmt"
	"time"
)

// Kind is a kind of step. Nodes exchange its values, so new kinds are added at the end.
type Kind uint8

// The kinds of steps.
const (
	Apply Kind = iota
	Raft
	Flush
	RuleGroup
	Scraper
	Router
	Compaction
	Archive
	Backup
	Kinds // the number of kinds
)

// Class is what a hung step endangers. Each class is more urgent than the one before it.
type Class uint8

// The classes.
const (
	Maintenance Class = iota // the node keeps serving
	Service                  // its memory, or its monitoring tasks
	Replication              // the reads and writes of a Raft group
)

// kinds has the reasons for the allowances in application/health/DESIGN.md.
var kinds = [Kinds]struct {
	name, phrase string
	class        Class
	allowance    time.Duration
}{
	Apply:      {"apply", "applying the log", Replication, 20 * time.Second},
	Raft:       {"raft", "a Raft step", Replication, 20 * time.Second},
	Flush:      {"flush", "a flush", Service, time.Minute},
	RuleGroup:  {"rule_group", "the evaluation", Service, 70 * time.Second},
	Scraper:    {"scraper", "scraping", Service, 45 * time.Second},
	Router:     {"router", "the alert router", Service, 45 * time.Second},
	Compaction: {"compaction", "a compaction", Maintenance, 10 * time.Minute},
	Archive:    {"archive", "archiving", Maintenance, 15 * time.Minute},
	Backup:     {"backup", "the scheduled backup", Maintenance, 15 * time.Minute},
}

// String returns the name of the kind in metrics and logs.
func (k Kind) String() string { return kinds[k].name }

// Class returns what a hung step of this kind endangers.
func (k Kind) Class() Class { return kinds[k].class }

// Allowance returns how long a step of this kind may make no progress.
func (k Kind) Allowance() time.Duration { return kinds[k].allowance }

// Notice is how long before the end of its allowance a step is reported to the other nodes. So each node knows whether
// its peers are about to be overdue as well.
const Notice = 10 * time.Second

// Step is a step that is overdue, or will be within Notice.
type Step struct {
	Kind    Kind
	Subject string        // such as "shard 3"; empty if a node has only one such loop
	Age     time.Duration // since its last progress
	Overdue bool
}

// String describes the step and its age.
func (s Step) String() string {
	what := kinds[s.Kind].phrase
	if s.Subject != "" {
		what += " of " + s.Subject
	}
	return fmt.Sprintf("%s has made no progress for %v", what, s.Age.Round(time.Second))
}

// Steps are the late steps of a node: at most one of each kind, in the order of the kinds.
type Steps []Step

// Overdue returns the steps that are overdue.
func (all Steps) Overdue() (overdue Steps) {
	for _, s := range all {
		if s.Overdue {
			overdue = append(overdue, s)
		}
	}
	return overdue
}

// IsOverdue reports whether a step of this kind is overdue.
func (all Steps) IsOverdue(kind Kind) bool {
	for _, s := range all {
		if s.Kind == kind {
			return s.Overdue
		}
	}
	return false
}

// Urgency returns the most urgent class of the steps, and Maintenance if there are none.
func (all Steps) Urgency() Class {
	class := Maintenance
	for _, s := range all {
		class = max(class, s.Kind.Class())
	}
	return class
}
