package cache

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Recent is an immutable copy of the newest chunks of a shard: all that have samples at or after From, as of a version.
// Compaction preserves samples, so it does not invalidate the copy. Each chunk is either in memory or in a file.
type Recent struct {
	Version
	From int64
	// Both are ascending by the time of their last sample.
	segments []*segment
	files    []*spill.File
}

// FromFiles returns the Recent that a stop has kept, for a shard that has lost samples so many times.
func FromFiles(kept spill.Kept, changes uint64) *Recent {
	return &Recent{Version: Version{Generation: kept.Generation, Changes: changes}, From: kept.From, files: kept.Files}
}

// Files returns the files of r, which may be nil.
func (r *Recent) Files() []*spill.File {
	if r == nil {
		return nil
	}
	return r.files
}

// MemoryBytes returns the memory of r, which may be nil.
func (r *Recent) MemoryBytes() (bytes int64) {
	if r == nil {
		return 0
	}
	for _, s := range r.segments {
		bytes += s.bytes()
	}
	for _, f := range r.files {
		bytes += f.MemoryBytes()
	}
	return bytes
}

// DiskBytes returns the size of the files of r, which may be nil.
func (r *Recent) DiskBytes() (bytes int64) {
	for _, f := range r.Files() {
		bytes += f.DiskBytes()
	}
	return bytes
}

// Intact returns the part of r, which may be nil, that is later than its lost files.
func (r *Recent) Intact() *Recent { return r.after((*spill.File).IsLost) }

// InMemory returns the part of r, which may be nil, that is later than all its files.
func (r *Recent) InMemory() *Recent { return r.after(func(*spill.File) bool { return true }) }

// after returns the part of r that is later than the chosen files.
func (r *Recent) after(chosen func(*spill.File) bool) *Recent {
	for i, f := range slices.Backward(r.Files()) {
		if chosen(f) {
			part := *r
			part.From, part.files = max(r.From, f.Times().To+1), r.files[i+1:]
			return &part
		}
	}
	return r
}

// Has reports whether r, which may be nil, has all samples of a version from a time on.
func (r *Recent) Has(v Version, from int64) bool {
	return r != nil && r.Changes == v.Changes && r.Generation >= v.Generation && r.From <= from
}

// Each sets p to the chunks of a series that may have samples in a span, up to a generation, and calls use for each.
// Their data stays valid. It may return spill.ErrLost.
func (r *Recent) Each(
	series shardfile.Place, in metric.Interval, generation uint64, p *shardfile.Chunk, use func() error,
) error {
	older := len(r.files)
	for older > 0 && r.files[older-1].Times().To >= in.From {
		older--
	}
	for _, f := range r.files[older:] {
		if err := f.Each(series, in, generation, p, use); err != nil {
			return err
		}
	}
	for _, s := range r.segments {
		if !s.times.Overlaps(in) {
			continue
		}
		if err := s.each(series, in, generation, p, use); err != nil {
			return err
		}
	}
	return nil
}
