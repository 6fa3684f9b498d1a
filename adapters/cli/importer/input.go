package importer

import (
	"bufio"
	"io"
	"math"
	"os"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// input is a file, or a pipe such as standard input.
type input struct {
	*samplefile.File
	path     string
	stream   bool             // it is a pipe that can be read only once
	appends  bool             // it is a pipe whose rows are appended
	modified metric.Timestamp // default timestamp
	saved    *tempFile        // the content of a pipe, or nil
	received *recording       // the same for a stream, or nil
	progress *cli.Progress
	counted  bool // whether the current pass counts toward progress

	relabeler *relabel.Relabeler
}

// openInput opens the file that the options name. A pipe is first saved in copies if it has a table or Parquet, or if
// it is to be read like a file.
func openInput(s *session, o samplefile.Options, copies pipeCopies, likeFile bool) (in *input, err error) {
	in = &input{path: o.Name, saved: copies[o.Name], modified: metric.Timestamp(time.Now().UnixMicro())}
	if in.saved != nil || !isPipe(in.path) {
		return in, in.openFile(s, o)
	}
	from := s.stdin
	if in.path != "-" { // It stays open until the process exits.
		if from, err = os.Open(in.path); err != nil {
			return nil, err
		}
	}
	save := func(content io.Reader) (func() (io.ReadCloser, error), error) {
		in.received.discard()
		in.saved, in.stream = &tempFile{}, false
		copies[in.path] = in.saved
		_, err := io.Copy(in.saved, content)
		return in.open, err
	}
	buffered := bufio.NewReader(from)
	if likeFile || isParquet(buffered) {
		if _, err := save(buffered); err != nil {
			return in, err
		}
		return in, in.openFile(s, o)
	}
	in.stream, in.appends, in.progress = true, true, cli.NewProgress(s.stderr, -1)
	in.received = &recording{path: in.path}
	in.File, err = samplefile.Stream(io.TeeReader(buffered, in.received), o, save)
	return in, err
}

// isPipe reports whether a file cannot be read again.
func isPipe(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err != nil || !info.Mode().IsRegular()
}

func isParquet(content *bufio.Reader) bool {
	magic, _ := content.Peek(len(samplefile.ParquetMagic)) // reading the input encounters an error again
	return string(magic) == samplefile.ParquetMagic
}

// openFile opens a regular file, or the copy of a pipe.
func (in *input) openFile(s *session, o samplefile.Options) error {
	size := int64(-1)
	if in.saved == nil {
		info, err := os.Stat(in.path)
		if err != nil {
			return err
		}
		if in.modified, err = metric.TimestampOf(info.ModTime()); err != nil {
			return err
		}
		size = info.Size()
	}
	content, err := in.open()
	if err != nil {
		return err
	}
	hasParquet := isParquet(bufio.NewReader(content))
	_ = content.Close() // only read
	if hasParquet {
		in.progress = cli.NewProgress(s.stderr, -1)
		return in.openParquet(o)
	}
	in.progress = cli.NewProgress(s.stderr, size)
	in.File, err = samplefile.Open(in.open, o)
	return err
}

func (in *input) openParquet(o samplefile.Options) (err error) {
	var file *os.File
	if in.saved != nil {
		file = in.saved.file
	} else if file, err = os.Open(in.path); err != nil {
		return err
	}
	if in.File, err = samplefile.OpenParquet(file, o); err != nil {
		_ = file.Close() // only read
	}
	return err
}

func (in *input) open() (io.ReadCloser, error) {
	if in.saved != nil {
		return io.NopCloser(io.NewSectionReader(in.saved, 0, math.MaxInt64)), nil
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
