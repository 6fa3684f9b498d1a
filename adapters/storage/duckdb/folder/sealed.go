package folder

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Sealed returns the path of a sealed file.
func (f Dir) Sealed(file shard.SealedFile) string { return filepath.Join(f.Path, file.Name()) }

// Sealing returns the path for a sealed file that is being written. serial is unique in the process.
func (f Dir) Sealing(serial uint64) string {
	return filepath.Join(f.Path, sealingPrefix+strconv.FormatUint(serial, 10))
}

// sealingFile matches a file that is being sealed, and those that belong to it meanwhile.
var sealingFile = regexp.MustCompile(`^` + sealingPrefix + `\d+(\.(wal|checkpoint|recovery))*$`)

// RemoveSealing removes the files of seals that were not finished. None may be under way.
func (f Dir) RemoveSealing() error { return unlink(f.Path, sealingFile.MatchString) }

// KeepSealed gives the complete file at path its final name. It is durable on return.
func (f Dir) KeepSealed(path string, file shard.SealedFile) error {
	if err := lockedfs.Chmod(path, FileMode); err != nil {
		return err
	}
	if err := Sync(path); err != nil {
		return err
	}
	if err := lockedfs.Rename(path, f.Sealed(file)); err != nil {
		return err
	}
	return Sync(f.Path)
}

// HasSealed reports whether the directory has a sealed file, of the right size.
func (f Dir) HasSealed(file shard.SealedFile) bool {
	info, err := os.Stat(f.Sealed(file))
	return err == nil && info.Size() == file.Bytes
}

// SealedNames returns the names of the sealed files in the directory.
func (f Dir) SealedNames() (names []string, err error) {
	entries, err := os.ReadDir(f.Path)
	for _, e := range entries {
		if _, isSealed := shard.ParseSealedName(e.Name()); isSealed {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// HasLeftovers reports whether the directory may have sealed files, for a head that lists none.
func (f Dir) HasLeftovers() bool {
	names, err := f.SealedNames()
	return err != nil || len(names) > 0
}

// RemoveSealed removes the sealed files that neither used nor a snapshot in transit lists, and returns their checksums.
// used must have all files of the checkpointed head.
func (f Dir) RemoveSealed(used []shard.SealedFile) (removed [][sha256.Size]byte, err error) {
	received, _, errReceived := f.Received()
	incoming, _, errIncoming := f.Incoming()
	names, errNames := f.SealedNames()
	if err := errors.Join(errReceived, errIncoming, errNames); err != nil {
		return nil, err
	}
	kept := map[string]bool{}
	for _, file := range slices.Concat(used, received.Manifest.Sealed(), incoming.Sealed()) {
		kept[file.Name()] = true
	}
	for _, name := range names {
		if kept[name] {
			continue
		}
		if err := lockedfs.Remove(filepath.Join(f.Path, name)); err != nil {
			return removed, err
		}
		sum, _ := shard.ParseSealedName(name)
		removed = append(removed, sum)
	}
	return removed, nil
}

// The copy of the manifest is the head's manifest, a newline, and the xxHash64 of the manifest in hexadecimal. Only a
// recovery without the head reads it.

func withChecksum(content []byte) []byte {
	return fmt.Appendf(slices.Clip(content), "\n%016x\n", xxhash.Sum64(content))
}

// readChecked returns what withChecksum was given, or nil if the file is missing or corrupt.
func (f Dir) readChecked(name string) ([]byte, error) {
	text, err := os.ReadFile(filepath.Join(f.Path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	content := text[:max(0, len(text)-len(withChecksum(nil)))]
	if !bytes.Equal(withChecksum(content), text) {
		return nil, nil
	}
	return content, nil
}

// ManifestCopy returns the copy of the head's manifest, or nil if it is missing or corrupt.
func (f Dir) ManifestCopy() ([]byte, error) { return f.readChecked(manifestCopyName) }

// HasManifestCopy reports whether a head with sealed files was ever opened in the directory.
func (f Dir) HasManifestCopy() bool {
	_, err := os.Stat(filepath.Join(f.Path, manifestCopyName))
	return !errors.Is(err, fs.ErrNotExist)
}

// hasHead reports whether the directory has the file of any generation.
func (f Dir) hasHead() bool {
	entries, _ := os.ReadDir(f.Path) // Its caller has just listed them.
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		_, isFile := generationOf(e.Name())
		return isFile
	})
}

// SaveManifestCopy replaces the copy of the head's manifest, unless it is equal. It is durable on return.
func (f Dir) SaveManifestCopy(manifest []byte) error {
	if old, err := f.ManifestCopy(); err == nil && bytes.Equal(old, manifest) {
		return Sync(f.Path) // An earlier call may have failed only in this.
	}
	return f.replace(manifestCopyName, withChecksum(manifest))
}

// Incoming returns the manifest of the last snapshot whose transfer has begun, if there is one. Its sealed files are
// kept for the next attempt.
func (f Dir) Incoming() (snapshot.Manifest, bool, error) {
	content, err := f.readChecked(incomingName)
	m, errDecode := snapshot.Decode(content)
	return m, errDecode == nil, err
}

// SetIncoming records that the transfer of a snapshot begins. It is durable on return.
func (f Dir) SetIncoming(m snapshot.Manifest) error {
	return f.replace(incomingName, withChecksum(m.Encode()))
}

// ForgetIncoming gives up the files of a transfer whose snapshot is not newer than index.
func (f Dir) ForgetIncoming(index uint64) error {
	m, ok, err := f.Incoming()
	if err != nil || !ok || m.Index > index {
		return err
	}
	return lockedfs.Remove(filepath.Join(f.Path, incomingName))
}
