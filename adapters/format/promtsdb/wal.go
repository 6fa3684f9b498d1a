package promtsdb

import (
	"bufio"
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

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/wlog"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	walDir = "wal"
	// wblDir holds the log of out-of-order samples.
	wblDir           = "wbl"
	checkpointPrefix = "checkpoint."
	readBytes        = 128 << 10
)

// writeAheadLog is a log of the server: the samples that are in no block yet, and some that are. Its memory use grows
// with the number of series.
type writeAheadLog struct {
	name  string
	files []segment
	from  int64 // in-order samples before this are in blocks
}

type segment struct {
	*os.File
	active     bool // the server is writing to it
	seriesOnly bool // only its series records are used
}

// openWAL opens the log with the given name. It returns nil if there is none.
func openWAL(path, name string) (_ *writeAheadLog, err error) {
	r := &writeAheadLog{name: name, from: math.MinInt64}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	entries, err := os.ReadDir(filepath.Join(path, walDir))
	if err == nil && name == wblDir {
		_, err = os.Stat(filepath.Join(path, name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(path)
		return nil, err
	} else if err != nil {
		return nil, err
	}
	// The newest checkpoint holds what is still needed from the segments before it.
	first, checkpoint := 0, ""
	for _, e := range entries {
		if text, ok := strings.CutPrefix(e.Name(), checkpointPrefix); ok {
			if number, err := strconv.Atoi(text); err == nil && number >= first {
				first, checkpoint = number, e.Name()
			}
		}
	}
	if checkpoint != "" {
		if err := r.add(filepath.Join(path, walDir, checkpoint), 0); err != nil {
			return nil, err
		}
		first++
	}
	if err := r.add(filepath.Join(path, walDir), first); err != nil {
		return nil, err
	}
	if name == wblDir { // its series records are in the WAL
		for i := range r.files {
			r.files[i].seriesOnly = true
		}
		if err := r.add(filepath.Join(path, name), 0); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// add opens the segments in a directory, starting at number first.
func (r *writeAheadLog) add(folder string, first int) error {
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
		r.files = append(r.files, segment{File: f})
	}
	if len(numbers) > 0 {
		r.files[len(r.files)-1].active = true
	}
	return nil
}

// Name implements Part.
func (r *writeAheadLog) Name() string { return r.name }

// Begin implements Part.
func (r *writeAheadLog) Begin() int64 { return r.from }

// End implements Part.
func (r *writeAheadLog) End() int64 { return math.MaxInt64 }

// Size implements Part.
func (r *writeAheadLog) Size() int64 {
	size := int64(0)
	for _, f := range r.files {
		if info, err := f.Stat(); err == nil { // only used to report progress
			size += info.Size()
		}
	}
	return 2 * size
}

// Close implements Part.
func (r *writeAheadLog) Close() error {
	errs := make([]error, len(r.files))
	for i, f := range r.files {
		errs[i] = f.Close()
	}
	return errors.Join(errs...)
}

// Each implements Part. It reads the log twice, because a tombstone also applies to the samples before it.
func (r *writeAheadLog) Each(ctx context.Context, use func(Series) error, read func(int64)) error {
	g := newGatherer(use)
	listed := r.eachRecord(ctx, r.files, g.readSeries, read)
	if listed != nil && fault.From(listed).Code() != Damaged {
		return listed
	}
	own := slices.DeleteFunc(slices.Clone(r.files), func(f segment) bool { return f.seriesOnly })
	err := r.eachRecord(ctx, own, func(text []byte) error { return g.gather(text, r.from) }, read)
	if err != nil && fault.From(err).Code() != Damaged {
		return err
	}
	if err := g.flush(); err != nil {
		return err
	}
	return cmp.Or(listed, err)
}

// EachLabels implements Part, in the order in which the series began.
func (r *writeAheadLog) EachLabels(ctx context.Context, use func(labels.Labels)) error {
	g := newGatherer(nil)
	err := r.eachRecord(ctx, r.files, g.readSeries, func(int64) {})
	for _, ref := range slices.Sorted(maps.Keys(g.series.byRef)) {
		use(g.series.byRef[ref].labels)
	}
	return err
}

// eachRecord calls use for each record in files.
func (r *writeAheadLog) eachRecord(
	ctx context.Context, files []segment, use func(text []byte) error, read func(int64),
) error {
	for _, f := range files {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		in := &endReader{from: bufio.NewReaderSize(f, readBytes)}
		records := wlog.NewReader(in)
		for records.Next() {
			text := records.Record()
			err := use(text)
			if used, ok := errors.AsType[callbackError](err); ok {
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
		// A server that runs, or has crashed, may have written only a part of its last record.
		if err := records.Err(); err != nil && (!f.active || !in.ended) {
			return damaged(r, filepath.Base(f.Name())+": "+err.Error())
		}
	}
	return nil
}

// endReader notes that a read has reached the end, by which a torn record differs from a damaged one.
type endReader struct {
	from  io.Reader
	ended bool
}

func (r *endReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.ended = errors.Is(err, io.EOF)
	return n, err
}
