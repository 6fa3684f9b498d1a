package duckdb

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/daysum"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// windowSums remembers the sums of each window's days, so that a digest reads only the windows that have changed.
type windowSums struct {
	mu      sync.Mutex
	windows map[metric.Interval]windowSum
}

type windowSum struct {
	version uint64 // of the window's runs and cut-offs
	days    daysum.Sums
	readAt  int64 // microseconds since 1970
}

// headSumsAge is how long the sums of the head's windows are remembered. No scrub finds decay there, so a digest does.
const headSumsAge = time.Hour

func (w *windowSums) load() map[metric.Interval]windowSum {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.windows
}

func (w *windowSums) store(windows map[metric.Interval]windowSum) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.windows = windows
}

// dayDigester computes the digest by day of pinned content.
type dayDigester struct {
	replica *replica
	pinned  *memtable.Pinned
	// unflushed has the days that samples or deletions in memory may change, by metric.
	unflushed map[catalog.MetricID]metric.Intervals
}

// digestByDay returns the digest, and the sums to remember if no rows were removed meanwhile. After an error those are
// the ones that were complete, so that a verification that ran out of time is not repeated from the start.
func (s *Store) digestByDay(
	ctx context.Context, r *replica, pinned *memtable.Pinned,
) (_ outbound.ContentDigest, next map[metric.Interval]windowSum, err error) {
	if err := r.sealed.checkIntact(); err != nil {
		return outbound.ContentDigest{}, nil, err
	}
	d := dayDigester{replica: r, pinned: pinned, unflushed: pinned.UnflushedDays()}
	var touched metric.Intervals
	for _, days := range d.unflushed {
		touched = append(touched, days...)
	}
	touched = metric.Coalesce(touched, 1)
	all, known := daysum.Sums{}, r.sums.load()
	next = map[metric.Interval]windowSum{}
	var stored metric.Intervals
	for span, runs := range shardfile.ByWindow(shardfile.RunsIn(r.head.Runs(), shardfile.Always, int64(pinned.Durable()))) {
		stored = append(stored, span)
		version := shardfile.Fingerprint(runs) + d.cutoffsVersion(span)
		sum, isKnown := known[span]
		if isKnown {
			next[span] = sum
		}
		if err != nil {
			continue
		}
		now := s.options.now()
		isOld := max(now-sum.readAt, sum.readAt-now) > headSumsAge.Microseconds() && len(shardfile.HeadRuns(runs)) > 0
		if isTouched := touched.Overlaps(span); isTouched || !isKnown || isOld || sum.version != version {
			sum = windowSum{version: version, readAt: now}
			if sum.days, err = d.sumWindow(ctx, span, runs); err == nil && !isTouched {
				next[span] = sum
			}
		}
		for day, hash := range sum.days {
			all.Add(day, hash)
		}
	}
	if err == nil { // The other days are only in memory.
		err = d.read(ctx, shardfile.Source{}, metric.Intervals{shardfile.Always}.Without(stored...), nil, all)
	}
	return all.Digest(), next, err
}

// cutoffsVersion identifies what the cut-offs hide of a window.
func (d *dayDigester) cutoffsVersion(span metric.Interval) (version uint64) {
	for id, cutoff := range d.pinned.Cutoffs() {
		if cutoff > span.From {
			version += maphash.Comparable(versionSeed, [2]int64{int64(id), min(cutoff, span.To+1)})
		}
	}
	return version
}

// sumWindow returns the sums of a window's days. It takes those of a metric from a sealed file if that alone has its
// samples there, and all of them count. It reads the samples of the other metrics.
func (d *dayDigester) sumWindow(ctx context.Context, span metric.Interval, runs []shardfile.Run) (daysum.Sums, error) {
	source, sums := d.replica.sourceOf(runs), daysum.Sums{}
	if len(shardfile.HeadRuns(runs)) == len(runs) {
		return sums, d.read(ctx, source, metric.Intervals{span}, nil, sums)
	}
	toRead := map[catalog.MetricID]bool{}
	inHead, err := source.HeadMetrics(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range inHead {
		toRead[id] = true
	}
	for id, days := range d.unflushed {
		toRead[id] = toRead[id] || days.Overlaps(span)
	}
	var stored []shardfile.DayTotal
	gens := map[[2]int64]int64{} // by metric and day; a run that was split over files has its series in one of them
	err = source.EachDay(ctx, func(r *shardfile.Run, t shardfile.DayTotal) {
		cutoff, key := d.pinned.Cutoff(t.Metric), [2]int64{int64(t.Metric), int64(t.Day)}
		if r.HidesMetric(t.Metric) || cutoff >= int64((t.Day+1).Start()) {
			return
		}
		gen, isRepeated := gens[key]
		gens[key] = r.Gen
		if r.HidesSomeOf(t.Metric) || cutoff > int64(t.Day.Start()) || (isRepeated && gen != r.Gen) {
			toRead[t.Metric] = true
		}
		stored = append(stored, t)
	})
	if err != nil {
		return nil, err
	}
	for _, t := range stored {
		if !toRead[t.Metric] {
			sums.Add(t.Day, t.Digest)
		}
	}
	maps.DeleteFunc(toRead, func(_ catalog.MetricID, read bool) bool { return !read })
	if len(toRead) == 0 {
		return sums, nil
	}
	return sums, d.read(ctx, source.Of(slices.Sorted(maps.Keys(toRead)), nil), metric.Intervals{span}, toRead, sums)
}

// read adds the hashes of the samples in source, and of those in memory that lie in spans and are of metrics. nil means
// all metrics.
func (d *dayDigester) read(
	ctx context.Context, source shardfile.Source, spans metric.Intervals, metrics map[catalog.MetricID]bool,
	sums daysum.Sums,
) error {
	hasher := daysum.NewHasher(sums.Add)
	defer hasher.End()
	w := walker{replica: d.replica, pinned: d.pinned, to: hashingVisitor{hasher}}
	return w.walk(ctx, source, spans, func(id catalog.MetricID) bool {
		isSelected := metrics == nil || metrics[id]
		return isSelected && slices.ContainsFunc(spans, d.unflushed[id].Overlaps)
	})
}

// hashingVisitor passes samples to a hasher.
type hashingVisitor struct{ hasher *daysum.Hasher }

func (v hashingVisitor) begin(_ catalog.SeriesID, readKey func() ([]byte, error)) error {
	key, err := readKey()
	v.hasher.Begin(key)
	return err
}

func (v hashingVisitor) add(points []memtable.Point) error {
	for _, p := range points {
		v.hasher.Add(p.At, p.Value)
	}
	return nil
}
