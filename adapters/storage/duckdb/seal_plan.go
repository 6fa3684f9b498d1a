package duckdb

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

const (
	// SealBytesDefault is the size of the head's settled windows from which they are sealed.
	SealBytesDefault = 256 << 20
	// From headSealsMax times that size, windows are sealed although flushes still write to them.
	headSealsMax = 4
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

// sealPlan is a step of compaction that concerns sealed files. At most one field is set.
type sealPlan struct {
	inputs []shardfile.Run     // are replaced by new sealed files, or by none
	review *shardfile.FileRuns // is weighed
	scrub  *shardfile.Sealed   // is compared with its checksum
}

func (p sealPlan) isEmpty() bool { return len(p.inputs) == 0 && p.review == nil && p.scrub == nil }

// planSeal returns the next step: first what frees disk space, then what keeps the head small.
func (s *Store) planSeal(r *replica, all bool) sealPlan {
	runs := r.runList()
	files := shardfile.BySealedFile(runs)
	if r.hasFailedFlush(runs) || r.needsReopening() {
		return sealPlan{}
	}
	// A file that cannot be read would be first in every plan, and the head would grow.
	isPaused := !all && time.Since(time.Unix(0, r.rewriteFailedAt.Load())) < rewritePause
	if len(files) > 0 && !isPaused {
		if plan := s.planRewrite(r, files, all); !plan.isEmpty() {
			return plan
		}
	}
	if inputs, bytes := s.chooseWindows(r, runs); len(inputs) > 0 && s.hasRoomFor(bytes) {
		return sealPlan{inputs: inputs}
	}
	if all {
		return sealPlan{}
	}
	return sealPlan{scrub: s.dueForScrub(r, files)}
}

// hasRoomFor reports whether a new file fits on the disk. It may use the reserve only if writes are rejected already.
func (s *Store) hasRoomFor(bytes int64) bool {
	free, kept := s.freeBytes(), s.options.DiskFreeBytesMin
	if free < kept {
		kept /= rewriteReserveDivisor
	}
	return free-bytes >= kept
}

// headSampleBytes estimates the size of a sample in the head. The head also has series and pages, and a small one
// mostly padding.
func (r *replica) headSampleBytes(head []shardfile.Run) float64 {
	return min(sampleBytesMax, float64(r.usedBytes()+1)/float64(shardfile.RowsOf(head)+1))
}

// sealable returns the runs of the head's windows that may be sealed, oldest first, and the size of a sample.
//
// A window has settled if the last flush with samples had none in it. That needs no clock, and holds for a backfill as
// for the present. Windows that lie in the future are left to the head, whose newest chunks are cached.
func (s *Store) sealable(r *replica, runs []shardfile.Run) (windows [][]shardfile.Run, sampleBytes float64) {
	head := shardfile.HeadRuns(runs)
	if len(head) == 0 || !s.options.Features.Enabled(cluster.SealedFiles) {
		return nil, 0
	}
	sampleBytes = r.headSampleBytes(head)
	bytes := float64(shardfile.RowsOf(head)) * sampleBytes
	if bytes < float64(s.options.SealBytes) {
		return nil, 0
	}
	isOversized := bytes >= headSealsMax*float64(s.options.SealBytes)
	newest := slices.MaxFunc(head, func(a, b shardfile.Run) int { return cmp.Compare(a.Gen, b.Gen) }).Gen
	damaged, now := r.damage.Load().spans(), s.options.now()
	for span, in := range shardfile.ByWindow(head) {
		isWritten := slices.ContainsFunc(in, func(x shardfile.Run) bool { return x.Gen == newest })
		if !damaged.Overlaps(span) && (isOversized || (!isWritten && span.From <= now)) {
			windows = append(windows, in)
		}
	}
	return windows, sampleBytes
}

// chooseWindows returns the runs of the next seal and their size, or nothing if there is too little to seal.
func (s *Store) chooseWindows(r *replica, runs []shardfile.Run) (inputs []shardfile.Run, bytes int64) {
	windows, sampleBytes := s.sealable(r, runs)
	rows := int64(0)
	for _, in := range windows {
		inputs, rows = append(inputs, in...), rows+shardfile.RowsOf(in)
		if bytes := int64(float64(rows) * sampleBytes); bytes >= s.options.SealBytes {
			return inputs, bytes
		}
	}
	return nil, 0
}

// sealBacklog estimates how much of the head waits to be sealed.
func (s *Store) sealBacklog(r *replica) int64 {
	windows, sampleBytes := s.sealable(r, r.runList())
	bytes := int64(float64(shardfile.RowsOf(slices.Concat(windows...))) * sampleBytes)
	if bytes < s.options.SealBytes {
		return 0
	}
	return bytes
}

// isConverting reports whether the head holds many seals, as it does after the format level was raised.
func (s *Store) isConverting(r *replica) bool {
	return s.sealBacklog(r) >= headSealsMax*max(s.options.SealBytes, SealBytesDefault)
}

// planRewrite returns the next step that removes dead rows from sealed files, or merges small ones.
func (s *Store) planRewrite(r *replica, files []shardfile.FileRuns, all bool) sealPlan {
	cutoffs := r.durableCutoffs()
	version := versionOf(cutoffs)
	var small []shardfile.FileRuns
	smallWeight, isFull := int64(0), s.isDiskFull()
	var next sealPlan
	for _, f := range files {
		known, isCurrent := r.reviews.of(f, version)
		switch {
		case !isCurrent && isDead(f, cutoffs):
			return sealPlan{inputs: f.Runs} // Before all else, since it needs no space.
		case !isCurrent:
			next.review = cmp.Or(next.review, &f)
		case known.hasFailed || !next.isEmpty():
		case known.wantsRewrite(f, all || isFull) && s.hasRoomFor(known.liveBytes(f.File)):
			next.inputs = f.Runs
		case known.live*smallDivisor < s.options.SealBytes && smallWeight < s.options.SealBytes:
			small, smallWeight = append(small, f), smallWeight+known.live
		}
	}
	if next.review != nil {
		return sealPlan{review: next.review}
	}
	if next.isEmpty() && len(small) >= smallFilesMin && s.hasRoomFor(smallWeight) {
		for _, f := range small {
			next.inputs = append(next.inputs, f.Runs...)
		}
	}
	return next
}

// isDead reports whether all samples of a sealed file are masked or have expired. It reads nothing.
func isDead(f shardfile.FileRuns, cutoffs shardfile.Cutoffs) bool {
	return !slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool { return r.Live(cutoffs) != nil })
}

// durableCutoffs returns the days before which samples may be dropped. It returns none while the cut-offs are not
// durable: after a crash the log is replayed from the file's index, where those samples still counted.
func (r *replica) durableCutoffs() shardfile.Cutoffs {
	isCurrent := func() bool {
		durable := r.retention.Load()
		return durable != nil && *durable == string(r.table.Retention().Encode())
	}
	if !isCurrent() {
		return nil
	}
	cutoffs := r.expiredCutoffs()
	for id, cutoff := range cutoffs {
		cutoffs[id] = shardfile.FloorTo(cutoff, shardfile.DayMicros)
	}
	if !isCurrent() { // The state machine has changed them meanwhile.
		return nil
	}
	return cutoffs
}
