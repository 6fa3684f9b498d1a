package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Each record is stored twice, because a single node has no peer to recover it from. The copy is written first, so it
// is never older than the record. A record that fails verification is rebuilt from the copy.
const (
	copySuffix = ".copy"
	newSuffix  = ".new" // marks a file that is being written
)

// checksumPrefix starts the last JSON field of a record, which holds the CRC-32C of the record without that field.
// Records written by older versions have no checksum.
var checksumPrefix = []byte(",\n  \"crc32c\": ")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// recordEnd is the end of a record, as json.MarshalIndent writes it.
var recordEnd = []byte("\n}\n")

// seal adds the checksum to an encoded record.
func seal(content []byte) []byte {
	body := bytes.TrimSuffix(content, recordEnd)
	sealed := append(bytes.Clone(body), checksumPrefix...)
	return append(fmt.Appendf(sealed, "%d", crc32.Checksum(content, castagnoli)), recordEnd...)
}

// unseal verifies a record and returns it without its checksum.
func unseal(sealed []byte) ([]byte, error) {
	if !json.Valid(sealed) {
		return nil, errors.New("it is not valid JSON")
	}
	fields, _, ok := bytes.CutLast(sealed, checksumPrefix)
	if !ok {
		return sealed, nil
	}
	content := append(bytes.Clone(fields), recordEnd...)
	if !bytes.Equal(seal(content), sealed) {
		return nil, errors.New("it fails its checksum")
	}
	return content, nil
}

// load reads a record into v and reports whether there is one.
func (d *Dir) load(name string, v any) (bool, error) {
	content, err := d.read(name)
	if err != nil || content == nil {
		return false, err
	}
	var version struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(content, &version); err != nil {
		return false, corrupt(name, err)
	}
	if version.Format != FormatVersion {
		return false, fault.Newf(fault.Invalid, "format_unknown",
			"DATA_DIR: %s has format version %d; this program reads %d", name, version.Format, FormatVersion)
	}
	if err := json.Unmarshal(content, v); err != nil {
		return false, corrupt(name, err)
	}
	return true, nil
}

// read returns a record, or nil if there is none. It rebuilds a corrupt or missing record from its copy.
func (d *Dir) read(name string) ([]byte, error) {
	content, reason, err := d.readFile(name)
	if err != nil || content != nil {
		return content, err
	}
	kept, _, err := d.readFile(name + copySuffix)
	if err != nil {
		return nil, err
	}
	if kept == nil {
		if reason != nil {
			return nil, corrupt(name, reason)
		}
		return nil, nil
	}
	if d.readOnly {
		return kept, nil
	}
	if err := d.replace(name, seal(kept)); err != nil {
		return nil, err
	}
	if d.Rebuilt != nil {
		d.Rebuilt(name)
	}
	return kept, nil
}

// readFile returns the record in a file. content is nil if the file does not exist or is corrupt; in the latter case
// reason describes the corruption.
func (d *Dir) readFile(name string) (content []byte, reason, err error) {
	sealed, err := os.ReadFile(filepath.Join(d.path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read %s: %w", name, err)
	}
	content, reason = unseal(sealed)
	return content, reason, nil
}

func corrupt(name string, cause error) error {
	return fault.Wrap(cause, fault.Corrupt, "record_damaged",
		"the record "+name+" in DATA_DIR is corrupt, and so is its copy. "+
			"The samples are in other files, so keep DATA_DIR: restore "+name+" from a backup of this directory. "+
			"Only a node whose cluster has replicas of all its shards elsewhere may start with a new, "+
			"empty DATA_DIR instead")
}

// publish stores a record durably and atomically: a crash leaves either the old record or the new one.
func (d *Dir) publish(name string, v any) error {
	content, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	sealed := seal(append(content, '\n'))
	err = d.replace(name+copySuffix, sealed)
	if err == nil {
		err = d.replace(name, sealed)
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fault.Wrap(err, fault.DiskFull, "disk_full", "the disk of DATA_DIR is full; free some space")
	}
	return err
}

// replace writes a file atomically and durably.
func (d *Dir) replace(name string, content []byte) error {
	root, err := lockedfs.OpenRoot(d.path)
	if err != nil {
		return fmt.Errorf("create %s: %w", name, err)
	}
	defer func() { _ = root.Close() }()
	f, err := root.OpenFile(name+newSuffix, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("create %s: %w", name, err)
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if err := root.Rename(name+newSuffix, name); err != nil {
		return fmt.Errorf("publish %s: %w", name, err)
	}
	directory, err := root.Open(".")
	if err == nil {
		err = errors.Join(directory.Sync(), directory.Close())
	}
	if err != nil {
		return fmt.Errorf("sync data directory: %w", err)
	}
	return nil
}

// remove deletes a record. The copy goes first, because read would otherwise rebuild the record from it.
func (d *Dir) remove(name string) error {
	for _, file := range []string{name + copySuffix, name} {
		if err := lockedfs.Remove(filepath.Join(d.path, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", file, err)
		}
		if err := lockedfs.SyncDir(d.path); err != nil {
			return fmt.Errorf("sync data directory: %w", err)
		}
	}
	return nil
}
