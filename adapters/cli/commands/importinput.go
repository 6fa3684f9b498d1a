package commands

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// input is a file, or a stream such as standard input, which can be read only once.
type input struct {
	*samplefile.File
	path     string
	stream   bool
	modified metric.Timestamp // default timestamp
	isCopy   bool             // of a stream, in spool
	spool    tempFile
	progress *cli.Progress
	counted  bool // whether the current pass counts toward progress

	relabeler *relabel.Relabeler
}

// openInput opens the file that the options name. With rereadable, a stream is first copied to a temporary file.
func openInput(s *session, o samplefile.Options, rereadable bool) (in *input, err error) {
	in = &input{path: o.Name, stream: true, modified: metric.Timestamp(time.Now().UnixMicro())}
	from, size := s.stdin, int64(-1)
	if in.path != "-" {
		file, err := os.Open(in.path)
		if err != nil {
			return nil, err
		}
		defer func() {
			if !in.stream {
				err = errors.Join(err, file.Close())
			}
		}()
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		from = file
		if info.Mode().IsRegular() { // otherwise a pipe, which stays open until the process exits
			in.stream, size = false, info.Size()
			if in.modified, err = metric.TimestampOf(info.ModTime()); err != nil {
				return nil, err
			}
		}
	}
	buffered := bufio.NewReader(from)
	magic, _ := buffered.Peek(len(samplefile.ParquetMagic)) // reading the input encounters an error again
	isParquet := string(magic) == samplefile.ParquetMagic
	if in.stream && (rereadable || isParquet) {
		in.stream = false
		in.isCopy = true
		if size, err = io.Copy(&in.spool, buffered); err != nil {
			return in, err
		}
	}
	if isParquet {
		in.progress = cli.NewProgress(s.stderr, -1)
		return in, in.openParquet(o)
	}
	in.progress = cli.NewProgress(s.stderr, size)
	if in.stream {
		in.File, err = samplefile.Stream(buffered, o)
	} else {
		in.File, err = samplefile.Open(in.open, o)
	}
	return in, err
}

func (in *input) openParquet(o samplefile.Options) (err error) {
	file := in.spool.file
	if file == nil {
		if file, err = os.Open(in.path); err != nil {
			return err
		}
	}
	if in.File, err = samplefile.OpenParquet(file, o); err != nil {
		_ = file.Close() // only read
	}
	return err
}

func (in *input) open() (io.ReadCloser, error) {
	if in.isCopy {
		return io.NopCloser(io.NewSectionReader(&in.spool, 0, math.MaxInt64)), nil
	}
	file, err := os.Open(in.path)
	if err != nil || !in.counted {
		return file, err
	}
	return struct {
		io.Reader
		io.Closer
	}{in.progress.Reader(file), file}, nil
}

// tempFile is created by the first write. It has no name, so it goes with the process, however that ends.
type tempFile struct{ file *os.File }

// Write implements io.Writer.
func (t *tempFile) Write(data []byte) (n int, err error) {
	if t.file == nil {
		err = t.createUnnamed()
	}
	if err == nil {
		n, err = t.file.Write(data)
	}
	if err != nil {
		return n, fmt.Errorf("write a temporary file, whose directory TMPDIR selects: %w", err)
	}
	return n, nil
}

func (t *tempFile) createUnnamed() (err error) {
	if t.file, err = os.CreateTemp("", "raftmetrics-import-"); err != nil {
		return err
	}
	return os.Remove(t.file.Name())
}

// ReadAt implements io.ReaderAt.
func (t *tempFile) ReadAt(data []byte, offset int64) (int, error) {
	if t.file == nil {
		return 0, io.EOF
	}
	return t.file.ReadAt(data, offset)
}

func (t *tempFile) close() { _ = t.file.Close() } // It may not exist, and nothing is lost.
