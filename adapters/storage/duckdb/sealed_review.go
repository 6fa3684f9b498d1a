package duckdb

import (
	"context"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// review is what remains of a sealed file, as of its masks and the cut-offs.
type review struct {
	plan.Remains
	version uint64 // see reviews.of
}

// cutoffsVersion identifies the cut-offs of a shard's metrics.
type cutoffsVersion struct {
	hash   uint64
	latest int64
}

var versionSeed = maphash.MakeSeed()

func versionOf(cutoffs shardfile.Cutoffs) cutoffsVersion {
	v := cutoffsVersion{latest: math.MinInt64}
	for id, cutoff := range cutoffs {
		if cutoff > int64(metric.TimestampMin) {
			v.hash += maphash.Comparable(versionSeed, [2]int64{int64(id), cutoff})
			v.latest = max(v.latest, cutoff)
		}
	}
	return v
}

// reviews has the last review of each sealed file of a replica.
type reviews struct {
	mu    sync.Mutex
	files map[shard.SealedFile]review
}

// of returns the review of a file, with the current version, and whether it is of that version. A file that no mask
// and no cut-off concerns needs none.
func (r *reviews) of(f shardfile.FileRuns, cutoffs cutoffsVersion) (_ review, isCurrent bool) {
	version, isWhole := shardfile.Fingerprint(f.Runs), true
	for _, run := range f.Runs {
		isWhole = isWhole && len(run.Masks) == 0
	}
	if slices.ContainsFunc(f.Runs, func(run shardfile.Run) bool { return run.From < cutoffs.latest }) {
		version, isWhole = version+cutoffs.hash, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known, found := r.files[f.File.SealedFile]
	if found && known.version == version {
		return known, true
	}
	return review{version: version, Remains: plan.Remains{Live: f.File.Weight}}, isWhole
}

// last returns the last review of a file, whatever has changed since.
func (r *reviews) last(f *shardfile.Sealed) review {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known, found := r.files[f.SealedFile]; found {
		return known
	}
	return review{Remains: plan.Remains{Live: f.Weight}}
}

// set records a review, and forgets those of files that runs no longer have.
func (r *reviews) set(f *shardfile.Sealed, v review, runs []shardfile.Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := map[shard.SealedFile]review{}
	for _, file := range shardfile.SealedFiles(runs) {
		if known, found := r.files[file]; found {
			kept[file] = known
		}
	}
	kept[f.SealedFile] = v
	r.files = kept
}

// reviewFile weighs a sealed file. It reads no samples.
func (r *replica) reviewFile(ctx context.Context, f shardfile.FileRuns) error {
	cutoffs := r.durableCutoffs()
	v, _ := r.sealed.reviews.of(f, versionOf(cutoffs))
	source := r.sourceOf(f.Runs)
	v.Live = 0
	masked := int64(0) // samples of users' metrics
	err := source.EachLiveDay(ctx, func(_ *shardfile.Run, t, all shardfile.DayTotal) {
		if int64(t.Day.Start()) >= cutoffs.Of(t.Metric) {
			v.Live += t.Bytes
		}
		if r.isOfUsers(t.Metric) {
			masked += all.Samples - t.Samples
		}
	})
	// Only queries are likely to read a file again soon.
	r.sealed.sessions.DetachIdle(ctx, func(catalog string) bool { return catalog == f.File.Catalog(r.id) })
	v.HasDeleted = masked > 0
	if errors.Is(err, failure.ErrBadSealed) { // It is reported. A rewrite may not need the damaged part.
		v.Live, v.HasDeleted, err = f.File.Weight, true, nil
	}
	if err == nil {
		r.sealed.reviews.set(f.File, v, r.head.Runs())
	}
	return err
}

// eraseBacklog returns the size of the sealed files that may still hold deleted samples.
func (r *replica) eraseBacklog(files []shardfile.FileRuns) (bytes int64) {
	files = slices.DeleteFunc(slices.Clone(files), func(f shardfile.FileRuns) bool {
		return !plan.SealedFile{FileRuns: f}.HasDeletions()
	})
	if len(files) == 0 {
		return 0
	}
	version := versionOf(r.durableCutoffs())
	for _, f := range files {
		if v, isCurrent := r.sealed.reviews.of(f, version); v.HasDeleted || (!isCurrent && r.deletesUsersSamples(f)) {
			bytes += f.File.Bytes
		}
	}
	return bytes
}

// isOfUsers reports whether a metric is not one of the cluster's state. One that was removed may have been either.
func (r *replica) isOfUsers(id catalog.MetricID) bool {
	series := r.table.Series()
	return !series.HasMetric(id) || !series.Name(id).IsClusterState()
}

// deletesUsersSamples reports whether a mask of a file concerns a metric of users.
func (r *replica) deletesUsersSamples(f shardfile.FileRuns) bool {
	return slices.ContainsFunc(f.Runs, func(run shardfile.Run) bool {
		return slices.ContainsFunc(run.Masks, func(m *shardfile.Mask) bool {
			return m.Deletes && slices.ContainsFunc(m.Metrics, r.isOfUsers)
		})
	})
}

// Upkeep returns, without blocking, the sealed files of all shards and the work that waits.
func (s *Store) Upkeep() (u cluster.Upkeep) {
	for _, r := range s.open() {
		files := shardfile.BySealedFile(r.head.Runs())
		u.SealedFiles += len(files)
		for _, f := range files {
			u.SealedBytes += f.File.Bytes
		}
		u.SealBacklogBytes += s.stateOf(r).SealBacklog()
		u.EraseBacklogBytes += r.eraseBacklog(files)
		u.ScrubbedBytes += r.sealed.scrub.checkedBytes(files)
	}
	return u
}
