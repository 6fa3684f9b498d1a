package backupfile

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// folderObjects accesses the objects of a folder by their names within it.
type folderObjects struct {
	store  outbound.ObjectStore
	prefix string // empty, or ends in a slash
}

func (o folderObjects) url(name string) string { return o.store.URL() + "/" + o.prefix + name }

func isMissing(err error) bool { return err != nil && fault.KindOf(err) == fault.NotFound }

func isCorrupt(err error) bool { return err != nil && fault.KindOf(err) == fault.Corrupt }

func isTaken(err error) bool {
	return err != nil && fault.From(err).Code() == outbound.CodeObjectExists
}

// list returns the sizes of the objects whose names begin with prefix. A listing may lag behind writes and deletions.
func (o folderObjects) list(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := o.store.List(ctx, o.prefix+prefix, func(object outbound.ObjectInfo) error {
		sizes[strings.TrimPrefix(object.Name, o.prefix)] = object.Bytes
		return nil
	})
	return sizes, err
}

// exists asks for the object itself, so it does not depend on a listing.
func (o folderObjects) exists(ctx context.Context, name string) (bool, error) {
	content, err := o.store.Open(ctx, o.prefix+name)
	switch {
	case isMissing(err):
		return false, nil
	case err != nil:
		return false, err
	}
	_ = content.Close() // Nothing was read.
	return true, nil
}

func (o folderObjects) remove(ctx context.Context, name string) error {
	return o.store.Delete(ctx, o.prefix+name)
}

// folderFormat versions the layout of a folder, its manifests and its records.
const folderFormat = 1

// envelope is the stored form of a manifest or a record. The checksum covers the exact bytes of the content.
type envelope struct {
	Format  int             `json:"incremental_format"`
	SHA256  string          `json:"sha256"`
	Content json.RawMessage `json:"content"`
}

// writeJSON stores a value in an envelope, and returns the object's size.
func (o folderObjects) writeJSON(ctx context.Context, name string, value any) (int64, error) {
	content, err := json.Marshal(value)
	if err != nil {
		return 0, fmt.Errorf("encode %s: %w", name, err)
	}
	sum := sha256.Sum256(content)
	text, err := json.Marshal(envelope{Format: folderFormat, SHA256: hex.EncodeToString(sum[:]), Content: content})
	if err != nil {
		return 0, fmt.Errorf("encode %s: %w", name, err)
	}
	if len(text) > metadataBytesMax {
		return 0, fmt.Errorf("%s has %d bytes, and readers accept %d", name, len(text), metadataBytesMax)
	}
	return int64(len(text)), o.store.Create(ctx, o.prefix+name, func(to io.Writer) error {
		_, err := to.Write(text)
		return err
	})
}

// readJSON reverses writeJSON. It returns Corrupt for a damaged object, and Invalid for an unknown format.
func (o folderObjects) readJSON(ctx context.Context, name string, value any) error {
	object, err := o.store.Open(ctx, o.prefix+name)
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // only read
	text, err := io.ReadAll(io.LimitReader(object, metadataBytesMax))
	if err != nil {
		return err
	}
	var e envelope
	if json.Unmarshal(text, &e) != nil || e.Format < 1 {
		return corrupt("%s is damaged, or is not part of an incremental backup", o.url(name))
	}
	if e.Format > folderFormat {
		return fault.Newf(fault.Invalid, "backup_format",
			"%s has format %d, this program reads up to %d; use the version that made it",
			o.url(name), e.Format, folderFormat)
	}
	if sum, _ := parseSum(e.SHA256); sum != sha256.Sum256(e.Content) || json.Unmarshal(e.Content, value) != nil {
		return corrupt("%s fails its checksum", o.url(name))
	}
	return nil
}

// fileOf returns the file of a folder with this content.
func fileOf(sum [sha256.Size]byte, size int64, suffix string) member {
	return member{name: filesFolder + hex.EncodeToString(sum[:]) + suffix, bytes: size, sha256: sum}
}

func sealedFileOf(f shard.SealedFile) member { return fileOf(f.SHA256, f.Bytes, shard.SealedSuffix) }

// parseFile returns the file of a listed object, and whether a backup can have written it.
func parseFile(name string, size int64) (file member, ok bool) {
	suffix := path.Ext(name)
	sum, _ := parseSum(strings.TrimSuffix(path.Base(name), suffix))
	file = fileOf(sum, size, suffix)
	return file, file.name == name && (suffix == shard.SealedSuffix || suffix == pieceSuffix)
}

func (m member) isSealed() bool { return strings.HasSuffix(m.name, shard.SealedSuffix) }

// copyFile writes the content of a file to to. It returns Corrupt if the file is missing or has other content.
func (o folderObjects) copyFile(ctx context.Context, to io.Writer, file member) error {
	content, err := o.store.Open(ctx, o.prefix+file.name)
	if isMissing(err) {
		return corrupt("%s is missing", o.url(file.name))
	}
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // only read
	matches, err := copyChecked(to, io.LimitReader(content, file.bytes+1), file)
	if err == nil && !matches {
		return corrupt("%s fails its checksum", o.url(file.name))
	}
	return err
}

// copyChecked copies all of from, and reports whether that was the content of file.
func copyChecked(to io.Writer, from io.Reader, file member) (matches bool, err error) {
	hash := sha256.New()
	n, err := io.Copy(to, io.TeeReader(from, hash))
	return n == file.bytes && [sha256.Size]byte(hash.Sum(nil)) == file.sha256, err
}
