package process

import (
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// resultPipe reads the result of one statement from the standard output of a process, which stays open for the next
// one. DuckDB writes there directly, so nothing marks the end. But the whole result has been written once the process
// reports the outcome, and from then on an empty pipe is the end.
type resultPipe struct{ file *os.File }

// begin makes Read wait for data.
func (r resultPipe) begin() error { return r.file.SetReadDeadline(time.Time{}) }

// finish makes Read return io.EOF instead of waiting. It may run concurrently with Read.
func (r resultPipe) finish() error { return r.file.SetReadDeadline(time.Now()) }

// Read implements io.Reader.
func (r resultPipe) Read(b []byte) (int, error) {
	n, err := r.file.Read(b)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	raw, err := r.file.SyscallConn()
	if err != nil {
		return 0, err
	}
	// A file that supports deadlines does not block.
	if failed := raw.Control(func(fd uintptr) { n, err = unix.Read(int(fd), b) }); failed != nil {
		return 0, failed
	}
	if n == 0 || errors.Is(err, unix.EAGAIN) {
		return 0, io.EOF
	}
	return max(n, 0), err
}
