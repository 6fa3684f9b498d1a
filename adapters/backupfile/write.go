package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const fileMode = 0o600

// Writer writes a backup. It implements outbound.BackupWriter.
type Writer struct {
	tar   *tar.Writer
	sums  bytes.Buffer // the content of SHA256SUMS
	begun bool
}

var _ outbound.BackupWriter = (*Writer)(nil)

// NewWriter returns a Writer that streams a backup to to, without buffering.
func NewWriter(to io.Writer) *Writer { return &Writer{tar: tar.NewWriter(to)} }

// WriteShard implements outbound.BackupWriter.
func (w *Writer) WriteShard(s outbound.BackupShard, data io.Reader) error {
	name := shardName(s.Shard)
	if err := w.begin(name, s.Bytes, s.Time); err != nil {
		return err
	}
	hash := sha256.New()
	n, err := io.Copy(w.tar, io.TeeReader(io.LimitReader(data, s.Bytes), hash))
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if n != s.Bytes || [sha256.Size]byte(hash.Sum(nil)) != s.SHA256 {
		return fault.Newf(fault.Corrupt, "snapshot_damaged",
			"the data of shard %v does not match its checksum", s.Shard)
	}
	w.addSum(name, s.SHA256)
	return nil
}

// Finish implements outbound.BackupWriter.
func (w *Writer) Finish(b outbound.Backup) error {
	content, err := encodeManifest(b)
	if err != nil {
		return err
	}
	w.addSum(manifestName, sha256.Sum256(content))
	for _, file := range []struct {
		name    string
		content []byte
	}{{manifestName, content}, {sumsName, w.sums.Bytes()}} {
		if err := w.begin(file.name, int64(len(file.content)), b.TakenAt); err != nil {
			return err
		}
		if _, err := w.tar.Write(file.content); err != nil {
			return fmt.Errorf("write %s: %w", file.name, err)
		}
	}
	if err := w.tar.Close(); err != nil {
		return fmt.Errorf("finish the backup: %w", err)
	}
	return nil
}

func (w *Writer) begin(name string, bytes int64, at time.Time) error {
	w.begun = true
	err := w.tar.WriteHeader(&tar.Header{Name: name, Size: bytes, Mode: fileMode, ModTime: at.Truncate(time.Second)})
	if err != nil {
		return fmt.Errorf("begin %s: %w", name, err)
	}
	return nil
}

func (w *Writer) addSum(name string, sum [sha256.Size]byte) { w.sums.WriteString(sumLine(name, sum)) }

// sumLine returns a line of SHA256SUMS.
func sumLine(name string, sum [sha256.Size]byte) string { return fmt.Sprintf("%x  %s\n", sum, name) }

// Format implements outbound.BackupFormat.
type Format struct{}

// NewWriter implements outbound.BackupFormat.
func (Format) NewWriter(to io.Writer) outbound.BackupWriter { return NewWriter(to) }
