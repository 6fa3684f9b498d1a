package promtsdb

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/fileutil"
	"github.com/prometheus/prometheus/tsdb/index"
	"github.com/prometheus/prometheus/tsdb/tombstones"
)

const (
	metaFile = "meta.json"
	idLength = 26 // of a block's name
)

// block is an immutable directory with the samples of some hours or weeks.
type block struct {
	path string
	meta struct {
		MinTime, MaxTime int64
		Compaction       struct {
			Hints   []string // set on out-of-order and other partial blocks
			Sources []string
			Parents []struct {
				ID string `json:"ulid"`
			}
		}
		Thanos struct {
			Labels     map[string]string
			Downsample struct{ Resolution int64 }
		}
	}
	index   *fileutil.MmapFile
	chunks  *chunks.Reader
	deleted tombstones.Reader
	failure error // why it could not be opened
}

// IsBlock reports whether a part is a block, whose name is the same wherever it is copied to.
func IsBlock(p Part) bool { return len(p.Name()) == idLength }

// exists reports whether the path is a block, even a damaged one, or a symbolic link to one.
func (b *block) exists() bool {
	if info, err := os.Stat(b.path); (err == nil && !info.IsDir()) || len(b.Name()) != idLength {
		return false
	}
	_, metaErr := os.Stat(filepath.Join(b.path, metaFile))
	_, chunksErr := os.Stat(filepath.Join(b.path, "chunks"))
	return !errors.Is(metaErr, fs.ErrNotExist) || chunksErr == nil
}

// open opens the files. The index is not parsed until Each, because the indexes of all blocks would take a lot of
// memory.
func (b *block) open() error {
	var err error
	if b.index, err = fileutil.OpenMmapFile(filepath.Join(b.path, "index")); err == nil {
		if b.chunks, err = chunks.NewDirReader(filepath.Join(b.path, "chunks"), nil); err == nil {
			b.deleted, _, err = tombstones.ReadTombstones(b.path)
		}
	}
	b.failure = err
	return err
}

// Name implements Part.
func (b *block) Name() string { return filepath.Base(b.path) }

// Begin implements Part.
func (b *block) Begin() int64 { return b.meta.MinTime }

// End implements Part.
func (b *block) End() int64 { return b.meta.MaxTime }

// Size implements Part.
func (b *block) Size() int64 {
	if b.failure != nil {
		return 0
	}
	return b.chunks.Size()
}

// Close implements Part.
func (b *block) Close() (err error) {
	if b.index != nil {
		err = b.index.Close()
	}
	if b.chunks != nil {
		err = errors.Join(err, b.chunks.Close())
	}
	return err
}

// mapped adapts a memory-mapped file to package index.
type mapped []byte

func (m mapped) Len() int                    { return len(m) }
func (m mapped) Range(start, end int) []byte { return m[start:end] }

// callbackError wraps an error from the callback that receives samples.
type callbackError struct{ error }

// Each implements Part.
func (b *block) Each(ctx context.Context, use func(Series) error, read func(int64)) error {
	if b.meta.Thanos.Downsample.Resolution > 0 {
		return ErrDownsampled
	}
	return b.withIndex(ctx, func(r *index.Reader, all index.Postings) error { return b.each(ctx, r, all, use, read) })
}

// EachLabels implements Part.
func (b *block) EachLabels(ctx context.Context, use func(labels.Labels)) error {
	return b.withIndex(ctx, func(r *index.Reader, all index.Postings) error {
		var builder labels.ScratchBuilder
		for all.Next() {
			if err := errors.Join(ctx.Err(), r.Series(all.At(), &builder, nil)); err != nil {
				return err
			}
			use(builder.Labels())
		}
		return all.Err()
	})
}

// withIndex calls visit with the index and all its series, and reports failures as damage.
func (b *block) withIndex(ctx context.Context, visit func(*index.Reader, index.Postings) error) (err error) {
	defer func() {
		if found := recover(); found != nil { // Prometheus' packages trust the lengths in files
			err = damaged(b, found)
		}
	}()
	err = b.readIndex(ctx, visit)
	if used, ok := errors.AsType[callbackError](err); ok {
		return used.error
	}
	if err != nil && ctx.Err() == nil {
		return damaged(b, err)
	}
	return err
}

func (b *block) readIndex(ctx context.Context, visit func(*index.Reader, index.Postings) error) error {
	if b.failure != nil {
		return b.failure
	}
	r, err := index.NewReader(mapped(b.index.Bytes()), index.DecodePostingsRaw)
	if err != nil {
		return err
	}
	all, err := r.Postings(ctx, "", "")
	if err != nil {
		return err
	}
	return visit(r, all)
}

func (b *block) each(
	ctx context.Context, r *index.Reader, all index.Postings, use func(Series) error, read func(int64),
) error {
	var (
		builder labels.ScratchBuilder
		metas   []chunks.Meta
		values  chunkenc.Iterator
	)
	external := b.external()
	for all.Next() {
		if err := r.Series(all.At(), &builder, &metas); err != nil {
			return err
		}
		deleted, err := b.deleted.Get(all.At())
		if err != nil {
			return err
		}
		s := Series{Labels: builder.Labels(), External: external}
		for i, m := range metas {
			chunk, _, err := b.chunks.ChunkOrIterable(m)
			if err != nil {
				return err
			}
			if s.Samples == nil && chunk.Encoding() == chunkenc.EncXOR {
				s.Samples = make([]prompb.Sample, 0,
					min(chunk.NumSamples()*(len(metas)-i), bufferedMax+chunk.NumSamples()))
			}
			values = chunk.Iterator(values)
			if err := s.add(values, deleted); err != nil {
				return err
			}
			read(int64(len(chunk.Bytes())))
			if len(s.Samples)+len(s.Histograms) >= bufferedMax || i == len(metas)-1 {
				if err := use(s); err != nil {
					return callbackError{err}
				}
				s.Samples, s.Histograms = nil, nil
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return all.Err()
}

// add adds the samples of a chunk that were not deleted.
func (s *Series) add(values chunkenc.Iterator, deleted tombstones.Intervals) error {
	for {
		kind := values.Next()
		if kind == chunkenc.ValNone {
			return values.Err()
		}
		if at := values.AtT(); len(deleted) > 0 && isDeleted(at, deleted) {
			continue
		}
		switch kind {
		case chunkenc.ValNone: // returned above
		case chunkenc.ValFloat:
			at, value := values.At()
			s.Samples = append(s.Samples, prompb.Sample{Timestamp: at, Value: value})
		case chunkenc.ValHistogram:
			at, h := values.AtHistogram(nil)
			s.Histograms = append(s.Histograms, prompb.FromIntHistogram(at, h))
		case chunkenc.ValFloatHistogram:
			at, h := values.AtFloatHistogram(nil)
			s.Histograms = append(s.Histograms, prompb.FromFloatHistogram(at, h))
		}
	}
}
