package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// metadataBytesMax bounds the manifest and the checksum list. 4,096 shards take 1 MB.
const metadataBytesMax = 8 << 20

// Reader reads a complete backup. It is not safe for concurrent use.
type Reader struct {
	from   io.ReadSeeker
	backup outbound.Backup
}

// Open reads and verifies the manifest at the end of a backup, without reading the shard data. It returns Corrupt for
// an incomplete backup and Invalid for an unknown format. The caller closes from when it is done with the Reader.
func Open(from io.ReadSeeker) (*Reader, error) {
	r := &Reader{from: from}
	var content, sums []byte
	count := 0
	err := r.each(func(h *tar.Header, data io.Reader) (err error) {
		count++
		switch h.Name {
		case manifestName:
			content, err = readMetadata(data)
		case sumsName:
			sums, err = readMetadata(data)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if content == nil || sums == nil {
		return nil, corrupt("it ends before its manifest")
	}
	if !bytes.HasSuffix(sums, []byte(sumLine(manifestName, sha256.Sum256(content)))) {
		return nil, corrupt("its manifest fails its checksum")
	}
	if r.backup, err = decodeManifest(content); err != nil {
		return nil, err
	}
	if count != len(r.backup.Shards)+2 {
		return nil, corrupt("it has %d files, and %d are expected", count, len(r.backup.Shards)+2)
	}
	return r, nil
}

func readMetadata(data io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(data, metadataBytesMax))
	if err != nil {
		return nil, corrupt("it ends before its manifest")
	}
	return content, nil
}

// Backup returns the backup's description. The caller must not modify its slices.
func (r *Reader) Backup() outbound.Backup { return r.backup }

// EachShard calls use with each shard and its data in ascending order, until use returns an error. If the data fails
// its checksum, its reader returns Corrupt instead of io.EOF.
func (r *Reader) EachShard(use func(outbound.BackupShard, io.Reader) error) error {
	next := 0
	return r.each(func(h *tar.Header, data io.Reader) error {
		if next == len(r.backup.Shards) {
			return nil // the manifest or the checksums
		}
		s := r.backup.Shards[next]
		next++
		if h.Name != shardName(s.Shard) || h.Size != s.Bytes {
			return corrupt("it has %s where %s with %d bytes is expected", h.Name, shardName(s.Shard), s.Bytes)
		}
		return use(s, &checkedReader{data: data, hash: sha256.New(), shard: s})
	})
}

// checkedReader reads the data of a shard and verifies its checksum at EOF.
type checkedReader struct {
	data  io.Reader
	hash  hash.Hash
	shard outbound.BackupShard
}

// Read implements io.Reader.
func (c *checkedReader) Read(b []byte) (int, error) {
	n, err := c.data.Read(b)
	c.hash.Write(b[:n])
	switch {
	case errors.Is(err, io.EOF) && [sha256.Size]byte(c.hash.Sum(nil)) != c.shard.SHA256:
		err = corrupt("the data of shard %v fails its checksum", c.shard.Shard)
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = corrupt("it ends in the data of shard %v", c.shard.Shard)
	}
	return n, err
}

// each calls use with each file of the backup.
func (r *Reader) each(use func(*tar.Header, io.Reader) error) error {
	if _, err := r.from.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	return eachFile(r.from, use)
}

// eachFile calls use with each file of a backup.
func eachFile(from io.Reader, use func(*tar.Header, io.Reader) error) error {
	files := tar.NewReader(from)
	for {
		h, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF):
			return corrupt("it ends in the middle of a file")
		case errors.Is(err, tar.ErrHeader):
			return corrupt("it is not a tar archive, or a part of it was changed")
		case err != nil:
			return fmt.Errorf("read the backup: %w", err)
		case h.Name == abortName:
			return readAbort(files)
		}
		if err := use(h, files); err != nil {
			return err
		}
	}
}
