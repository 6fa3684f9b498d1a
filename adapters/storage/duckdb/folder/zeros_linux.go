package folder

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

const (
	// zerosFileMax bounds the files in which ReleaseZeros looks for zeros. In larger ones they are a small part.
	zerosFileMax = 64 << 20

	keepSize, punchHole = 1, 2 // of fallocate(2)
)

// ReleaseZeros punches holes for the all-zero pages at the end of blocks. In a small file they take more space than the
// data. They still read as zeros. The file must not be written to during the call. On file systems without sparse files
// it does nothing.
func (f Dir) ReleaseZeros(generation uint64) error {
	file, err := lockedfs.OpenFile(f.File(generation), os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("release zeros: %w", err)
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil || info.Size() > zerosFileMax {
		return err
	}
	for end := int64(headerBytes + BlockBytes); end <= info.Size(); end += BlockBytes {
		from, err := zerosBefore(file, end)
		if err != nil {
			return fmt.Errorf("release zeros: %w", err)
		}
		if err := punch(file, from, end); err != nil {
			return fmt.Errorf("release zeros: %w", err)
		}
	}
	return nil
}

// ReleaseBlocks punches holes for those of a file's blocks that are not used, under the conditions of ReleaseZeros.
func ReleaseBlocks(path string, blocks int64, used map[int64]bool) error {
	file, err := lockedfs.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("release blocks: %w", err)
	}
	defer func() { _ = file.Close() }()
	first := int64(0)
	for id := range blocks + 1 {
		if id < blocks && !used[id] {
			continue
		}
		if err := punch(file, headerBytes+first*BlockBytes, headerBytes+id*BlockBytes); err != nil {
			return fmt.Errorf("release blocks: %w", err)
		}
		first = id + 1
	}
	return nil
}

func punch(file *os.File, from, end int64) error {
	if from == end {
		return nil
	}
	err := syscall.Fallocate(int(file.Fd()), keepSize|punchHole, from, end-from)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// zerosBefore returns where the pages of zeros at the end of a block begin.
func zerosBefore(file io.ReaderAt, end int64) (from int64, err error) {
	var page, zeros [pageBytes]byte
	for from = end; from > end-BlockBytes; from -= pageBytes {
		if _, err := file.ReadAt(page[:], from-pageBytes); err != nil {
			return 0, err
		}
		if !bytes.Equal(page[:], zeros[:]) {
			break
		}
	}
	return from, nil
}
