// Package promtsdb reads the data directory of a Prometheus server: its blocks and its WAL. It never writes, and the
// server may keep running: all files are opened up front, so those that the server deletes in the meantime stay
// readable.
//
// block.go reads blocks with Prometheus' own packages. segment.go reads WAL records, because Prometheus' package for
// that has many dependencies, and wal.go interprets them.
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
	// bufferedMax is how many samples of a series are passed to the callback at once.
	bufferedMax = 20_000
	// Damaged is the error code for a corrupt part.
	Damaged = "damaged_history"
	// openAttemptsMax bounds the attempts to open a directory that changes concurrently.
	openAttemptsMax = 5
)

// ErrDownsampled is the error of Part.Each for a Thanos block that has aggregates instead of samples.
var ErrDownsampled = errors.New("the block is downsampled")

// Series holds some of the samples of a series. The receiver owns it.
type Series struct {
	Labels     labels.Labels
	Samples    []prompb.Sample
	Histograms []prompb.Histogram
	// External has the external labels of a Thanos block. All its series share the map.
	External map[string]string
}

// Cut keeps the samples between from and to, inclusive, and returns their number.
func (s *Series) Cut(from, to int64) int {
	s.Samples = slices.DeleteFunc(s.Samples, func(one prompb.Sample) bool {
		return one.Timestamp < from || one.Timestamp > to
	})
	s.Histograms = slices.DeleteFunc(s.Histograms, func(one prompb.Histogram) bool {
		return one.Timestamp < from || one.Timestamp > to
	})
	return len(s.Samples) + len(s.Histograms)
}

// Part is a block or a write-ahead log of the server.
type Part interface {
	// Name returns the name of the file or directory.
	Name() string
	// Begin returns the inclusive lower bound of the timestamps, in Unix milliseconds.
	Begin() int64
	// End returns the exclusive upper bound of the timestamps, in Unix milliseconds.
	End() int64
	// Size returns how many bytes Each reads.
	Size() int64
	// Each passes all samples to use. read receives the number of bytes read since its last call. An error with the
	// code Damaged means that the rest of the part cannot be read.
	Each(ctx context.Context, use func(Series) error, read func(bytes int64)) error
	// EachLabels passes the labels of all series to use, without decoding samples.
	EachLabels(ctx context.Context, use func(labels.Labels)) error
	// Close closes the files.
	Close() error
}

// Open opens the parts of a data directory, ordered by start time.
func Open(path string) (parts []Part, err error) {
	for attempt := range openAttemptsMax {
		if parts, err = open(path, attempt == openAttemptsMax-1); !errors.Is(err, fs.ErrNotExist) {
			break // otherwise the server has just replaced and deleted a file
		}
	}
	switch {
	case err != nil:
		return nil, err
	case len(parts) == 0:
		return nil, fault.Newf(fault.Invalid, "invalid_file",
			"%s has neither blocks nor the directory wal; expected the data directory of Prometheus, "+
				"which its flag --storage.tsdb.path names", path)
	}
	return parts, nil
}

// open opens the parts. It returns fs.ErrNotExist if a block lacks a file; the last attempt treats such a block as
// damaged.
func open(path string, last bool) (parts []Part, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, Close(parts))
			parts = nil
		}
	}()
	wbl, err := openWAL(path, wblDir) // logs first: what is truncated from them is in a block
	if err != nil {
		return nil, err
	}
	if wbl != nil {
		parts = append(parts, wbl)
	}
	wal, err := openWAL(path, walDir)
	if err != nil {
		return parts, err
	}
	if wal != nil {
		defer func() { parts = append(parts, wal) }()
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return parts, err
	}
	replaced := map[string]bool{}
	var blocks []*block
	for _, e := range entries {
		b := &block{path: filepath.Join(path, e.Name())}
		text, err := os.ReadFile(filepath.Join(b.path, metaFile))
		if !b.exists() {
			continue // unfinished, just deleted, or something else
		}
		if err == nil {
			err = json.Unmarshal(text, &b.meta)
		}
		blocks = append(blocks, b)
		if err != nil {
			b.failure = fmt.Errorf("%s: %w", metaFile, err)
			b.meta.MinTime, b.meta.MaxTime = math.MinInt64, math.MaxInt64 // unknown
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
		if err == nil && wal != nil && len(b.meta.Compaction.Hints) == 0 {
			wal.from = max(wal.from, b.meta.MaxTime) // the WAL may still have samples of a damaged block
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

// damaged returns the error for a part that cannot be read.
func damaged(p Part, why any) error {
	return fault.Newf(fault.Internal, Damaged, "%s is damaged: %v", p.Name(), why)
}

// isDeleted reports whether a tombstone covers the timestamp.
func isDeleted(at int64, deleted tombstones.Intervals) bool {
	for _, d := range deleted {
		if d.InBounds(at) {
			return true
		}
	}
	return false
}
