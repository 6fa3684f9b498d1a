package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Check reads a backup in one pass and verifies all checksums. It returns the backup's description and the shards that
// fail their checksum. begin is called before each shard with its size. A Corrupt error means that the backup is
// incomplete or that its manifest is corrupt.
func Check(from io.Reader, begin func(id shard.ID, bytes int64)) (b outbound.Backup, mismatched []shard.ID, err error) {
	var text []byte
	var sums, listed bytes.Buffer
	next, begun := shard.ID(0), false
	err = eachFile(from, func(h *tar.Header, data io.Reader) error {
		hash := sha256.New()
		keep := io.Discard
		switch {
		case h.Name == shardName(next):
			if !begun {
				begin(next, h.Size)
			}
			next++
			begun = false
		case strings.HasPrefix(h.Name, sealedFolder(next)):
			if !begun {
				begin(next, shardBytes(h))
			}
			begun = true
		case h.Name == manifestName:
			content := &bytes.Buffer{}
			defer func() { text = content.Bytes() }()
			keep = content
			data = io.LimitReader(data, metadataBytesMax)
		case h.Name == sumsName:
			_, err := io.Copy(&listed, io.LimitReader(data, metadataBytesMax))
			return err
		default:
			return corrupt("it has an unexpected file %q", h.Name)
		}
		if _, err := io.Copy(io.MultiWriter(hash, keep), data); err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", hash.Sum(nil), h.Name)
		return nil
	})
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), err == nil && (text == nil || listed.Len() == 0):
		return b, nil, corrupt("it ends before its manifest")
	case err != nil:
		return b, nil, err
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // trailing bytes after the tar file
		return b, nil, fmt.Errorf("read the backup: %w", err)
	}
	return compare(text, sums.String(), listed.String())
}

// shardBytes returns the size of the shard whose first sealed file has this header.
func shardBytes(h *tar.Header) int64 {
	// It is only an estimate, which no checksum covers.
	bytes, _ := strconv.ParseInt(strings.TrimPrefix(h.PAXRecords["comment"], shardBytesComment), 10, 64)
	return max(bytes, h.Size)
}

// compare checks the computed checksums against those in SHA256SUMS and in the manifest.
func compare(manifest []byte, sums, listed string) (b outbound.Backup, mismatched []shard.ID, err error) {
	got, want := strings.Split(sums, "\n"), strings.Split(listed, "\n")
	if len(got) != len(want) || got[len(got)-2] != want[len(want)-2] {
		return b, nil, corrupt("its manifest fails its checksum")
	}
	if b, err = decodeManifest(manifest); err != nil {
		return b, nil, err
	}
	if count := countMembers(b); count != len(got)-2 {
		return b, nil, corrupt("it has %d files of shards, and its manifest %d", len(got)-2, count)
	}
	line := 0
	for _, s := range b.Shards {
		intact := true
		for _, m := range membersOf(s) {
			intact = intact && got[line] == want[line] && got[line]+"\n" == sumLine(m.name, m.sha256)
			line++
		}
		if !intact {
			mismatched = append(mismatched, s.Shard)
		}
	}
	return b, mismatched, nil
}
