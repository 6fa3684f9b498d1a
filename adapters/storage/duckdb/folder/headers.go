package folder

import (
	"errors"
	"io"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// ReadHeaders returns the headers of a database file, or as much of them as it has.
func ReadHeaders(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	headers := make([]byte, headerBytes)
	n, err := file.ReadAt(headers, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return headers[:n], nil
}

// WriteHeaders overwrites the headers of a database file that is not attached. They are durable on return.
func WriteHeaders(path string, headers []byte) error {
	file, err := lockedfs.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(headers, 0)
	return errors.Join(err, file.Sync(), file.Close())
}
