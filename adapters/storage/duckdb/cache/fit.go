package cache

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// segmentsMax bounds the segments of a Recent, and separately its files. A query searches each.
	segmentsMax = 64
	// A segment or file is full at 1/segmentDivisor of the memory. It is built in memory, and dropped as a whole.
	segmentDivisor  = 4
	segmentBytesMax = 256 << 20
)

// errFull means that a Recent would have to begin after Limits.FromMax.
var errFull = errors.New("recent chunk cache is full")

// Limits say what a Recent of a shard may hold, and where.
type Limits struct {
	Shard                  shard.ID
	Folder                 *spill.Folder
	MemoryBytes, DiskBytes int64
	Files                  int
	// FromMax is the latest time from which a Recent is still wanted.
	FromMax int64
	// Cutoffs must be durable. No file has samples before them.
	Cutoffs shardfile.Cutoffs
}

func (l Limits) segmentBytes() int64 { return min(l.MemoryBytes/segmentDivisor, segmentBytesMax) }

// editor makes the successor of a Recent. The caller removes the files that are no longer used.
type editor struct {
	Recent
	limits Limits
}

func (r *Recent) edit(limits Limits) *editor {
	e := &editor{Recent: *r, limits: limits}
	e.segments, e.files = slices.Clone(r.segments), slices.Clone(r.files)
	return e
}

// With returns r extended by the chunks of source, which must be those of all later generations up to generation. To
// stay within the limits, the oldest chunks move to files, and the oldest files are removed.
func (r *Recent) With(ctx context.Context, source shardfile.Source, generation uint64, limits Limits) (*Recent, error) {
	e := r.edit(limits)
	e.Generation = generation
	e.expire()
	read := newSegmentBuilder()
	defer read.release()
	endSegment := func() error {
		e.addSegment(read)
		return e.fit()
	}
	for _, source.Runs = range groupByTime(source.Runs, limits.segmentBytes()) {
		err := source.Each(ctx, func(p *shardfile.Chunk) error {
			if p.To < e.From {
				return nil
			}
			if read.add(p); int64(read.bytes) < limits.segmentBytes() {
				return nil
			}
			return endSegment()
		})
		if err == nil {
			err = endSegment()
		}
		if err != nil {
			return nil, err
		}
	}
	if err := e.fit(); err != nil {
		return nil, err
	}
	return &e.Recent, nil
}

// groupByTime divides runs into ascending groups with about so many samples, or one larger run. A segment then covers a
// short time, so that little else is lost when it is dropped.
func groupByTime(runs []shardfile.Run, samples int64) (groups [][]shardfile.Run) {
	sorted := slices.SortedFunc(slices.Values(runs), func(a, b shardfile.Run) int { return cmp.Compare(a.To, b.To) })
	for len(sorted) > 0 {
		n := countUntil(sorted, samples, func(r shardfile.Run) int64 { return r.Rows })
		groups, sorted = append(groups, sorted[:n]), sorted[n:]
	}
	return groups
}

// countUntil returns how many of the first items stay within a total size, but at least one.
func countUntil[T any](items []T, total int64, size func(T) int64) int {
	for i, item := range items {
		if total -= size(item); total < 0 {
			return max(1, i)
		}
	}
	return len(items)
}

// Spilled returns r with its chunks in files, as far as the limits allow.
func (r *Recent) Spilled(limits Limits) *Recent {
	e := r.edit(limits)
	for len(e.segments) > 0 {
		if !e.spillOldest() {
			e.dropOldest()
		}
		for e.hasTooManyFiles() {
			e.dropOldest()
		}
	}
	return &e.Recent
}

// Unspilled returns r with the newest of its files in memory, as far as they fit.
func (r *Recent) Unspilled(limits Limits) *Recent {
	e := r.edit(limits)
	read := newSegmentBuilder()
	defer read.release()
	for len(e.files) > 0 {
		last := len(e.files) - 1
		newest := e.files[last]
		if e.MemoryBytes()+newest.DiskBytes() > limits.MemoryBytes || newest.All(read.add) != nil {
			break
		}
		e.files = slices.Delete(e.files, last, last+1)
		e.addSegment(read)
	}
	return &e.Recent
}

// addSegment adds the chunks of a builder, and empties it.
func (e *editor) addSegment(read *segmentBuilder) {
	if len(read.refs) > 0 {
		e.segments = append(e.segments, read.segment())
		slices.SortStableFunc(e.segments, func(a, b *segment) int { return cmp.Compare(a.times.To, b.times.To) })
	}
	read.reset()
}

func (e *editor) fit() error {
	for len(e.segments) > segmentsMax {
		e.mergeSmall()
	}
	for e.From <= e.limits.FromMax {
		switch {
		case e.hasTooManyFiles():
			e.dropOldest()
		case e.MemoryBytes() <= e.limits.MemoryBytes:
			return nil
		case len(e.segments) == 0 && len(e.files) == 0:
			return errFull
		case len(e.segments) == 0 || !e.spillOldest():
			e.dropOldest()
		}
	}
	return errFull
}

func (e *editor) hasTooManyFiles() bool {
	return e.DiskBytes() > e.limits.DiskBytes || len(e.files) > min(e.limits.Files, segmentsMax)
}

// mergeSmall replaces at least two segments by one. It leaves alone the old ones that are half full.
func (e *editor) mergeSmall() {
	first := 0
	for first < len(e.segments)-2 && e.segments[first].bytes() >= e.limits.segmentBytes()/2 {
		first++
	}
	end := first + max(2, countUntil(e.segments[first:], e.limits.segmentBytes(), (*segment).bytes))
	merged := newSegmentBuilder()
	defer merged.release()
	for _, s := range e.segments[first:end] {
		s.all(merged.add)
	}
	e.segments = slices.Delete(e.segments, first, end)
	e.addSegment(merged)
}

// spillOldest moves the oldest segments into one file, and reports whether it could.
func (e *editor) spillOldest() bool {
	if e.limits.DiskBytes <= 0 {
		return false
	}
	n := countUntil(e.segments, e.limits.segmentBytes(), (*segment).bytes)
	err := e.addFile(func(use func(*shardfile.Chunk)) error {
		for _, s := range e.segments[:n] {
			s.all(use)
		}
		return nil
	})
	if err == nil {
		e.segments = slices.Delete(e.segments, 0, n)
	}
	return err == nil
}

// addFile writes chunks to a new file, except for those with expired samples.
func (e *editor) addFile(chunks func(use func(*shardfile.Chunk)) error) error {
	live := newSegmentBuilder()
	defer live.release()
	from := e.From
	err := chunks(func(p *shardfile.Chunk) {
		switch cutoff := e.limits.Cutoffs.Of(shardfile.MetricAt(p.Of)); {
		case p.From >= cutoff:
			live.add(p)
		case p.To >= cutoff: // Only in windows of several days. Queries must read its later samples from the shard.
			from = max(from, p.To+1)
		}
	})
	if err != nil {
		return err
	}
	if len(live.refs) > 0 {
		file, err := e.limits.Folder.Write(e.limits.Shard, live.sorted)
		if err != nil {
			return err
		}
		e.files = append(e.files, file)
		slices.SortStableFunc(e.files, func(a, b *spill.File) int { return cmp.Compare(a.Times().To, b.Times().To) })
	}
	e.From = from
	return nil
}

// expire rewrites the files that have expired samples.
func (e *editor) expire() {
	for _, f := range slices.Clone(e.files) {
		if !f.HasExpired(e.limits.Cutoffs) {
			continue
		}
		if e.addFile(f.All) != nil {
			e.From = max(e.From, f.Times().To+1)
		}
		e.files = slices.DeleteFunc(e.files, func(other *spill.File) bool { return other == f })
	}
}

// dropOldest raises From past the segment or file that ends first, of which there must be one. Files are removed at
// once, since their successors may need the space.
func (e *editor) dropOldest() {
	end := int64(math.MaxInt64)
	if len(e.segments) > 0 {
		end = e.segments[0].times.To
	}
	if len(e.files) > 0 {
		end = min(end, e.files[0].Times().To)
	}
	e.From = max(e.From, end+1)
	e.segments = slices.DeleteFunc(e.segments, func(s *segment) bool { return s.times.To < e.From })
	for len(e.files) > 0 && e.files[0].Times().To < e.From {
		e.limits.Folder.Remove(e.files[0])
		e.files = e.files[1:]
	}
}
