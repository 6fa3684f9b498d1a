// Package folder manages the directory of one shard (Dir): which file is valid, received snapshots, quarantine and
// removal. Every change is atomic for a crash: a file is written under a temporary name, synced and renamed, and then
// its directory is synced.
package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// The layout of the data directory:
//
//	duckdb-temp/          temporary files of DuckDB; emptied at the start
//	duckdb-temp/chunks/   files of recent chunks, a cache; package spill decides which survive a start
//	shards/<n>/CURRENT    the pointer: the valid generation of the shard's file
//	shards/<n>/<g>.duckdb the file of generation g
//	shards/<n>/<g>.duckdb.undo    exists during a write: the blocks that its checkpoint may tear
//	shards/<n>/<sha256>.sealed    an immutable file with older runs, which the valid file lists
//	shards/<n>/sealing-<serial>   a sealed file that is being written
//	shards/<n>/SEALED     a copy of that list, for a recovery without the valid file
//	shards/<n>/INCOMING   the manifest of the last snapshot whose transfer has begun; it keeps its sealed files
//	shards/<n>/opening    exists while the file is opened: the number of attempts that crashed the process
//	shards/<n>/RECEIVED   a received snapshot that is not installed yet: its manifest and the generation of its file
//	shards/<n>/receiving  the file of a snapshot that is being received
//	shards/<n>/snapshot-<serial>  a copy of the file that other nodes read
//	shards/<n>/quarantine-<g>/    files that a release up to b49fa00 took for corrupt
//	shards/<n>.quarantine-<k>/    a corrupt replica; package datadir lists and removes these
//	shards/<n>.destroyed/ a shard that is being removed
const (
	Shards      = "shards"
	Temp        = "duckdb-temp"
	pointerName = "CURRENT"
	openingName = "opening"
	fileSuffix  = ".duckdb"
	NewSuffix   = ".new"

	manifestCopyName = "SEALED"
	sealingPrefix    = "sealing-"
	incomingName     = "INCOMING"
	receivedName     = "RECEIVED"
	receivingName    = "receiving"
	snapshotPrefix   = "snapshot-"
	quarantinePrefix = "quarantine-"
	destroyedSuffix  = ".destroyed"

	folderMode = 0o700
	FileMode   = 0o600
)

// pointerFormat is version 1 of the pointer: a line of text with the generation, followed by the xxHash64 of the
// preceding text.
const pointerFormat = "raftmetrics shard pointer v1 generation %d "

// ErrPointer means that the pointer is invalid.
var ErrPointer = errors.New("the pointer file is corrupt")

func encodePointer(generation uint64) []byte {
	body := fmt.Sprintf(pointerFormat, generation)
	return fmt.Appendf(nil, "%s%016x\n", body, xxhash.Sum64String(body))
}

func decodePointer(text []byte) (uint64, error) {
	var generation uint64
	if _, err := fmt.Sscanf(string(text), pointerFormat, &generation); err != nil ||
		string(encodePointer(generation)) != string(text) {
		return 0, ErrPointer
	}
	return generation, nil
}

// Dir is the directory of one shard.
type Dir struct{ Path string }

// File returns the path of the file of a generation.
func (f Dir) File(generation uint64) string {
	return filepath.Join(f.Path, strconv.FormatUint(generation, 10)+fileSuffix)
}

// Receiving returns the path for the file of a snapshot that is being received.
func (f Dir) Receiving() string { return filepath.Join(f.Path, receivingName) }

// Snapshot returns the path for a copy of the shard's file that other nodes read. serial is unique in the process.
func (f Dir) Snapshot(serial uint64) string {
	return filepath.Join(f.Path, snapshotPrefix+strconv.FormatUint(serial, 10))
}

// Current returns the valid generation, or 0 if the shard was never created. If the pointer is missing or corrupt but
// there is exactly one file, it writes the pointer again.
func (f Dir) Current() (uint64, error) {
	found, pointed, err := f.find()
	if err != nil || found == 0 || pointed {
		return found, err
	}
	return found, f.Activate(found)
}

// Files returns the files of all generations, the valid one first if the pointer names one. It changes nothing.
func (f Dir) Files() ([]string, error) {
	var files []string
	current, _, errPointer := f.find()
	if current != 0 {
		files = append(files, f.File(current))
	}
	entries, err := os.ReadDir(f.Path)
	for _, e := range entries {
		if generation, isFile := generationOf(e.Name()); isFile && generation != current {
			files = append(files, f.File(generation))
		}
	}
	if len(files) == 0 && f.HasManifestCopy() { // The file is lost, but its sealed files can be salvaged.
		files = append(files, f.File(1))
	}
	if errors.Is(errPointer, ErrPointer) {
		return files, err
	}
	return files, errors.Join(errPointer, err)
}

// find returns the valid generation, or 0 if the shard was never created, and whether the pointer names it.
func (f Dir) find() (generation uint64, pointed bool, err error) {
	text, err := os.ReadFile(filepath.Join(f.Path, pointerName))
	exists := err == nil
	if !exists && !errors.Is(err, fs.ErrNotExist) {
		return 0, false, err
	}
	if generation, err := decodePointer(text); err == nil {
		return generation, true, nil
	}
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return 0, false, err
	}
	waiting, _, err := f.Received()
	if err != nil {
		return 0, false, err
	}
	var found uint64
	for _, e := range entries {
		generation, isFile := generationOf(e.Name())
		switch {
		case !isFile || generation == waiting.Generation:
		case found != 0:
			return 0, false, ErrPointer
		default:
			found = generation
		}
	}
	hasSealed := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		_, isSealed := shard.ParseSealedName(e.Name())
		return isSealed
	})
	if found == 0 && (exists || hasSealed) { // A new, empty shard would remove the sealed files.
		return 0, false, ErrPointer
	}
	return found, false, nil
}

// generationOf returns the generation in the name of a file.
func generationOf(name string) (uint64, bool) {
	number, isFile := strings.CutSuffix(name, fileSuffix)
	generation, err := strconv.ParseUint(number, 10, 64)
	return generation, isFile && err == nil
}

// NextGeneration returns a generation above those of all files in the directory, quarantined ones included.
func (f Dir) NextGeneration() (uint64, error) {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return 0, err
	}
	var last uint64
	for _, e := range entries {
		generation, _ := generationOf(e.Name())
		if number, quarantined := strings.CutPrefix(e.Name(), quarantinePrefix); quarantined {
			generation, _ = strconv.ParseUint(number, 10, 64)
		}
		last = max(last, generation)
	}
	return last + 1, nil
}

// Activate makes generation the valid one: atomic, and durable on return.
func (f Dir) Activate(generation uint64) error {
	return f.replace(pointerName, encodePointer(generation))
}

// Clean is RemoveOthers for a shard that is being opened. It also removes the temporary files of an earlier process.
func (f Dir) Clean(generation uint64) error {
	waiting, ok, err := f.Received()
	if err != nil {
		return err
	}
	pending := ok && waiting.Generation != generation
	err = unlink(f.Path, func(name string) bool {
		if final, temporary := strings.CutSuffix(name, NewSuffix); temporary {
			return slices.Contains(
				[]string{pointerName, openingName, receivedName, manifestCopyName, incomingName},
				final,
			)
		}
		serial, isSnapshot := strings.CutPrefix(name, snapshotPrefix)
		_, err := strconv.ParseUint(serial, 10, 64)
		return (isSnapshot && err == nil) || sealingFile.MatchString(name) || name == receivingName ||
			(name == receivedName && !pending)
	})
	if err != nil {
		return err
	}
	return f.RemoveOthers(generation)
}

// generationFile matches the file of a generation, and those that belong to it while it is written.
var generationFile = regexp.MustCompile(`^\d+\.duckdb(\.(new|undo|wal|checkpoint|recovery))*$`)

// RemoveOthers removes the files of all generations but the valid one and a received snapshot, and what writes have
// left beside those. The pointer must be durable, and its file synced and attached.
func (f Dir) RemoveOthers(generation uint64) error {
	waiting, ok, err := f.Received()
	if err != nil {
		return err
	}
	return remove(f.Path, func(name string) bool {
		owner, isFile := generationOf(name)
		keep := isFile && (owner == generation || (ok && owner == waiting.Generation))
		return !keep && generationFile.MatchString(name)
	})
}

// unfinishedFile matches the file of a generation before it is complete. No pointer ever names it.
var unfinishedFile = regexp.MustCompile(`^\d+\.duckdb\.new$`)

// RemoveUnfinished removes the copies of heads that an earlier process was writing in a data directory. Failures are
// left to Clean, which tries again and reports them.
func RemoveUnfinished(directory string) {
	shards, _ := os.ReadDir(filepath.Join(directory, Shards))
	for _, e := range shards {
		if _, err := strconv.ParseUint(e.Name(), 10, 64); err == nil {
			_ = unlink(filepath.Join(directory, Shards, e.Name()), unfinishedFile.MatchString)
		}
	}
}

// remove deletes the chosen entries of a directory. It is durable on return.
func remove(directory string, chosen func(name string) bool) error {
	if err := unlink(directory, chosen); err != nil {
		return err
	}
	return Sync(directory)
}

// unlink is remove without an fsync.
func unlink(directory string, chosen func(name string) bool) error {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if chosen(e.Name()) {
			if err := lockedfs.RemoveAll(filepath.Join(directory, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// openingsMax is how many consecutive times the process may die while opening the file before the file counts as
// corrupt. The process may also have been killed for other reasons.
const openingsMax = 5

// MarkOpening records an attempt to open the file. It returns ErrOpenings if too many previous attempts never returned.
func (f Dir) MarkOpening() error {
	text, err := os.ReadFile(filepath.Join(f.Path, openingName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	openings, _ := strconv.Atoi(string(text))
	if openings >= openingsMax {
		return ErrOpenings
	}
	return f.replace(openingName, []byte(strconv.Itoa(openings+1)))
}

// ErrOpenings means that the process ended each time the file was opened.
var ErrOpenings = fmt.Errorf("opening the file did not return %d times in a row", openingsMax)

// UnmarkOpening records that the opening returned.
func (f Dir) UnmarkOpening() error { return lockedfs.Remove(filepath.Join(f.Path, openingName)) }

// replace writes a file: atomic, and durable on return.
func (f Dir) replace(name string, content []byte) error {
	path := filepath.Join(f.Path, name)
	if err := writeSynced(path+NewSuffix, content); err != nil {
		return err
	}
	if err := lockedfs.Rename(path+NewSuffix, path); err != nil {
		return err
	}
	return Sync(f.Path)
}

func writeSynced(path string, content []byte) error {
	file, err := lockedfs.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, FileMode)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close())
}

// Sync makes the names in a directory durable.
func Sync(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Make creates a directory that only this user can read. It is durable on return.
func Make(path string) error {
	if err := lockedfs.MkdirAll(path, folderMode); err != nil {
		return fmt.Errorf("create a directory: %w", err)
	}
	return Sync(filepath.Dir(path))
}
