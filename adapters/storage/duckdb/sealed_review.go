package duckdb

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// review is what remains of a sealed file, as of one version of its masks and cut-offs.
type review struct {
	plan.Remains
	version uint64
}

var versionSeed = maphash.MakeSeed()

// reviewVersion identifies what masks and cut-offs hide of a file. It is 0 if they hide nothing. A cut-off changes it
// only while it moves through the file, so old files are not read again every day.
func reviewVersion(f shardfile.FileRuns, cutoffs shardfile.Cutoffs) (version uint64) {
	if slices.ContainsFunc(f.Runs, func(r shardfile.Run) bool { return len(r.Masks) > 0 }) {
		version = shardfile.Fingerprint(f.Runs)
	}
	times := shardfile.NewExtent(f.Runs).All
	for id := range f.File.EachMetric() {
		if cutoff := cutoffs.Of(id); cutoff > times.From {
			version += maphash.Comparable(versionSeed, [2]int64{int64(id), min(cutoff, times.To+1)})
		}
	}
	return version
}

// reviews has the last review of each sealed file of a replica.
type reviews struct {
	mu    sync.Mutex
	files map[shard.SealedFile]review
	// The last result of states, which is polled every second, and its arguments.
	cached  []plan.SealedFile
	extent  *shardfile.Extent
	cutoffs *shardfile.Cutoffs
}

// states returns the sealed files of an extent, with their reviews.
func (r *reviews) states(extent *shardfile.Extent, cutoffs *shardfile.Cutoffs) []plan.SealedFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.extent == extent && r.cutoffs == cutoffs {
		return slices.Clone(r.cached)
	}
	r.extent = extent
	r.cutoffs = cutoffs
	r.cached = nil
	hidesRollups := shardfile.HidingRollups(extent.Runs())
	kept := map[shard.SealedFile]review{}
	for _, f := range shardfile.BySealedFile(extent.Runs()) {
		known, isKnown := r.files[f.File.SealedFile]
		if isKnown {
			kept[f.File.SealedFile] = known
		} else {
			known.Live = f.File.Weight
		}
		isDue := known.version != reviewVersion(f, *cutoffs) || (!isKnown && hidesRollups[f.File.SealedFile])
		r.cached = append(r.cached, plan.SealedFile{FileRuns: f, Remains: known.Remains, NeedsReview: isDue})
	}
	r.files = kept
	return slices.Clone(r.cached)
}

// last returns the last review of a file, whatever has changed since.
func (r *reviews) last(f *shardfile.Sealed) plan.Remains {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known, isKnown := r.files[f.SealedFile]; isKnown {
		return known.Remains
	}
	return plan.Remains{Live: f.Weight}
}

// set records the review of a file that states has returned.
func (r *reviews) set(f shardfile.FileRuns, cutoffs shardfile.Cutoffs, remains plan.Remains) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[f.File.SealedFile] = review{Remains: remains, version: reviewVersion(f, cutoffs)}
	r.extent = nil
}

// reviewFile weighs a sealed file, and lists the metrics of its runs without rollups. It reads no samples.
func (r *replica) reviewFile(ctx context.Context, f shardfile.FileRuns) error {
	cutoffs := *r.cutoffs.Load()
	tally := plan.NewTally(cutoffs)
	metrics := shardfile.SealedMetrics{}
	hasDeleted := false
	err := r.sourceOf(f.Runs).EachLiveDay(ctx, func(run *shardfile.Run, unmasked, all shardfile.DayTotal) {
		metrics.Add(*run, all.Metric)
		tally.Add(all, unmasked.Bytes)
		if unmasked.Samples < all.Samples && r.isOfUsers(all.Metric, run.Masks) {
			hasDeleted = true
		}
	})
	// Only queries are likely to read a file again soon.
	r.sealed.sessions.DetachIdle(ctx, func(catalog string) bool { return catalog == f.File.Catalog(r.id) })
	if errors.Is(err, failure.ErrBadSealed) { // It is reported. A rewrite may not need the damaged part.
		r.sealed.reviews.set(f, cutoffs, plan.Remains{Live: f.File.Weight, HasDeleted: true})
		return nil
	}
	if err != nil {
		return err
	}
	remains := tally.Remains()
	remains.HasDeleted = hasDeleted
	r.sealed.reviews.set(f, cutoffs, remains)
	return r.head.ListMetrics(metrics)
}

// isOfUsers reports whether a masked metric is not one of the cluster's state. Once it is removed, only its masks tell.
func (r *replica) isOfUsers(id catalog.MetricID, masks []*shardfile.Mask) bool {
	if series := r.table.Series(); series.HasMetric(id) {
		return !series.Name(id).IsClusterState()
	}
	return slices.ContainsFunc(
		masks,
		func(m *shardfile.Mask) bool { return m.Deletes && slices.Contains(m.Metrics, id) },
	)
}
