package outboxfiles

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
)

const (
	// segmentBytes is the size at which a segment is closed. Segments are read and removed whole.
	segmentBytes = 256 << 10
	// readBytes is the size of records at which a read ends.
	readBytes = 512 << 10
)

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// segment is a file that is named FROM while it grows, and FROM-UNTIL afterwards. Frames beyond UNTIL do not count.
type segment struct {
	outbox.Range
	name     string
	bytes    int64
	file     vfs.File // nil once it is closed
	isSynced bool
}

// folder is the outbox of one shard. Its methods need the lock, except for sync.
type folder struct {
	sync.Mutex
	fs       vfs.FS
	path     string
	segments []*segment   // ascending, and disjoint
	bytes    atomic.Int64 // may be read without the lock
}

// load finds the segments. It reads only those that were not closed.
func (f *folder) load() error {
	names, err := f.fs.List(f.path)
	for _, name := range names {
		err = errors.Join(err, f.loadSegment(name))
	}
	slices.SortFunc(f.segments, func(a, b *segment) int { return cmp.Compare(a.From, b.From) })
	for i, s := range slices.Backward(f.segments) {
		end := s.Until
		if i+1 < len(f.segments) { // A crash may have undone the shortening of a segment.
			end = min(end, f.segments[i+1].From)
		}
		err = errors.Join(err, f.closeAt(i, end))
	}
	return err
}

func (f *folder) loadSegment(name string) error {
	first, last, isClosed := strings.Cut(name, "-")
	from, fromErr := strconv.ParseUint(first, 10, 64)
	until, untilErr := strconv.ParseUint(cmp.Or(last, first), 10, 64)
	if fromErr != nil || untilErr != nil {
		return nil //nolint:nilerr // It is not a segment.
	}
	info, err := f.fs.Stat(f.fs.PathJoin(f.path, name))
	if err != nil {
		return err
	}
	s := &segment{Range: outbox.Range{From: from, Until: until}, name: name, bytes: info.Size()}
	if !isClosed {
		content, err := f.content(s, nil)
		if err != nil {
			return err
		}
		for frame := range frames(content, from) {
			s.Until = frame.positions().Until
		}
	}
	f.segments = append(f.segments, s)
	f.bytes.Add(s.bytes)
	return nil
}

// content reads a segment into the memory of buffer. That of a missing file is empty.
func (f *folder) content(s *segment, buffer []byte) ([]byte, error) {
	file, err := f.fs.Open(f.fs.PathJoin(f.path, s.name))
	if err != nil {
		return buffer[:0], unlessMissing(err)
	}
	buffer = slices.Grow(buffer[:0], int(s.bytes))[:s.bytes]
	n, err := file.ReadAt(buffer, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buffer[:n], errors.Join(err, file.Close())
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// find returns the index of the first segment that ends after a position.
func (f *folder) find(position uint64) int {
	return sort.Search(len(f.segments), func(i int) bool { return f.segments[i].Until > position })
}

func (f *folder) append(r outbox.Record) error {
	i := f.find(r.From)
	if i < len(f.segments) && f.segments[i].From < r.Until {
		return nil
	}
	if i > 0 && f.segments[i-1].file != nil && f.segments[i-1].Until == r.From {
		i--
	} else if err := f.begin(i, r.From); err != nil {
		return err
	}
	s := f.segments[i]
	buffer, _ := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer = encodeFrame(*buffer, r)
	n, err := s.file.Write(*buffer)
	s.bytes += int64(n)
	f.bytes.Add(int64(n))
	s.isSynced = false
	if err == nil {
		s.Until = r.Until
	}
	if err != nil || s.bytes >= segmentBytes || (i+1 < len(f.segments) && f.segments[i+1].From == s.Until) {
		return errors.Join(err, f.closeAt(i, s.Until))
	}
	return nil
}

// begin inserts an empty segment.
func (f *folder) begin(i int, from uint64) error {
	if err := f.fs.MkdirAll(f.path, 0o700); err != nil {
		return err
	}
	name := strconv.FormatUint(from, 10)
	file, err := f.fs.Create(f.fs.PathJoin(f.path, name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	s := &segment{Range: outbox.Range{From: from, Until: from}, name: name, file: file}
	f.segments = slices.Insert(f.segments, i, s)
	return nil
}

// closeAt ends a segment at a position, and removes it if it has nothing before that.
func (f *folder) closeAt(i int, end uint64) (err error) {
	s := f.segments[i]
	if s.file != nil {
		err = s.file.Close()
		s.file = nil
	}
	path := f.fs.PathJoin(f.path, s.name)
	if end <= s.From {
		f.segments = slices.Delete(f.segments, i, i+1)
		f.bytes.Add(-s.bytes)
		return errors.Join(err, unlessMissing(f.fs.Remove(path)))
	}
	s.Until = end
	name := fmt.Sprintf("%d-%d", s.From, s.Until)
	if name == s.name {
		return err
	}
	if failed := f.fs.Rename(path, f.fs.PathJoin(f.path, name)); failed != nil {
		return errors.Join(err, failed)
	}
	s.name = name
	return err
}

// errDamaged means that a segment has been shortened to its intact part.
var errDamaged = errors.New("a segment is damaged")

// read is outbound.Outbox.Read. After errDamaged it can be called again.
func (f *folder) read(wanted outbox.Range) (records []outbox.Record, err error) {
	i := f.find(wanted.From)
	if i == len(f.segments) || max(f.segments[i].From, wanted.From) >= wanted.Until {
		return nil, nil
	}
	s := f.segments[i]
	buffer, _ := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer, err = f.content(s, *buffer)
	if err != nil {
		return nil, err
	}
	size := 0
	intact := s.From
	for frame := range frames(*buffer, s.From) {
		if frame.positions().From >= wanted.From {
			r, err := frame.record()
			if err != nil {
				break
			}
			records = append(records, r)
			size += len(r.Data)
		}
		intact = frame.positions().Until
		if intact >= min(s.Until, wanted.Until) || size >= readBytes {
			return records, nil
		}
	}
	err = fmt.Errorf("%w: %s", errDamaged, f.fs.PathJoin(f.path, s.name))
	return nil, errors.Join(err, f.closeAt(i, intact))
}

// sync makes the records durable. It holds the lock only to open each file, so appends do not wait for the disk.
func (f *folder) sync() (err error) {
	f.Lock()
	pending := slices.DeleteFunc(slices.Clone(f.segments), func(s *segment) bool { return s.isSynced })
	f.Unlock()
	if len(pending) == 0 {
		return nil
	}
	for _, s := range pending {
		f.Lock()
		file, failed := f.fs.Open(f.fs.PathJoin(f.path, s.name))
		s.isSynced = failed == nil
		f.Unlock()
		err = errors.Join(err, syncOpened(file, failed))
	}
	parent := f.fs.PathDir(f.path)
	for _, directory := range []string{f.path, parent, f.fs.PathDir(parent)} {
		err = errors.Join(err, syncOpened(f.fs.OpenDir(directory)))
	}
	return err
}

func syncOpened(file vfs.File, err error) error {
	if err != nil {
		return unlessMissing(err) // It has been trimmed.
	}
	return errors.Join(file.Sync(), file.Close())
}
