package backupfile

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// An increment is the stream from which a client makes an incremental backup. It is a tar file that is never stored:
//
//	shard.json     for each shard in ascending order: its description,
//	data           and the sealed files that the client lacks, followed by the head
//	manifest.json  as in a backup
const (
	incrementShardName = "shard.json"
	incrementDataName  = "data"
)

type incrementShard struct {
	shardManifest
	Node string `json:"node"`
}

// incrementWriter writes an increment. It begins and aborts like a backup.
type incrementWriter struct {
	*Writer
	omit shard.SealedSet
}

// NewIncrementWriter implements outbound.BackupFormat.
func (Format) NewIncrementWriter(to io.Writer, omit shard.SealedSet) outbound.BackupWriter {
	return incrementWriter{Writer: NewWriter(to), omit: omit}
}

// WriteShard implements outbound.BackupWriter. It leaves the checksums to the client.
func (w incrementWriter) WriteShard(s outbound.BackupShard, data io.Reader) error {
	description, err := json.Marshal(incrementShard{shardManifest: shardManifestOf(s), Node: s.Node})
	if err != nil {
		return fmt.Errorf("encode the shard: %w", err)
	}
	if err := w.add(incrementShardName, int64(len(description)), bytes.NewReader(description)); err != nil {
		return err
	}
	return w.add(incrementDataName, shard.SealedBytes(w.omit.Lacks(s.Sealed))+s.Bytes, data)
}

// Finish implements outbound.BackupWriter.
func (w incrementWriter) Finish(b outbound.Backup) error {
	content, err := encodeManifest(b)
	if err != nil {
		return err
	}
	if err := w.add(manifestName, int64(len(content)), bytes.NewReader(content)); err != nil {
		return err
	}
	return w.tar.Close()
}

func (w incrementWriter) add(name string, size int64, data io.Reader) error {
	if err := w.beginFile(headerOf(name, size, time.Time{})); err != nil {
		return err
	}
	if _, err := io.CopyN(w.tar, data, size); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// CopyIncrement passes an increment on to a writer. begin is called before each shard with the size of its data.
func CopyIncrement(to outbound.BackupWriter, from io.Reader, begin func(id shard.ID, bytes int64)) error {
	var current outbound.BackupShard
	var manifest []byte
	var mismatch error
	err := eachFile(from, func(h *tar.Header, data io.Reader) (err error) {
		switch {
		case mismatch != nil:
			err = mismatch
		case h.Name == incrementShardName:
			current, err = readIncrementShard(data)
		case h.Name == incrementDataName:
			begin(current.Shard, h.Size)
			err = to.WriteShard(current, data)
			if errors.Is(err, errSnapshotDamaged) { // A server that fails sends zeros, and then the cause.
				mismatch, err = err, nil
			}
		case h.Name == manifestName:
			manifest, err = readMetadata(data)
		default:
			err = corrupt("it has an unexpected file %q", h.Name)
		}
		return err
	})
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), err == nil && manifest == nil:
		return corrupt("the server's response ends before its manifest")
	case err != nil:
		return err
	}
	b, err := decodeManifest(manifest)
	if err != nil {
		return err
	}
	return to.Finish(b)
}

func readIncrementShard(data io.Reader) (outbound.BackupShard, error) {
	var described incrementShard
	err := json.NewDecoder(io.LimitReader(data, metadataBytesMax)).Decode(&described)
	s, ok := described.decode()
	if err != nil || !ok {
		return s, corrupt("it has an invalid description of a shard")
	}
	s.Node = described.Node
	return s, nil
}
