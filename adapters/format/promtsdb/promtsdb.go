// Package promtsdb reads the data directory of a Prometheus server: its blocks, and the log of the last hours. It only reads, and the
// server may go on: what it deletes meanwhile stays readable, because everything is opened at the beginning.
//
// block.go reads blocks with Prometheus' packages for their files. log.go reads the records of a log, whose package would bring much
// with it, and recent.go what they mean.
package promtsdb

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/tombstones"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// heldMax is how many samples of a series are passed on at once.
	heldMax = 20_000
	// Damaged is the code of an error that says that a part is damaged.
	Damaged = "damaged_history"
	// openAttemptsMax is how often a directory is opened that changes meanwhile.
	openAttemptsMax = 5
)

// Series is a part of a series. Who gets it keeps it.
type Series struct {
	Labels     labels.Labels
	Samples    []prompb.Sample
	Histograms []prompb.Histogram
}

// Cut leaves the samples between two times, which both count, and returns how many these are.
func (s *Series) Cut(from, to int64) int {
	s.Samples = slices.DeleteFunc(s.Samples, func(one prompb.Sample) bool { return one.Timestamp < from || one.Timestamp > to })
	s.Histograms = slices.DeleteFunc(s.Histograms, func(one prompb.Histogram) bool { return one.Timestamp < from || one.Timestamp > to })
	return len(s.Samples) + len(s.Histograms)
}

// Part is a part of what a server has stored.
type Part interface {
	// Name is that of the file or directory.
	Name() string
	// Begin is the time from which on all samples are, in milliseconds since 1970.
	Begin() int64
	// End is the time before which all samples are, likewise.
	End() int64
	// Size is how many bytes Each reads.
	Size() int64
	// Each passes all samples on. read gets how many bytes were read since the last call. An error with the code Damaged says
	// that the rest of the part can't be read.
	Each(ctx context.Context, use func(Series) error, read func(bytes int64)) error
	// Close closes the files.
	Close() error
}

// Open opens the parts of a data directory: those that begin later stand later.
func Open(path string) (parts []Part, err error) {
	for attempt := range openAttemptsMax {
		if parts, err = open(path, attempt == openAttemptsMax-1); !errors.Is(err, fs.ErrNotExist) {
			break // else the server has deleted something that it has replaced
		}
	}
	switch {
	case err != nil:
		return nil, err
	case len(parts) == 0:
		return nil, fault.Newf(fault.Invalid, "invalid_file",
			"%s has neither blocks nor the directory wal; expected the data directory of Prometheus, which its flag --storage.tsdb.path names", path)
	}
	return parts, nil
}

// open opens the parts. It returns fs.ErrNotExist if a block lacks a file; the last attempt takes such a block as damaged.
func open(path string, last bool) (parts []Part, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, Close(parts))
			parts = nil
		}
	}()
	late, err := openRecent(path, lateFolder) // first the logs: what leaves them is in a block
	if err != nil {
		return nil, err
	}
	if late != nil {
		parts = append(parts, late)
	}
	recent, err := openRecent(path, logFolder)
	if err != nil {
		return parts, err
	}
	if recent != nil {
		defer func() { parts = append(parts, recent) }()
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return parts, err
	}
	replaced := map[string]bool{}
	var blocks []*block
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(path, e.Name(), metaFile))
		if len(e.Name()) != idLength || errors.Is(err, fs.ErrNotExist) || !e.IsDir() {
			continue // unfinished, or something else
		}
		b := &block{path: filepath.Join(path, e.Name())}
		if err == nil {
			err = json.Unmarshal(text, &b.meta)
		}
		if blocks = append(blocks, b); err != nil {
			b.failure = fmt.Errorf("%s: %w", metaFile, err)
			b.meta.MinTime, b.meta.MaxTime = math.MinInt64, math.MaxInt64 // which are not known
			continue
		}
		for _, of := range b.meta.Compaction.Parents {
			replaced[of.ID] = true
		}
	}
	slices.SortFunc(blocks, func(a, b *block) int { return cmp.Compare(a.meta.MinTime, b.meta.MinTime) })
	for _, b := range blocks {
		if replaced[b.Name()] {
			continue
		}
		parts = append(parts, b)
		if b.failure != nil {
			continue
		}
		err := b.open()
		if errors.Is(err, fs.ErrNotExist) && !last {
			return parts, err
		}
		if err == nil && recent != nil && len(b.meta.Compaction.Hints) == 0 {
			recent.from = max(recent.from, b.meta.MaxTime) // of a damaged block the log may have samples
		}
	}
	return parts, nil
}

// Close closes parts.
func Close(parts []Part) error {
	errs := make([]error, len(parts))
	for i, p := range parts {
		errs[i] = p.Close()
	}
	return errors.Join(errs...)
}

// damaged is the error of a part that cannot be read.
func damaged(p Part, why any) error {
	return fault.Newf(fault.Internal, Damaged, "%s is damaged: %v", p.Name(), why)
}

// isDeleted reports whether samples of a time were deleted.
func isDeleted(at int64, deleted tombstones.Intervals) bool {
	for _, d := range deleted {
		if d.InBounds(at) {
			return true
		}
	}
	return false
}
