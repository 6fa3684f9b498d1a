package shardfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash/maphash"
	"iter"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Sealed describes an immutable file with runs of a shard. It is never changed.
type Sealed struct {
	shard.SealedFile
	Metrics  metric.Intervals // the IDs of exactly the metrics that it has
	SeriesIn metric.Interval  // bounds the IDs of its series
	// Weight estimates the bytes of its rows. Unlike the file's size, it has no padding.
	Weight int64
}

// Catalog returns the name under which the file is attached for a shard.
func (f *Sealed) Catalog(id shard.ID) string {
	return SealedCatalogPrefix(id) + hex.EncodeToString(f.SHA256[:])
}

// SealedCatalogPrefix begins the names under which the sealed files of a shard are attached.
func SealedCatalogPrefix(id shard.ID) string { return "f" + id.String() + "_" }

// EachMetric yields the file's metrics, ascending.
func (f *Sealed) EachMetric() iter.Seq[catalog.MetricID] {
	return func(yield func(catalog.MetricID) bool) {
		for _, ids := range f.Metrics {
			for id := ids.From; id <= ids.To; id++ {
				if !yield(catalog.MetricID(id)) {
					return
				}
			}
		}
	}
}

// Mask removes series from sealed runs, which cannot be changed. It is immutable, and runs share it.
type Mask struct {
	Metrics []catalog.MetricID `json:"metrics"`          // ascending; at least one
	Series  []catalog.SeriesID `json:"series,omitempty"` // ascending; nil: all series of Metrics
	// Deletes is set if the samples must leave the disk. It is not if they were only moved to the head or replaced, or
	// are the cluster's own state.
	Deletes bool `json:"deletes,omitempty"`
}

func has[T cmp.Ordered](ascending []T, wanted T) bool {
	_, found := slices.BinarySearch(ascending, wanted)
	return found
}

// Hides reports whether a series is removed from the run.
func (r Run) Hides(of Place) bool {
	return slices.ContainsFunc(r.Masks, func(m *Mask) bool {
		if m.Series == nil {
			return has(m.Metrics, MetricAt(of))
		}
		return has(m.Series, SeriesAt(of))
	})
}

// HidesMetric reports whether a whole metric is removed from the run.
func (r Run) HidesMetric(id catalog.MetricID) bool {
	return slices.ContainsFunc(r.Masks, func(m *Mask) bool { return m.Series == nil && has(m.Metrics, id) })
}

// HidesSomeOf reports whether series of a metric may be removed from the run.
func (r Run) HidesSomeOf(id catalog.MetricID) bool {
	return slices.ContainsFunc(r.Masks, func(m *Mask) bool { return has(m.Metrics, id) })
}

// MayHave reports whether the run may have samples of one of metrics that no mask removes. nil means any.
func (r Run) MayHave(metrics []catalog.MetricID) bool {
	if r.File == nil || metrics == nil {
		return true
	}
	return slices.ContainsFunc(metrics, func(id catalog.MetricID) bool {
		return r.File.Metrics.Contains(int64(id)) && !r.HidesMetric(id)
	})
}

// Live returns the metrics of a sealed run that are neither masked nor wholly before their cut-offs, ascending.
func (r Run) Live(cutoffs Cutoffs) (metrics []catalog.MetricID) {
	for id := range r.File.EachMetric() {
		if r.To >= cutoffs.Of(id) && r.Rows > 0 && !r.HidesMetric(id) {
			metrics = append(metrics, id)
		}
	}
	return metrics
}

// Cutoffs has by metric the start of the first day that is kept.
type Cutoffs []int64

// Of returns the cut-off of a metric. An unknown one keeps everything.
func (c Cutoffs) Of(id catalog.MetricID) int64 {
	if int(id) >= len(c) {
		return math.MinInt64
	}
	return c[id]
}

// HeadRuns returns those of runs that are in the head.
func HeadRuns(runs []Run) []Run { return RunsOf(runs, nil) }

// RunsOf returns those of runs that are in a sealed file, or in the head for nil.
func RunsOf(runs []Run, file *Sealed) (of []Run) {
	for _, r := range runs {
		if r.fileSum() == sumOf(file) {
			of = append(of, r)
		}
	}
	return of
}

// ByWindow yields the times of each window that no other contains, ascending, with its runs.
func ByWindow(runs []Run) iter.Seq2[metric.Interval, []Run] {
	return func(yield func(metric.Interval, []Run) bool) {
		sorted := slices.SortedFunc(slices.Values(runs), compareRuns)
		for _, w := range NewExtent(runs).windows {
			n := 0
			for n < len(sorted) && sorted[n].Day < w.Day+w.Days {
				n++
			}
			if !yield(w.Span(), sorted[:n:n]) {
				return
			}
			sorted = sorted[n:]
		}
	}
}

// FileRuns is a sealed file, or the head for nil, with some of its runs.
type FileRuns struct {
	File *Sealed
	Runs []Run
}

// ByFile groups runs by their files, in the order of their first runs.
func ByFile(runs []Run) (files []FileRuns) {
	index := map[fileSum]int{}
	for _, r := range runs {
		at, known := index[r.fileSum()]
		if !known {
			at = len(files)
			index[r.fileSum()] = at
			files = append(files, FileRuns{File: r.File})
		}
		files[at].Runs = append(files[at].Runs, r)
	}
	return files
}

// BySealedFile is ByFile without the head.
func BySealedFile(runs []Run) []FileRuns {
	return slices.DeleteFunc(ByFile(runs), func(f FileRuns) bool { return f.File == nil })
}

// SealedFiles returns the sealed files of runs.
func SealedFiles(runs []Run) (files []shard.SealedFile) {
	for _, f := range BySealedFile(runs) {
		files = append(files, f.File.SealedFile)
	}
	return files
}

// fileSum identifies the file of a run. It is zero for the head.
type fileSum = [sha256.Size]byte

func sumOf(file *Sealed) fileSum {
	if file == nil {
		return fileSum{}
	}
	return file.SHA256
}

func (r Run) fileSum() fileSum { return sumOf(r.File) }

// Fingerprint returns a number that changes whenever the samples of runs do, within one process.
func Fingerprint(runs []Run) (sum uint64) {
	type version struct {
		runKey
		rows  int64
		masks int // they are only added
	}
	for _, r := range runs {
		sum += maphash.Comparable(markSeed, version{r.key(), r.Rows, len(r.Masks)})
	}
	return sum
}
