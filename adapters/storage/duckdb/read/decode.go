package read

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// errTooMany aborts a read that exceeds its sample limit.
var errTooMany = errors.New("too many samples")

// loadChunks returns the chunks of selections, by selection and series, or nil if they have more than most samples.
func (s *Reader) loadChunks(ctx context.Context, selections []selection, most int64) ([][][]shardfile.Chunk, error) {
	chunks := perSeries[[]shardfile.Chunk](selections)
	err := s.eachChunk(ctx, selections, func(f *foundChunk) error {
		most -= int64(f.Count)
		if most < 0 {
			return errTooMany
		}
		if !f.isStable {
			f.Data = slices.Clone(f.Data)
		}
		chunks[f.selection][f.index] = append(chunks[f.selection][f.index], f.Chunk)
		return nil
	})
	if errors.Is(err, errTooMany) {
		return nil, nil
	}
	return chunks, err
}

// loadSamples returns the samples in the spans of selections, by selection and window, or nil if there are more than
// most. windows returns those of a selection.
func (s *Reader) loadSamples(
	ctx context.Context, selections []selection, most int64, windows func(*selection) []shardfile.Window,
) ([][]*cache.Block[rawdata.Column], error) {
	chunks, err := s.loadChunks(ctx, selections, most)
	if chunks == nil || err != nil {
		return nil, err
	}
	blocks := make([][]*cache.Block[rawdata.Column], len(selections))
	for i := 0; i < len(selections) && err == nil; i++ {
		blocks[i], err = selections[i].decode(windows(&selections[i]), func(k int) []shardfile.Chunk {
			return chunks[i][k]
		})
	}
	return blocks, err
}

// hull returns one window over all of the selection's, for samples that are not cached.
func (p *selection) hull() []shardfile.Window {
	all := p.windows()
	if len(all) < 2 {
		return all
	}
	last := all[len(all)-1]
	return []shardfile.Window{{Day: all[0].Day, Days: last.Day + last.Days - all[0].Day}}
}

// decoder holds the buffers for decoding chunks.
type decoder struct {
	sorter  shardfile.Sorter
	samples chunk.Samples
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// decode replaces the samples with those of a series' chunks, in order. It may skip samples between windows.
func (u *decoder) decode(chunks []shardfile.Chunk, windows rawdata.Windows) error {
	u.samples.Reset()
	return u.sorter.Append(&u.samples, chunks, windows)
}

// decode returns a block for each window. chunks returns the chunks of the k-th series.
func (p *selection) decode(
	windows []shardfile.Window, chunks func(k int) []shardfile.Chunk,
) ([]*cache.Block[rawdata.Column], error) {
	u, _ := decoders.Get().(*decoder)
	defer decoders.Put(u)
	items := byWindow[rawdata.Column](p, windows)
	for k := range p.ids {
		if err := u.decode(chunks(k), rawdata.Windows{}); err != nil {
			return nil, err
		}
		for w, window := range windows {
			in := u.samples.Between(window.Span().From, window.Span().To)
			items[w][k] = rawdata.NewColumn(in.Times, slices.Clone(in.Values))
		}
	}
	return blocksOf(p, windows, items), nil
}
