package parquet

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"os"
)

// Besides copies of objects, the cache has files that were derived from them, under names that look like checksums.
// Such a file ends with a CRC of its name and content. It can be derived again, so failing to write or read it is no
// error.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func derivedSum(name string, content []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(name), castagnoli), castagnoli, content)
}

// has reports whether the cache has a file, or is about to.
func (c *cache) has(name string) bool {
	c.adopt.Do(c.adoptFiles)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.files[name] != nil
}

// exclusively calls use as the only user of a file, unless ctx ends first.
func (c *cache) exclusively(ctx context.Context, name string, use func(*cachedFile)) {
	c.adopt.Do(c.adoptFiles)
	f := c.acquire(name)
	defer c.release(f)
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
		use(f)
	case <-ctx.Done():
	}
}

// derived returns the content of a derived file, or nil if it is missing or damaged.
func (c *cache) derived(ctx context.Context, name string) (content []byte) {
	if !c.has(name) {
		return nil
	}
	c.exclusively(ctx, name, func(f *cachedFile) {
		data, err := os.ReadFile(f.path)
		end := len(data) - crc32.Size
		if err != nil || end <= 0 || binary.LittleEndian.Uint32(data[end:]) != derivedSum(name, data[:end]) {
			f.remove()
			return
		}
		content = data[:end]
	})
	return content
}

// putDerived adds a derived file, if the cache and the disk have room for more than the files in use.
func (c *cache) putDerived(ctx context.Context, name string, content []byte) {
	bytes := int64(len(content) + crc32.Size)
	if max(bytes, blockBytes) > c.aheadBytesMax() {
		return
	}
	write := func(_ context.Context, _ object, w io.Writer) error {
		if _, err := w.Write(content); err != nil {
			return err
		}
		return binary.Write(w, binary.LittleEndian, derivedSum(name, content))
	}
	c.exclusively(ctx, name, func(f *cachedFile) {
		c.resize(f, bytes)
		c.yield(bytes)
		_ = f.download(ctx, c.directory, object{Checksum: name}, write) // It leaves no file then.
	})
}
