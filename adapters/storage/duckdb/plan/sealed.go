package plan

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

const (
	// A sealed file is rewritten when deadPercentMin of it has expired or is masked, or a run has more than masksMax
	// masks, which every read of it checks.
	deadPercentMin = 30
	masksMax       = 64
	// Sealed files with less than 1/smallDivisor of the size of a seal are merged once there are smallFilesMin.
	smallDivisor  = 4
	smallFilesMin = 4
	// rewritePause is how long other steps come first after a review or rewrite has failed.
	rewritePause = 5 * time.Minute
)

// SealedFile is the state of a sealed file.
type SealedFile struct {
	shardfile.FileRuns
	Remains          // valid unless NeedsReview
	NeedsReview bool // its masks or cut-offs have changed since the last one
	NeedsScrub  bool
}

// Remains is how much of a sealed file is still needed. It is the result of a review.
type Remains struct {
	Live       int64 // the weight of what is neither masked nor expired
	HasDeleted bool  // a mask hides samples of users' metrics
	HasFailed  bool  // it could not be rewritten, because it is damaged
}

// LiveBytes estimates the size of a rewritten file.
func (r Remains) LiveBytes(f *shardfile.Sealed) int64 {
	return int64(float64(f.Bytes) * float64(r.Live) / float64(max(1, f.Weight, r.Live)))
}

// HasDeletions reports whether a deletion has masked some of the file.
func (f SealedFile) HasDeletions() bool {
	return slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool {
		return slices.ContainsFunc(r.Masks, func(m *shardfile.Mask) bool { return m.Deletes })
	})
}

// rewritable returns the sealed files, or none for a while after a failure. A file that cannot be read would otherwise
// be first in every plan, and the head would grow.
func (p planner) rewritable() []SealedFile {
	if p.mode == Background && p.SinceRewriteFailed < rewritePause {
		return nil
	}
	return p.Sealed
}

// dropDeadFile removes a file whose samples are all masked or expired, if the manifest alone shows that.
func (p planner) dropDeadFile() Step {
	isLive := func(r shardfile.Run) bool { return r.Live(p.Cutoffs) != nil }
	for _, f := range p.rewritable() {
		if f.NeedsReview && !slices.ContainsFunc(f.Runs, isLive) {
			return Step{Kind: RewriteSealed, Inputs: f.Runs}
		}
	}
	return Step{}
}

// reviewFile weighs a file. The rules after it therefore know what remains of each.
func (p planner) reviewFile() Step {
	for _, f := range p.rewritable() {
		if f.NeedsReview {
			return Step{Kind: Review, File: f.FileRuns}
		}
	}
	return Step{}
}

// rewriteFile removes the dead rows of a file.
func (p planner) rewriteFile() Step {
	for _, f := range p.rewritable() {
		if !f.HasFailed && p.wantsRewrite(f) && p.Disk.fits(f.LiveBytes(f.File)) {
			return Step{Kind: RewriteSealed, Inputs: f.Runs}
		}
	}
	return Step{}
}

// wantsRewrite reports whether a file is rewritten. Deleted samples leave the disk promptly. Replaced and expired ones
// wait until there are many.
func (p planner) wantsRewrite(f SealedFile) bool {
	hasManyMasks := slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool { return len(r.Masks) > masksMax })
	isWasteful := (f.File.Weight-f.Live)*100 >= f.File.Weight*deadPercentMin
	return hasManyMasks || isWasteful || (f.HasDeleted && (p.mode == Requested || p.Disk.IsFull() || f.HasDeletions()))
}

// mergeSmallFiles replaces the oldest small files by one.
func (p planner) mergeSmallFiles() Step {
	var inputs []shardfile.Run
	var files, weight int64
	for _, f := range p.rewritable() {
		if !f.HasFailed && f.Live*smallDivisor < p.SealBytes && weight < p.SealBytes {
			inputs = append(inputs, f.Runs...)
			weight += f.Live
			files++
		}
	}
	if files < smallFilesMin || !p.Disk.fits(weight) {
		return Step{}
	}
	return Step{Kind: RewriteSealed, Inputs: inputs}
}

func (p planner) scrub() Step {
	for _, f := range p.Sealed {
		if f.NeedsScrub && p.mode == Background {
			return Step{Kind: Scrub, File: f.FileRuns}
		}
	}
	return Step{}
}
