package target

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Part is a section of a Prometheus configuration.
type Part string

// The parts. They are values of a metric's label.
const (
	PartJob      Part = "job"
	PartAlerting Part = "alerting"
	PartFile     Part = "file"
	// PartStoredRules are the rule files that were set over the API. Every node has them.
	PartStoredRules Part = "stored_rules"
	// PartRuleGroup is a rule group that is loaded but not evaluated.
	PartRuleGroup Part = "rule_group"
	// PartRemoteWrite is the section remote_write.
	PartRemoteWrite Part = "remote_write"
	// PartSendingLag is one of its destinations that is behind, and PartSendingLoss one that has missed samples.
	PartSendingLag  Part = "sending_lag"
	PartSendingLoss Part = "sending_loss"
)

// Failure is a part of a node's Prometheus configuration that does not work on that node.
type Failure struct {
	Part   Part
	Name   string // of a job or rule group; empty for other parts
	Reason string // names the job, Alertmanager or file; see ErrorText
	Lost   Loss   // only for PartSendingLoss
}

// NewFailure returns a failure whose reason is safe to show.
func NewFailure(part Part, name, format string, args ...any) Failure {
	return Failure{Part: part, Name: ErrorText(name), Reason: ErrorText(fmt.Sprintf(format, args...))}
}

// NodeFailures are the failures of one node.
type NodeFailures struct {
	Node       string
	Configured bool     // the node has a Prometheus configuration
	Alerting   bool     // it has Alertmanagers
	Jobs       []string // the names of its jobs, as in Failure
	Failures   []Failure
}

// has reports whether the node has the part of the configuration that a failure is about.
func (r NodeFailures) has(f Failure) bool {
	switch {
	case f.Part == PartJob && f.Name != "":
		return slices.Contains(r.Jobs, f.Name)
	case f.Part == PartAlerting:
		return r.Alerting
	}
	return r.Configured || f.Part == PartStoredRules
}

// SharedFailure is a failure with the nodes that report it.
type SharedFailure struct {
	Failure
	Nodes []string // ascending
}

// String returns the reason and the nodes.
func (f SharedFailure) String() string { return f.Reason + " (on " + strings.Join(f.Nodes, ", ") + ")" }

// MergeFailures returns each failure once, ordered by part and reason.
func MergeFailures(reports []NodeFailures) []SharedFailure {
	nodes := map[Failure][]string{}
	for _, r := range reports {
		for _, f := range r.Failures {
			nodes[f] = append(nodes[f], r.Node)
		}
	}
	merged := make([]SharedFailure, 0, len(nodes))
	for f, names := range nodes {
		slices.Sort(names)
		merged = append(merged, SharedFailure{Failure: f, Nodes: slices.Compact(names)})
	}
	slices.SortFunc(merged, func(a, b SharedFailure) int {
		return cmp.Or(cmp.Compare(a.Part, b.Part), cmp.Compare(a.Reason, b.Reason))
	})
	return merged
}

// Uncovered returns a failure that no other node covers, if there is one: every node that has the job or other part
// also reports a failure for it.
func Uncovered(reports []NodeFailures) (SharedFailure, bool) {
	for _, f := range MergeFailures(reports) {
		same := func(other Failure) bool { return other.Part == f.Part && other.Name == f.Name }
		covers := func(r NodeFailures) bool { return r.has(f.Failure) && !slices.ContainsFunc(r.Failures, same) }
		if !slices.ContainsFunc(reports, covers) {
			return f, true
		}
	}
	return SharedFailure{}, false
}

// RejectedError is the result of a commit that stored all samples of a scrape but those that can never be stored.
type RejectedError struct {
	Samples int
	Reason  error // of the first
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("%d samples rejected: %v", e.Samples, e.Reason)
}
