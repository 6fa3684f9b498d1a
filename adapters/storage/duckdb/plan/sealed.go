package plan

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

const (
	// A sealed file is rewritten when metrics that have wholly expired in it make up expiredPercentMin, when masks hide
	// maskedPercentMin, or when a run has more than masksMax masks, which every read of it checks.
	expiredPercentMin = 5
	maskedPercentMin  = 30
	masksMax          = 64
	// On a full disk it is rewritten for 1/fullGainDivisor of a seal, which is four blocks. Once writes work again, the
	// others follow that gain 1/recoveringGainDivisor.
	fullGainDivisor       = 1024
	recoveringGainDivisor = 128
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
	NeedsReview bool // its masks or cut-offs have changed since the last one, or it may hide rollups
	NeedsScrub  bool
	IsPinned    bool // a snapshot keeps it on the disk
}

// HasDeletions reports whether a deletion has masked some of the file.
func (f SealedFile) HasDeletions() bool {
	return slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool {
		return slices.ContainsFunc(r.Masks, func(m *shardfile.Mask) bool { return m.Deletes })
	})
}

// AwaitsErasure reports whether the file may still hold samples that users have deleted.
func (f SealedFile) AwaitsErasure() bool { return (f.NeedsReview || f.HasDeleted) && f.HasDeletions() }

// rewritable returns the sealed files, or none for a while after a failure. A file that cannot be read would otherwise
// be first in every plan, and the head would grow.
func (p planner) rewritable() []SealedFile {
	if p.mode == Background && p.SinceRewriteFailed < rewritePause {
		return nil
	}
	if p.mode == Erasing {
		return slices.DeleteFunc(slices.Clone(p.Sealed), func(f SealedFile) bool { return !f.AwaitsErasure() })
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

// rewriteFile removes the dead rows of a file. The one with the most comes first, since it makes space for the others.
func (p planner) rewriteFile() (step Step) {
	most := int64(-1)
	for _, f := range p.rewritable() {
		if f.dead() > most && !f.HasFailed && p.wantsRewrite(f) && p.BytesLacking(f) == 0 {
			most = f.dead()
			step = Step{Kind: RewriteSealed, Inputs: f.Runs}
		}
	}
	return step
}

// dead returns the weight that a rewrite would free.
func (f SealedFile) dead() int64 { return max(0, f.File.Weight-f.Live) }

// BytesLacking returns how much more free disk space the rewrite of a file needs. It may use the reserve if it gives
// the space back afterwards.
func (s State) BytesLacking(f SealedFile) int64 {
	kept := s.Disk.ReserveBytes / reserveDivisor
	switch {
	case f.Live == 0:
		return 0
	case f.IsPinned:
		kept = s.Disk.ReserveBytes
	}
	return max(0, f.LiveBytes(f.File)+kept-s.Disk.FreeBytes)
}

// wantsRewrite reports whether a file is worth a rewrite. The days behind a cut-off that is still moving through it
// count only at the end: they would make it be rewritten again and again, and then be removed anyway.
func (p planner) wantsRewrite(f SealedFile) bool {
	switch {
	case f.HasDeleted && (f.HasDeletions() || p.mode == Requested),
		f.ExpiredMetrics*100 >= f.File.Weight*expiredPercentMin,
		f.Masked*100 >= f.File.Weight*maskedPercentMin,
		slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool { return len(r.Masks) > masksMax }):
		return true
	case p.Disk.IsFull():
		return f.dead() > p.SealBytes/fullGainDivisor
	case p.Disk.WasFull:
		return f.dead() > p.SealBytes/recoveringGainDivisor
	}
	return p.mode == Requested && f.dead() > p.FileWeightMax()/2 // What is left is too little for a second time.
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
