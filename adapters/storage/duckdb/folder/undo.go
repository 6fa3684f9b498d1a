package folder

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/cespare/xxhash/v2"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// An undo file has the blocks that the next checkpoint may overwrite although the last one needs them. It consists of
// the headers of the database file, which identify that checkpoint, each block after its offset, and the xxHash64 of
// all that. Numbers are little-endian.
const (
	// UndoSuffix follows the name of the database file.
	UndoSuffix = ".undo"

	// BlockBytes is the size of a block of a database file.
	BlockBytes = 1 << 16

	numberBytes = 8
)

// SaveUndo copies blocks of a database file to its undo file, which is durable on return. It keeps an undo file of the
// same checkpoint, since the blocks may be torn by now.
func SaveUndo(path string, blocks []int64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if saved, err := readUndo(path, file); err != nil || len(saved) > 0 {
		return err
	}
	undo := make([]byte, headerBytes, headerBytes+len(blocks)*(numberBytes+BlockBytes)+numberBytes)
	if _, err := file.ReadAt(undo, 0); err != nil {
		return err
	}
	block := make([]byte, BlockBytes)
	for _, id := range blocks {
		offset := headerBytes + id*BlockBytes
		if _, err := file.ReadAt(block, offset); errors.Is(err, io.EOF) {
			continue // No checkpoint has written it.
		} else if err != nil {
			return err
		}
		undo = append(binary.LittleEndian.AppendUint64(undo, uint64(offset)), block...)
	}
	if err := writeSynced(path+UndoSuffix, binary.LittleEndian.AppendUint64(undo, xxhash.Sum64(undo))); err != nil {
		_ = lockedfs.Remove(path + UndoSuffix)
		return err
	}
	return Sync(filepath.Dir(path))
}

// readUndo returns the saved blocks with their offsets, if the undo file is whole and of the file's last checkpoint.
func readUndo(path string, file io.ReaderAt) ([]byte, error) {
	undo, err := os.ReadFile(path + UndoSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	end := len(undo) - numberBytes
	if end < headerBytes || binary.LittleEndian.Uint64(undo[end:]) != xxhash.Sum64(undo[:end]) {
		return nil, nil
	}
	headers := make([]byte, headerBytes)
	if _, err := file.ReadAt(headers, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !bytes.Equal(headers, undo[:headerBytes]) {
		return nil, nil
	}
	return undo[headerBytes:end], nil
}

// ErrUnsynced means that a file can be read, but that the disk may have other content.
var ErrUnsynced = errors.New("the file cannot be written to the disk")

// Restore prepares the file of a generation for being attached as of its last complete checkpoint; see ApplyUndo. It
// removes DuckDB's write-ahead log: its content was never reported durable and is replayed from the Raft log, and a
// corrupt one could make opening the file fail or crash the process.
func (f Dir) Restore(generation uint64) error {
	path := f.File(generation)
	prefix := filepath.Base(path) + "."
	err := unlink(f.Path, func(name string) bool {
		return strings.HasPrefix(name, prefix) && generationFile.MatchString(name) &&
			!strings.HasSuffix(name, UndoSuffix)
	})
	if err != nil {
		return err
	}
	return ApplyUndo(path, path)
}

// ApplyUndo restores the blocks that an incomplete checkpoint has overwritten in the file at path. It writes to target,
// which is that file or a copy, and not attached. It also writes the headers, and pages that seem unchanged: after a
// failed fsync they may be only in the page cache. It returns ErrUnsynced if only that fails.
func ApplyUndo(path, target string) error {
	if _, err := os.Stat(path + UndoSuffix); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	file, err := lockedfs.OpenFile(target, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // Attaching it reports that.
	} else if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	saved, err := readUndo(path, file)
	if err != nil {
		return err
	}
	var unsynced error
	found := make([]byte, pageBytes)
	for block := range slices.Chunk(saved, numberBytes+BlockBytes) {
		offset := int64(binary.LittleEndian.Uint64(block))
		for page := range slices.Chunk(block[numberBytes:], pageBytes) {
			if _, failed := file.WriteAt(page, offset); failed != nil {
				if _, err := file.ReadAt(found, offset); err != nil || !bytes.Equal(found, page) {
					return failed
				}
				if !errors.Is(failed, syscall.ENOSPC) { // A hole on a full disk has never been written.
					unsynced = failed
				}
			}
			offset += pageBytes
		}
	}
	// DuckDB syncs the blocks of a checkpoint before it writes the header, so these are on the disk.
	headers, err := ReadHeaders(target)
	if err != nil {
		return err
	}
	if err := errors.Join(unsynced, file.Sync(), WriteHeaders(target, headers)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnsynced, err)
	}
	return nil
}
