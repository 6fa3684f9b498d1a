package promtsdb

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	logFolder = "wal"
	// lateFolder is the log of samples that came out of order.
	lateFolder       = "wbl"
	checkpointPrefix = "checkpoint."
)

// recent is the log of a server: what is in no block yet, and some of what is. Its memory grows with the series in it.
type recent struct {
	name  string
	files []logFile
	in    *records
	from  int64 // blocks have what came in order before it
}

type logFile struct {
	*os.File
	grows  bool // the server writes to it
	listed bool // only its series count
}

// openRecent opens the log with this name. It returns nil if there is none.
func openRecent(path, name string) (_ *recent, err error) {
	r := &recent{name: name, from: math.MinInt64}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	entries, err := os.ReadDir(filepath.Join(path, logFolder))
	if err == nil && name == lateFolder {
		_, err = os.Stat(filepath.Join(path, name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(path)
		return nil, err
	} else if err != nil {
		return nil, err
	}
	// The newest checkpoint has what is still needed of the files before it.
	first, checkpoint := 0, ""
	for _, e := range entries {
		if text, ok := strings.CutPrefix(e.Name(), checkpointPrefix); ok {
			if number, err := strconv.Atoi(text); err == nil && number >= first {
				first, checkpoint = number, e.Name()
			}
		}
	}
	if checkpoint != "" {
		if err := r.add(filepath.Join(path, logFolder, checkpoint), 0); err != nil {
			return nil, err
		}
		first++
	}
	if err := r.add(filepath.Join(path, logFolder), first); err != nil {
		return nil, err
	}
	if name == lateFolder { // its series are in the other one
		for i := range r.files {
			r.files[i].listed = true
		}
		if err := r.add(filepath.Join(path, name), 0); err != nil {
			return nil, err
		}
	}
	r.in, err = newRecords()
	return r, err
}

// add opens the files of a folder, from a number on.
func (r *recent) add(folder string, first int) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	numbers := map[int]string{}
	for _, e := range entries {
		if number, err := strconv.Atoi(e.Name()); err == nil && number >= first {
			numbers[number] = e.Name()
		}
	}
	for _, number := range slices.Sorted(maps.Keys(numbers)) {
		f, err := os.Open(filepath.Join(folder, numbers[number]))
		if err != nil {
			return err
		}
		r.files = append(r.files, logFile{File: f})
	}
	if len(numbers) > 0 {
		r.files[len(r.files)-1].grows = true
	}
	return nil
}

// Name implements Part.
func (r *recent) Name() string { return r.name }

// Begin implements Part.
func (r *recent) Begin() int64 { return r.from }

// End implements Part.
func (r *recent) End() int64 { return math.MaxInt64 }

// Size implements Part.
func (r *recent) Size() int64 {
	size := int64(0)
	for _, f := range r.files {
		if info, err := f.Stat(); err == nil { // it is only for the progress
			size += info.Size()
		}
	}
	return 2 * size
}

// Close implements Part.
func (r *recent) Close() error {
	errs := make([]error, len(r.files))
	for i, f := range r.files {
		errs[i] = f.Close()
	}
	return errors.Join(errs...)
}

// Each implements Part. It reads the log twice: a deletion also holds for samples before it.
func (r *recent) Each(ctx context.Context, use func(Series) error, read func(int64)) error {
	g := newGatherer(use)
	listed := r.pass(ctx, r.files, g.learn, read)
	if listed != nil && fault.From(listed).Code() != Damaged {
		return listed
	}
	own := slices.DeleteFunc(slices.Clone(r.files), func(f logFile) bool { return f.listed })
	err := r.pass(ctx, own, func(text []byte) error { return g.gather(text, r.from) }, read)
	if err != nil && fault.From(err).Code() != Damaged {
		return err
	}
	if err := g.flush(); err != nil {
		return err
	}
	return cmp.Or(listed, err)
}

// pass passes the records of files on.
func (r *recent) pass(ctx context.Context, files []logFile, use func(text []byte) error, read func(int64)) error {
	for _, f := range files {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		r.in.restart(f)
		for {
			text, err := r.in.next()
			if errors.Is(err, io.EOF) || errors.Is(err, errTorn) && f.grows {
				break
			}
			if err == nil {
				err = use(text)
			}
			if used, ok := errors.AsType[usedError](err); ok {
				return used.error
			}
			if err != nil {
				return damaged(r, filepath.Base(f.Name())+": "+err.Error())
			}
			read(int64(len(text)))
			if err := ctx.Err(); err != nil {
				return err
			}
		}
	}
	return nil
}
