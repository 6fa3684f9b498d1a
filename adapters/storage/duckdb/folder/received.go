package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
)

// receivedFormat is version 1 of the marker file of a received snapshot: a line of text with the generation of its
// file, its manifest in hexadecimal, and the xxHash64 of the preceding text.
const receivedFormat = "raftmetrics received snapshot v1 generation %d manifest %x "

// Received is a received snapshot that is not installed yet.
type Received struct {
	Generation uint64
	Manifest   snapshot.Manifest
}

func (w Received) encode() []byte {
	body := fmt.Sprintf(receivedFormat, w.Generation, w.Manifest.Encode())
	return fmt.Appendf(nil, "%s%016x\n", body, xxhash.Sum64String(body))
}

func decodeReceived(text []byte) (Received, bool) {
	var w Received
	var manifest []byte
	if _, err := fmt.Sscanf(string(text), receivedFormat, &w.Generation, &manifest); err != nil {
		return Received{}, false
	}
	var err error
	w.Manifest, err = snapshot.Decode(manifest)
	return w, err == nil && string(w.encode()) == string(text)
}

// Received returns the received snapshot, if there is one. A corrupt marker file is treated as absent, so the snapshot
// is sent again.
func (f Dir) Received() (Received, bool, error) {
	text, err := os.ReadFile(filepath.Join(f.Path, receivedName))
	if errors.Is(err, fs.ErrNotExist) {
		return Received{}, false, nil
	}
	if err != nil {
		return Received{}, false, err
	}
	w, ok := decodeReceived(text)
	if !ok {
		return Received{}, false, nil
	}
	if _, err := os.Stat(f.File(w.Generation)); errors.Is(err, fs.ErrNotExist) {
		return Received{}, false, nil
	} else if err != nil {
		return Received{}, false, err
	}
	return w, true, nil
}

// Accept turns the file at Receiving into the received snapshot, and removes an earlier one unless it is current.
// Writing the marker file commits this; without the marker, Clean removes the file.
func (f Dir) Accept(m snapshot.Manifest, current uint64) error {
	before, replaced, err := f.Received()
	if err != nil {
		return err
	}
	generation, err := f.NextGeneration()
	if err != nil {
		return err
	}
	if err := lockedfs.Rename(f.Receiving(), f.File(generation)); err != nil {
		return err
	}
	if err := Sync(f.Path); err != nil {
		return err
	}
	if err := f.replace(receivedName, Received{Generation: generation, Manifest: m}.encode()); err != nil {
		return err
	}
	if replaced && before.Generation != current {
		return lockedfs.Remove(f.File(before.Generation))
	}
	return nil
}

// RemoveOutdated removes a received snapshot that is not newer than index.
func (f Dir) RemoveOutdated(index uint64) error {
	w, ok, err := f.Received()
	if err != nil || !ok || w.Manifest.Index > index {
		return err
	}
	return f.discard(w)
}

// FinishInstall removes the marker file of the installed snapshot and the file of the replaced generation. If that
// fails, they are removed when the shard is next opened.
func (f Dir) FinishInstall(installed uint64) {
	_ = lockedfs.Remove(filepath.Join(f.Path, receivedName))
	_ = f.RemoveOthers(installed)
}

// discard removes a received snapshot, starting with its marker file.
func (f Dir) discard(w Received) error {
	if err := lockedfs.Remove(filepath.Join(f.Path, receivedName)); err != nil {
		return err
	}
	if err := Sync(f.Path); err != nil {
		return err
	}
	return lockedfs.Remove(f.File(w.Generation))
}
