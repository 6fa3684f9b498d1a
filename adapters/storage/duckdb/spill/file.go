// Package spill keeps those recent chunks in files that do not fit into memory, so that reading a series takes one
// system call instead of a statement. The files are a cache: they are never synced, and any of them may go at any time.
// ../cache/DESIGN.md has the rules.
package spill

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"iter"
	"math"
	"os"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// A file is a sequence of records, ascending by series, and then in log order:
//
//	place   8 bytes, little-endian
//	length  4 bytes, little-endian
//	chunk   see shardfile.Chunk.AppendWithOrder
//
// It is read in blocks of whole records, which only its index describes.
const (
	recordHeadBytes = 12
	blockBytesMin   = 4 << 10
	writeBytes      = 256 << 10
	// The memory of the entries of an index.
	blockEntryBytes  = 32
	metricEntryBytes = 24
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrLost means that a file was removed, cannot be read, or fails its checksum. The shard still has its samples.
var ErrLost = errors.New("a file of cached chunks is lost")

// index describes a file. Its fields are exported for encoding/gob.
type index struct {
	Name       string
	Times      metric.Interval
	Generation uint64 // the newest of its chunks
	First      shardfile.Place
	Blocks     []blockEntry
	Metrics    []metricEntry
}

type blockEntry struct {
	Times    metric.Interval
	Last     shardfile.Place
	End, Sum uint32
}

type metricEntry struct {
	ID      catalog.MetricID
	Chunks  uint32
	Samples int64
	Oldest  int64
}

// File has chunks of one shard. It is immutable, and safe for concurrent use.
type File struct {
	Identity
	index  index
	file   *os.File
	isLost atomic.Bool
	// last saves a query of many series all but one read of each block.
	last atomic.Pointer[block]
}

type block struct {
	number  int
	records []byte
}

// fill writes chunks to f and builds its index.
func (f *File) fill(chunks iter.Seq[*shardfile.Chunk]) error {
	out := bufio.NewWriterSize(f.file, writeBytes)
	f.index.Times = metric.NoTime
	entry := blockEntry{Times: metric.NoTime}
	var records []byte
	endBlock := func() {
		workload.Yield(workload.PerSeries)
		_, _ = out.Write(records) // Flush returns the error.
		entry.End += uint32(len(records))
		entry.Sum = crc32.Checksum(records, castagnoli)
		f.index.Blocks = append(f.index.Blocks, entry)
		entry.Times, records = metric.NoTime, records[:0]
	}
	for p := range chunks {
		f.index.add(p)
		entry.Times, entry.Last = entry.Times.Hull(p.Interval), p.Of
		if records = appendRecord(records, p); len(records) >= blockBytesMin {
			endBlock()
		}
	}
	if len(records) > 0 {
		endBlock()
	}
	return out.Flush()
}

func (x *index) add(p *shardfile.Chunk) {
	if len(x.Metrics) == 0 {
		x.First = p.Of
	}
	if id := shardfile.MetricAt(p.Of); len(x.Metrics) == 0 || x.Metrics[len(x.Metrics)-1].ID != id {
		x.Metrics = append(x.Metrics, metricEntry{ID: id, Oldest: p.From})
	}
	last := &x.Metrics[len(x.Metrics)-1]
	last.Oldest = min(last.Oldest, p.From)
	last.Chunks++
	last.Samples += int64(p.Count)
	x.Generation = max(x.Generation, uint64(p.Gen))
	x.Times = x.Times.Hull(p.Interval)
}

func appendRecord(records []byte, p *shardfile.Chunk) []byte {
	records = binary.LittleEndian.AppendUint64(records, uint64(p.Of))
	records = binary.LittleEndian.AppendUint32(records, 0)
	begin := len(records)
	records = p.AppendWithOrder(records)
	binary.LittleEndian.PutUint32(records[begin-4:], uint32(len(records)-begin))
	return records
}

// nextRecord splits off the first record of a block that has passed its checksum.
func nextRecord(records []byte) (of shardfile.Place, chunk, rest []byte) {
	end := recordHeadBytes + binary.LittleEndian.Uint32(records[8:])
	return shardfile.Place(binary.LittleEndian.Uint64(records)), records[recordHeadBytes:end], records[end:]
}

// Times returns the interval from the first to the last sample.
func (f *File) Times() metric.Interval { return f.index.Times }

// Generation returns the newest generation of the chunks.
func (f *File) Generation() uint64 { return f.index.Generation }

// SizeOf returns the numbers of chunks and of samples of a metric.
func (f *File) SizeOf(id catalog.MetricID) (chunks int, samples int64) {
	i, found := slices.BinarySearchFunc(f.index.Metrics, id, func(m metricEntry, id catalog.MetricID) int {
		return cmp.Compare(m.ID, id)
	})
	if !found {
		return 0, 0
	}
	return int(f.index.Metrics[i].Chunks), f.index.Metrics[i].Samples
}

// BlocksOf returns the range of the blocks that may have chunks of a range of series. end is exclusive.
func (f *File) BlocksOf(first, last shardfile.Place) (begin, end int) {
	blocks := f.index.Blocks
	begin = sort.Search(len(blocks), func(i int) bool { return blocks[i].Last >= first })
	end = sort.Search(len(blocks), func(i int) bool { return blocks[i].Last > last })
	return begin, min(end+1, len(blocks))
}

// DiskBytes returns the size of the file.
func (f *File) DiskBytes() int64 { return int64(f.begin(len(f.index.Blocks))) }

// MemoryBytes returns the size of the index.
func (f *File) MemoryBytes() int64 {
	return int64(cap(f.index.Blocks)*blockEntryBytes + cap(f.index.Metrics)*metricEntryBytes)
}

// IsLost reports whether reads would return ErrLost.
func (f *File) IsLost() bool { return f.isLost.Load() }

// HasExpired reports whether f has a sample before its metric's cut-off.
func (f *File) HasExpired(cutoffs shardfile.Cutoffs) bool {
	for _, m := range f.index.Metrics {
		if m.Oldest < cutoffs.Of(m.ID) {
			return true
		}
	}
	return false
}

// Each sets p to the chunks of a series that have samples in a span, up to a generation, and calls use for each. Their
// data stays valid.
func (f *File) Each(
	series shardfile.Place, in metric.Interval, generation uint64, p *shardfile.Chunk, use func() error,
) error {
	if !f.index.Times.Overlaps(in) || series < f.index.First {
		return nil
	}
	blocks := f.index.Blocks
	first := sort.Search(len(blocks), func(i int) bool { return blocks[i].Last >= series })
	for i := first; i < len(blocks) && (i == first || blocks[i-1].Last == series); i++ {
		if !blocks[i].Times.Overlaps(in) {
			continue
		}
		err := f.eachInBlock(i, series, series, p, func() error {
			if uint64(p.Gen) > generation || !p.Overlaps(in) {
				return nil
			}
			return use()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// All calls use with every chunk.
func (f *File) All(use func(*shardfile.Chunk)) error {
	return f.EachBetween(f.index.First, math.MaxInt64, func(p *shardfile.Chunk) error {
		use(p)
		return nil
	})
}

// EachBetween calls use with every chunk of a range of series.
func (f *File) EachBetween(first, last shardfile.Place, use func(*shardfile.Chunk) error) error {
	var p shardfile.Chunk
	begin, end := f.BlocksOf(first, last)
	for i := begin; i < end; i++ {
		if err := f.eachInBlock(i, first, last, &p, func() error { return use(&p) }); err != nil {
			return err
		}
	}
	return nil
}

// eachInBlock sets p to each chunk of a block whose series is in a range, and calls use.
func (f *File) eachInBlock(number int, first, last shardfile.Place, p *shardfile.Chunk, use func() error) error {
	records, err := f.read(number)
	for err == nil && len(records) > 0 {
		of, chunk, rest := nextRecord(records)
		if of > last {
			break
		}
		if records = rest; of < first {
			continue
		}
		if err = p.SetWithOrder(of, chunk); err == nil {
			err = use()
		}
	}
	return err
}

// read returns the records of a block, which nobody may change.
func (f *File) read(number int) ([]byte, error) {
	if last := f.last.Load(); last != nil && last.number == number {
		return last.records, nil
	}
	entry, begin := f.index.Blocks[number], f.begin(number)
	records := make([]byte, entry.End-begin)
	_, err := f.file.ReadAt(records, int64(begin))
	if err != nil || crc32.Checksum(records, castagnoli) != entry.Sum {
		f.isLost.Store(true)
		return nil, ErrLost
	}
	f.last.Store(&block{number: number, records: records})
	return records, nil
}

// begin returns the offset of a block.
func (f *File) begin(number int) uint32 {
	if number == 0 {
		return 0
	}
	return f.index.Blocks[number-1].End
}
