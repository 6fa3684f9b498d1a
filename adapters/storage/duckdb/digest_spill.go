package duckdb

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
)

// spilledSums holds the digests of series in a sparse temporary file, at offsets given by their IDs. A hole means that
// a series has none. The first put creates the file.
type spilledSums struct {
	directory string
	file      *os.File
	count     int
}

// put stores the digest of a series that has none yet.
func (f *spilledSums) put(id catalog.SeriesID, sum [sha256.Size]byte) (err error) {
	if f.file == nil {
		if f.file, err = lockedfs.CreateTemp(f.directory, "digest-"); err != nil {
			return fmt.Errorf("store the digests of ended series: %w", failure.OfDisk(err))
		}
	}
	if _, err := f.file.WriteAt(sum[:], int64(id)*sha256.Size); err != nil {
		return fmt.Errorf("store the digests of ended series: %w", failure.OfDisk(err))
	}
	f.count++
	return nil
}

func (f *spilledSums) get(id catalog.SeriesID) (sum [sha256.Size]byte, has bool, err error) {
	if f.file == nil {
		return sum, false, nil
	}
	if _, err := f.file.ReadAt(sum[:], int64(id)*sha256.Size); err != nil && !errors.Is(err, io.EOF) {
		return sum, false, fmt.Errorf("read the digests of ended series: %w", err)
	}
	return sum, sum != [sha256.Size]byte{}, nil
}

// close removes the file. If that fails, the next start does it.
func (f *spilledSums) close() {
	if f.file != nil {
		_ = f.file.Close()
		_ = lockedfs.Remove(f.file.Name())
	}
}
