package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Reader reads a complete backup. It is not safe for concurrent use.
type Reader struct {
	from        io.ReadSeeker
	backup      outbound.Backup
	isUnchecked bool
}

// Open reads and verifies the manifest at the end of a backup, without reading the shard data. It returns Corrupt for
// an incomplete backup and Invalid for an unknown format. The caller closes from when it is done with the Reader.
func Open(from io.ReadSeeker) (*Reader, error) {
	r := &Reader{from: from}
	var content, sums []byte
	count := 0
	if err := r.rewind(); err != nil {
		return nil, err
	}
	err := eachFile(from, func(h *tar.Header, data io.Reader) (err error) {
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
	if want := countMembers(r.backup) + 2; count != want {
		return nil, corrupt("it has %d files, and %d are expected", count, want)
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

// EachShard calls use with each shard and its data in ascending order, until use returns an error. The data's reader
// returns Corrupt at the end of a file that fails its checksum.
func (r *Reader) EachShard(use func(outbound.BackupShard, io.Reader) error) error {
	if err := r.rewind(); err != nil {
		return err
	}
	files := tar.NewReader(r.from)
	for _, s := range r.backup.Shards {
		data := &shardReader{
			files: files, shard: s.Shard, left: membersOf(s), hash: sha256.New(), isUnchecked: r.isUnchecked,
		}
		if err := data.next(); err != nil {
			return err
		}
		if err := use(s, data); err != nil {
			return err
		}
		for len(data.left) > 0 { // what use has not read
			if err := data.next(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Reader) rewind() error {
	if _, err := r.from.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	return nil
}

// shardReader reads the files of a shard as one stream, and verifies the checksum at the end of each.
type shardReader struct {
	files   *tar.Reader
	shard   shard.ID
	current member
	hash    hash.Hash // of what was read of current
	left    []member
	err     error // ends the stream

	isUnchecked bool
}

// next moves to the next file of the shard.
func (c *shardReader) next() error {
	c.current, c.left = c.left[0], c.left[1:]
	c.hash.Reset()
	h, err := nextFile(c.files)
	switch {
	case errors.Is(err, io.EOF):
		return corrupt("it ends before %s", c.current.name)
	case err != nil:
		return err
	case h.Name != c.current.name || h.Size != c.current.bytes:
		return corrupt("it has %s where %s with %d bytes is expected", h.Name, c.current.name, c.current.bytes)
	}
	return nil
}

// Read implements io.Reader.
func (c *shardReader) Read(b []byte) (n int, _ error) {
	for n == 0 && len(b) > 0 && c.err == nil {
		n, c.err = c.files.Read(b)
		c.hash.Write(b[:n])
		switch {
		case errors.Is(c.err, io.ErrUnexpectedEOF):
			c.err = corrupt("it ends in the data of shard %v", c.shard)
		case !errors.Is(c.err, io.EOF):
		case !c.isUnchecked && [sha256.Size]byte(c.hash.Sum(nil)) != c.current.sha256:
			c.err = corrupt("the data of shard %v fails its checksum", c.shard)
		case len(c.left) > 0:
			c.err = c.next()
		}
	}
	return n, c.err
}

// eachFile calls use with each file of a backup.
func eachFile(from io.Reader, use func(*tar.Header, io.Reader) error) error {
	files := tar.NewReader(from)
	for {
		h, err := nextFile(files)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := use(h, files); err != nil {
			return err
		}
	}
}

// nextFile moves to the next file of a backup. After the last one it returns io.EOF.
func nextFile(files *tar.Reader) (*tar.Header, error) {
	h, err := files.Next()
	switch {
	case errors.Is(err, io.EOF):
		return nil, io.EOF
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, corrupt("it ends in the middle of a file")
	case errors.Is(err, tar.ErrHeader):
		return nil, corrupt("it is not a tar archive, or a part of it was changed; unpack it first if it is compressed")
	case err != nil:
		return nil, fmt.Errorf("read the backup: %w", err)
	case h.Name == abortName:
		return nil, readAbort(files)
	}
	return h, nil
}
