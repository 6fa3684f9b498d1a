package spill

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// manifestName changes with the format of the manifest or of the files. Open removes the files of any other.
const manifestName = "MANIFEST-2"

// Kept is what a stop leaves for the next start: files with all chunks of a shard from a time on.
type Kept struct {
	Basis
	Files []*File
}

// Basis says which chunks the files have.
type Basis struct {
	Index, Generation uint64 // of the shard's last flush
	From              int64
}

// manifestEntry is the stored form of a Kept. The manifest is a gob of these by shard, and its CRC-32C.
type manifestEntry struct {
	Basis Basis
	Stamp string
	Files []index
}

// Open returns the folder with the files that the last Close has kept for shards that are unchanged. It removes
// everything else, also the manifest, so that none is left after a crash.
func Open(o Options) (*Folder, error) {
	d := &Folder{options: o}
	d.mu.files, d.mu.kept = map[*File]shard.ID{}, map[shard.ID]Kept{}
	for id, entry := range readManifest(filepath.Join(o.Path, manifestName)) {
		if entry.Stamp != "" && entry.Stamp == o.Stamp(id) {
			d.adopt(id, entry)
		}
	}
	adopted := map[string]bool{}
	for f := range d.files() {
		adopted[f.index.Name] = true
	}
	entries, err := os.ReadDir(o.Path)
	for i := 0; i < len(entries) && err == nil; i++ {
		if name := entries[i].Name(); !adopted[name] {
			err = lockedfs.RemoveAll(filepath.Join(o.Path, name))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("remove outdated cached chunks: %w", err)
	}
	return d, nil
}

// readManifest returns nil if there is no intact one.
func readManifest(path string) (entries map[shard.ID]manifestEntry) {
	data, err := os.ReadFile(path)
	end := len(data) - crc32.Size
	if err != nil || end < 0 || crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return nil
	}
	if gob.NewDecoder(bytes.NewReader(data[:end])).Decode(&entries) != nil {
		return nil
	}
	return entries
}

// adopt opens all files of an entry, or none.
func (d *Folder) adopt(id shard.ID, entry manifestEntry) {
	kept := Kept{Basis: entry.Basis}
	for _, x := range entry.Files {
		file, err := os.Open(filepath.Join(d.options.Path, x.Name))
		if err != nil {
			d.RemoveOthers(id)
			return
		}
		f := &File{index: x, file: file}
		d.add(f, id)
		kept.Files = append(kept.Files, f)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.kept[id] = kept
}

// Take returns, only once, what Open has found for a shard.
func (d *Folder) Take(id shard.ID) (kept Kept, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept, ok = d.mu.kept[id]
	delete(d.mu.kept, id)
	return kept, ok
}

// Close keeps the given files for the next Open, and removes the others. The stored files of the shards must not change
// any more. A failure only makes the next start slower.
func (d *Folder) Close(kept map[shard.ID]Kept) {
	entries, isKept := map[shard.ID]manifestEntry{}, map[*File]bool{}
	for id, k := range kept {
		entry := manifestEntry{Basis: k.Basis, Stamp: d.options.Stamp(id)}
		for _, f := range k.Files {
			entry.Files, isKept[f] = append(entry.Files, f.index), true
		}
		entries[id] = entry
	}
	d.remove(func(f *File, _ shard.ID) bool { return !isKept[f] })
	for f := range d.files() {
		_ = f.file.Close() // A file that is incomplete fails its checksums.
	}
	var data bytes.Buffer
	if len(entries) > 0 && gob.NewEncoder(&data).Encode(entries) == nil {
		manifest := binary.LittleEndian.AppendUint32(data.Bytes(), crc32.Checksum(data.Bytes(), castagnoli))
		_ = lockedfs.WriteFile(filepath.Join(d.options.Path, manifestName), manifest, 0o600)
	}
}
