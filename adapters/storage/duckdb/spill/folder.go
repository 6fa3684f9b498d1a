package spill

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Options configure a Folder.
type Options struct {
	// Path is an existing directory that has nothing else.
	Path string
	Disk outbound.DiskGauge
	// FreeBytesMin is the free disk space below which all files are removed.
	FreeBytesMin int64
	// Stamp returns a text that changes with the stored files of a shard, or "" if it cannot tell.
	Stamp func(shard.ID) string
}

// Folder owns the files of all shards. It is safe for concurrent use, and its lock is a leaf.
type Folder struct {
	options Options
	mu      struct {
		sync.Mutex
		files map[*File]shard.ID
		kept  map[shard.ID]Kept
	}
}

// FreeBytes implements outbound.DiskGauge. It first removes the files if the disk is short of space, so that they are
// never the reason for rejecting other work.
func (d *Folder) FreeBytes() (int64, error) { return d.FreeBytesFor(0) }

// FreeBytesFor is FreeBytes for a caller that is about to write so many bytes.
func (d *Folder) FreeBytesFor(incoming int64) (int64, error) {
	free, err := d.options.Disk.FreeBytes()
	if err != nil || free-incoming >= d.options.FreeBytesMin {
		return free, err
	}
	if d.remove(func(*File, shard.ID) bool { return true }) == 0 {
		return free, nil
	}
	return d.options.Disk.FreeBytes()
}

// Room returns how many bytes of further files fit on the disk.
func (d *Folder) Room() int64 {
	free, _ := d.options.Disk.FreeBytes() // Writes report a disk that cannot be measured.
	return max(0, free-d.options.FreeBytesMin)
}

// Write returns a new file of a shard. chunks must be ascending by series, then in log order, and below 4 GiB.
func (d *Folder) Write(id shard.ID, chunks iter.Seq[*shardfile.Chunk]) (*File, error) {
	file, err := lockedfs.CreateTemp(d.options.Path, id.String()+"-")
	if err != nil {
		return nil, fmt.Errorf("create a file for cached chunks: %w", err)
	}
	f := &File{index: index{Name: filepath.Base(file.Name())}, file: file}
	err = f.fill(chunks)
	d.add(f, id)
	if err != nil {
		d.Remove(f)
		return nil, fmt.Errorf("write cached chunks: %w", err)
	}
	return f, nil
}

func (d *Folder) add(f *File, id shard.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.files[f] = id
}

// Remove removes a file. Its readers get ErrLost.
func (d *Folder) Remove(f *File) {
	d.remove(func(other *File, _ shard.ID) bool { return other == f })
}

// RemoveOthers removes all files of a shard but those given.
func (d *Folder) RemoveOthers(id shard.ID, keep ...*File) {
	d.remove(func(f *File, of shard.ID) bool { return of == id && !slices.Contains(keep, f) })
}

// remove removes the chosen files and the lost ones, and returns how many. One that resists counts as lost, so that the
// next call tries again.
func (d *Folder) remove(chosen func(*File, shard.ID) bool) (removed int) {
	for f, id := range d.files() {
		if !chosen(f, id) && !f.IsLost() {
			continue
		}
		f.isLost.Store(true)
		_ = f.file.Close() // Nothing in it has to be durable.
		if err := lockedfs.Remove(f.file.Name()); err == nil || errors.Is(err, fs.ErrNotExist) {
			d.mu.Lock()
			delete(d.mu.files, f)
			d.mu.Unlock()
			removed++
		}
	}
	return removed
}

func (d *Folder) files() map[*File]shard.ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.mu.files)
}
