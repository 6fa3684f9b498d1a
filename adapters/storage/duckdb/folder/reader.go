package folder

import (
	"crypto/sha256"
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ErrDamaged means that a sealed file is missing, or does not have its size or checksum.
var ErrDamaged = errors.New("the file is missing or differs from its checksum")

// Reader reads a sealed file, which it opens on first use. It returns ErrDamaged in place of io.EOF if the content is
// wrong, and never more bytes than the file should have.
type Reader struct {
	path string
	want shard.SealedFile
	file *os.File
	hash hash.Hash
	read int64
	end  error // returned by all further reads
}

// ReadSealed returns a reader of a sealed file. The caller must close it.
func ReadSealed(f Dir, file shard.SealedFile) *Reader {
	return &Reader{path: f.Sealed(file), want: file, hash: sha256.New()}
}

// Read implements io.Reader. It closes the file at the end.
func (r *Reader) Read(b []byte) (n int, err error) {
	if r.end != nil {
		return 0, r.end
	}
	if r.file == nil {
		r.file, err = os.Open(r.path)
	}
	if err == nil {
		n, err = r.file.Read(b)
		r.hash.Write(b[:n])
		r.read += int64(n)
	}
	isComplete := r.read == r.want.Bytes
	switch {
	case errors.Is(err, fs.ErrNotExist), r.read > r.want.Bytes, errors.Is(err, io.EOF) && !isComplete,
		isComplete && [sha256.Size]byte(r.hash.Sum(nil)) != r.want.SHA256:
		n, err = 0, ErrDamaged // Without its last bytes, no receiver takes the file for complete.
	case err == nil:
		return n, nil
	}
	_ = r.Close() // It was only read.
	r.end = err
	return n, err
}

// Close closes the file, if it is open.
func (r *Reader) Close() error {
	file := r.file
	r.file, r.end = nil, fs.ErrClosed
	if file == nil {
		return nil
	}
	return file.Close()
}

// Concat returns the content of several files, one after the other. Closing it closes them all.
func Concat(files ...io.ReadCloser) io.ReadCloser {
	readers := make([]io.Reader, len(files))
	for i, f := range files {
		readers[i] = f
	}
	return concatenation{Reader: io.MultiReader(readers...), files: files}
}

type concatenation struct {
	io.Reader
	files []io.ReadCloser
}

// Close implements io.Closer.
func (c concatenation) Close() (err error) {
	for _, f := range c.files {
		err = errors.Join(err, f.Close())
	}
	return err
}
