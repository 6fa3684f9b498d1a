package backupfile

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const fileMode = 0o600

// Writer writes a backup. It implements outbound.BackupWriter.
type Writer struct {
	to    io.Writer
	tar   *tar.Writer
	sums  bytes.Buffer // the content of SHA256SUMS
	begun bool
}

var _ outbound.BackupWriter = (*Writer)(nil)

// NewWriter returns a Writer that streams a backup to to, without buffering.
func NewWriter(to io.Writer) *Writer { return &Writer{to: to, tar: tar.NewWriter(to)} }

// Begin implements outbound.BackupWriter.
func (w *Writer) Begin() error {
	w.begun = true
	_, err := w.to.Write(nil)
	return err
}

// WriteShard implements outbound.BackupWriter.
func (w *Writer) WriteShard(s outbound.BackupShard, data io.Reader) error {
	for i, m := range membersOf(s) {
		h := headerOf(m.name, m.bytes, s.Time)
		if i == 0 && len(s.Sealed) > 0 {
			h.PAXRecords = map[string]string{"comment": shardBytesComment + strconv.FormatInt(s.TotalBytes(), 10)}
		}
		if err := w.beginFile(h); err != nil {
			return err
		}
		hash := sha256.New()
		n, err := io.Copy(w.tar, io.TeeReader(io.LimitReader(data, m.bytes), hash))
		if err != nil {
			return fmt.Errorf("write %s: %w", m.name, err)
		}
		if n != m.bytes || [sha256.Size]byte(hash.Sum(nil)) != m.sha256 {
			return fault.Newf(fault.Corrupt, "snapshot_damaged",
				"the data of shard %v does not match its checksum", s.Shard)
		}
		w.addSum(m.name, m.sha256)
	}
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
		if len(file.content) > metadataBytesMax {
			return fmt.Errorf("%s has %d bytes, and readers accept %d", file.name, len(file.content), metadataBytesMax)
		}
		if err := w.beginFile(headerOf(file.name, int64(len(file.content)), b.TakenAt)); err != nil {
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

func headerOf(name string, bytes int64, at time.Time) *tar.Header {
	return &tar.Header{Name: name, Size: bytes, Mode: fileMode, ModTime: at.Truncate(time.Second)}
}

func (w *Writer) beginFile(h *tar.Header) error {
	w.begun = true
	if err := w.tar.WriteHeader(h); err != nil {
		return fmt.Errorf("begin %s: %w", h.Name, err)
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
