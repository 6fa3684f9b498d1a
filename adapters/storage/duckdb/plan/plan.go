// Package plan decides what the maintenance of a shard does next.
//
// Next is a pure function of a State: it reads no file and no clock, so tests can take it through years in seconds.
// Package duckdb collects the state and executes the step. DESIGN.md has the reasons for the rules, and their bounds.
package plan

import "github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"

// Mode says how much work is worthwhile.
type Mode int

const (
	// Background does what pays for itself.
	Background Mode = iota
	// Requested also does what could wait, because someone has requested a flush. It scrubs nothing.
	Requested
	// Erasing only removes the samples that users have deleted from the files, because a backup waits for that.
	Erasing
)

// Kind is the kind of a Step.
type Kind int

// The kinds of steps.
const (
	Rest          Kind = iota // there is nothing to do
	Reopen                    // attach the head again after a failure
	Expire                    // delete Expired from the head
	PunchHoles                // return the head's free blocks to the file system, without a copy
	Review                    // weigh what is left of File
	RewriteSealed             // replace the sealed files of Inputs by new ones, or by none
	WeighSeries               // find out how much of the head is not samples
	Seal                      // move Inputs from the head to sealed files
	Scrub                     // compare File with its checksum
	Compact                   // do Compactions within the head
	RewriteHead               // copy the head, and do Compactions on the way
)

// Step is one bounded piece of maintenance. Its kind says which other fields are set.
type Step struct {
	Kind        Kind
	Expired     []shardfile.Expiry
	Compactions [][]shardfile.Run
	Inputs      []shardfile.Run
	File        shardfile.FileRuns
	IsErasure   bool // a user or a backup waits for this RewriteHead
}

// Next returns the most urgent step.
func Next(s State, mode Mode) Step {
	switch {
	case s.Head.NeedsReopening:
		return Step{Kind: Reopen}
	case s.HasFailedFlush():
		return Step{Kind: Rest}
	}
	p := planner{State: s, mode: mode}
	for _, rule := range p.rules() {
		if step := rule(); step.Kind != Rest {
			return step
		}
	}
	return Step{Kind: Rest}
}

// planner has the rules of Next. One that does not apply returns the zero Step.
type planner struct {
	State
	mode Mode
}

// rules returns the rules, the most urgent first.
func (p planner) rules() []func() Step {
	if p.mode == Erasing {
		return []func() Step{p.dropDeadFile, p.reviewFile, p.rewriteFile, p.eraseHead}
	}
	return []func() Step{
		// What frees disk space without needing any.
		p.expireHead,
		p.punchHoles,
		p.dropDeadFile,
		// What frees disk space by a copy.
		p.reviewFile,
		p.rewriteFile,
		p.mergeSmallFiles,
		// What keeps the head small. Runs that are sealed need no compaction first.
		p.seal,
		p.scrub,
		// What is left of the head. Compaction frees most of its space, so a rewrite normally comes last.
		p.rewriteHeadOnFullDisk,
		p.compactHead,
		p.rewriteHead,
	}
}

// stepIf returns a step without arguments if it is due.
func stepIf(isDue bool, kind Kind) Step {
	if !isDue {
		return Step{}
	}
	return Step{Kind: kind}
}
