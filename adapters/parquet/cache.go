package parquet

import (
	"container/list"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// fetchesMax bounds the objects that are downloaded at the same time.
	fetchesMax = 64
	// blockBytes is the least that a file takes on disk.
	blockBytes = 4096
	codeCache  = "archive_cache"
)

// fetcher writes the verified content of an object to w. It returns an error of w as it is, and others as faults.
type fetcher func(ctx context.Context, o object, w io.Writer) error

// cache keeps copies of objects in a directory, as files named CHECKSUM-RANDOM. It evicts the least recently used, but
// none that is in use. Files are not synced: each is verified before this process first uses it.
type cache struct {
	directory    string
	bytesMax     int64
	disk         outbound.DiskGauge // may be nil
	freeBytesMin int64
	bytes        atomic.Int64 // changed under the lock
	aheadBytes   atomic.Int64 // of the files that prefetchers hold
	fetches      chan struct{}
	adopt        sync.Once
	mu           struct {
		sync.Mutex
		files  map[string]*cachedFile // by checksum
		recent list.List              // of *cachedFile, the most recently used in front
	}
}

type cachedFile struct {
	checksum string

	// Guarded by the cache's lock:
	element *list.Element
	users   int
	bytes   int64

	// A user that has put a token into turn may access the rest. Without users, the cache's lock is enough.
	turn     chan struct{}
	path     string      // "" if there is no file
	verified fs.FileInfo // as of when the file had the checksum, or nil
}

func newCache(directory string, bytesMax int64) *cache {
	if absolute, err := filepath.Abs(directory); err == nil {
		directory = absolute
	}
	c := &cache{directory: directory, bytesMax: bytesMax, fetches: make(chan struct{}, fetchesMax)}
	c.mu.files = map[string]*cachedFile{}
	return c
}

// use calls read with the path of a verified copy of an object. If read fails and the copy turns out to be damaged, it
// is replaced, and read is called again.
func (c *cache) use(ctx context.Context, o object, fetch fetcher, read func(path string) error) error {
	c.adopt.Do(c.adoptFiles)
	f := c.acquire(o.Checksum)
	defer c.release(f)
	path, err := c.provide(ctx, f, o, fetch, "")
	if err != nil {
		return err
	}
	failure := read(path)
	if failure == nil || ctx.Err() != nil {
		return failure
	}
	switch replaced, err := c.provide(ctx, f, o, fetch, path); {
	case err != nil:
		return err
	case replaced != path:
		return read(replaced)
	}
	return failure
}

// load makes sure that the cache has a verified copy of an object.
func (c *cache) load(ctx context.Context, o object, fetch fetcher) error {
	return c.use(ctx, o, fetch, func(string) error { return nil })
}

// hold keeps the copy of an object, once there is one, from being evicted until release is called.
func (c *cache) hold(o object) (release func()) {
	c.adopt.Do(c.adoptFiles)
	f := c.acquire(o.Checksum)
	return func() { c.release(f) }
}

// adoptFiles takes over the files of an earlier process. If they cannot be listed, the next download reports why.
func (c *cache) adoptFiles() {
	entries, _ := os.ReadDir(c.directory)
	var found []fs.FileInfo
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && strings.IndexByte(info.Name(), '-') == 2*sha256.Size {
			found = append(found, info)
		}
	}
	slices.SortFunc(found, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for _, info := range found {
		f := c.acquire(info.Name()[:2*sha256.Size])
		f.remove()
		f.path = filepath.Join(c.directory, info.Name())
		c.resize(f, info.Size())
		c.release(f)
	}
}

// provide returns the path of a verified copy. It does not trust the file at the path suspect. A scan gives up its slot
// while it waits for the store, or for another user of the file, who may.
func (c *cache) provide(ctx context.Context, f *cachedFile, o object, fetch fetcher, suspect string) (string, error) {
	if path := f.ready(o); path != "" && path != suspect {
		return path, nil
	}
	defer workload.Idle(ctx)()
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return "", o.unreadable(ctx, ctx.Err())
	}
	if f.path == suspect {
		f.verified = nil
	}
	if f.isIntact(o) {
		return f.path, nil
	}
	select {
	case c.fetches <- struct{}{}:
		defer func() { <-c.fetches }()
	case <-ctx.Done():
		return "", o.unreadable(ctx, ctx.Err())
	}
	c.resize(f, o.Bytes)
	c.yield(o.Bytes)
	err := f.download(ctx, c.directory, o, fetch)
	if faultOfDisk(err) == fault.DiskFull {
		c.evict(0)
		err = f.download(ctx, c.directory, o, fetch)
	}
	if _, named := errors.AsType[*fault.Error](err); named || err != nil && ctx.Err() != nil {
		return "", err
	} else if err != nil {
		return "", o.failure(faultOfDisk(err), codeCache, "cannot be written to this node's cache", err)
	}
	c.resize(f, f.verified.Size())
	return f.path, nil
}

func faultOfDisk(err error) fault.Kind {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fault.DiskFull
	}
	return fault.Unavailable
}

// ready returns the path of a verified copy if that takes no waiting, and "" otherwise.
func (f *cachedFile) ready(o object) string {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
		if f.isIntact(o) {
			return f.path
		}
	default:
	}
	return ""
}

// isIntact reports whether the file has the object's content. It reads the file only if that may have changed.
func (f *cachedFile) isIntact(o object) bool {
	info, err := os.Stat(f.path)
	if err != nil {
		return false
	}
	if f.verified != nil && info.Size() == f.verified.Size() && info.ModTime().Equal(f.verified.ModTime()) {
		return true
	}
	content, err := os.Open(f.path)
	if err != nil {
		return false
	}
	defer func() { _ = content.Close() }() // it was only read
	if intact, err := o.matches(io.Discard, content); err != nil || !intact {
		return false
	}
	f.verified = info
	return true
}

// download replaces the file by one with a new name, of which DuckDB has cached nothing.
func (f *cachedFile) download(ctx context.Context, directory string, o object, fetch fetcher) error {
	f.remove()
	file, err := lockedfs.CreateTemp(directory, o.Checksum+"-")
	if errors.Is(err, fs.ErrNotExist) {
		if err := lockedfs.MkdirAll(directory, 0o750); err != nil {
			return err
		}
		file, err = lockedfs.CreateTemp(directory, o.Checksum+"-")
	}
	if err != nil {
		return err
	}
	f.path = file.Name()
	err = fetch(ctx, o, file)
	if closed := file.Close(); err == nil {
		err = closed
	}
	if err == nil {
		f.verified, err = os.Stat(f.path)
	}
	if err != nil {
		f.remove()
	}
	return err
}

func (f *cachedFile) remove() {
	if f.path != "" {
		_ = lockedfs.Remove(f.path) // A file that stays is adopted by the next process.
	}
	f.path, f.verified = "", nil
}

func (c *cache) acquire(checksum string) *cachedFile {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.mu.files[checksum]
	if f == nil {
		f = &cachedFile{checksum: checksum, turn: make(chan struct{}, 1)}
		f.element, c.mu.files[checksum] = c.mu.recent.PushFront(f), f
	}
	f.users++
	c.mu.recent.MoveToFront(f.element)
	return f
}

func (c *cache) release(f *cachedFile) {
	c.mu.Lock()
	if f.users--; f.users == 0 && f.path == "" {
		c.dropLocked(f)
	}
	c.mu.Unlock()
	c.evict(c.bytesMax)
}

// resize accounts for the size of a file in use, and makes room for it.
func (c *cache) resize(f *cachedFile, bytes int64) {
	bytes = max(bytes, blockBytes)
	c.mu.Lock()
	c.bytes.Add(bytes - f.bytes)
	f.bytes = bytes
	c.mu.Unlock()
	c.evict(c.bytesMax)
}

// evict removes unused files until at most so many bytes are left. The most recently used file stays unless that is 0,
// because a query reads a file in several steps.
func (c *cache) evict(bytesMax int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for element := c.mu.recent.Back(); element != nil && c.bytes.Load() > bytesMax; {
		f, _ := element.Value.(*cachedFile)
		if element = element.Prev(); f.users == 0 && (element != nil || bytesMax == 0) {
			c.dropLocked(f)
		}
	}
}

// discard removes the copy of an object, unless it is in use.
func (c *cache) discard(o object) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.mu.files[o.Checksum]; f != nil && f.users == 0 {
		c.dropLocked(f)
	}
}

func (c *cache) dropLocked(f *cachedFile) {
	f.remove()
	c.mu.recent.Remove(f.element)
	delete(c.mu.files, f.checksum)
	c.bytes.Add(-f.bytes)
}
