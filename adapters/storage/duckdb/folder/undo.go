package folder

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// An undo file has the blocks that the next checkpoint may overwrite although the last one needs them. It consists of
// the headers of the database file, which identify that checkpoint, each block after its offset, and the xxHash64 of
// all that. Numbers are little-endian.
const (
	// UndoSuffix follows the name of the database file.
	UndoSuffix = ".undo"

	blockBytes  = 1 << 16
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
	undo := make([]byte, headerBytes, headerBytes+len(blocks)*(numberBytes+blockBytes)+numberBytes)
	if _, err := file.ReadAt(undo, 0); err != nil {
		return err
	}
	block := make([]byte, blockBytes)
	for _, id := range blocks {
		offset := headerBytes + id*blockBytes
		if _, err := file.ReadAt(block, offset); errors.Is(err, io.EOF) {
			continue // No checkpoint has written it.
		} else if err != nil {
			return err
		}
		undo = append(binary.LittleEndian.AppendUint64(undo, uint64(offset)), block...)
	}
	if err := writeSynced(path+UndoSuffix, binary.LittleEndian.AppendUint64(undo, xxhash.Sum64(undo))); err != nil {
		_ = os.Remove(path + UndoSuffix)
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

// ApplyUndo restores the blocks that an incomplete checkpoint has overwritten in the file at path. It writes to target,
// which is that file or a copy, and not attached. It writes only pages that differ, so it fills no holes.
func ApplyUndo(path, target string) error {
	if _, err := os.Stat(path + UndoSuffix); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	file, err := os.OpenFile(target, os.O_RDWR, 0)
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
	found := make([]byte, pageBytes)
	for block := range slices.Chunk(saved, numberBytes+blockBytes) {
		offset := int64(binary.LittleEndian.Uint64(block))
		for page := range slices.Chunk(block[numberBytes:], pageBytes) {
			if _, err := file.ReadAt(found, offset); err != nil || !bytes.Equal(found, page) {
				if _, err := file.WriteAt(page, offset); err != nil {
					return err
				}
			}
			offset += pageBytes
		}
	}
	return file.Sync()
}
