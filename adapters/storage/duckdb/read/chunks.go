package read

import (
	"context"
	"errors"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/cache"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// isRecent reports whether the chunks of a span need no statement. This package says that they are in memory, even
// if the cache has spilled them to its files.
func (p *selection) isRecent(s metric.Interval) bool {
	return p.recent.Has(cache.Version{Generation: p.durable, Changes: p.since.Changes}, s.From)
}

// splitAtRecent divides a span into the part that needs the files and the part whose chunks are in memory. Either may
// be empty. Chunks in memory are found by metric, so a selection of several metrics reads the files.
func (p *selection) splitAtRecent(s metric.Interval) (stored, recent metric.Interval) {
	switch {
	case p.isRecent(s):
		return metric.NoTime, s
	case len(p.metrics.ids) > 1 || !p.isRecent(metric.Interval{From: s.To, To: s.To}):
		return s, metric.NoTime
	}
	return metric.Interval{From: s.From, To: p.recent.From - 1}, metric.Interval{From: p.recent.From, To: s.To}
}

// foundChunk is a chunk of a selected series, narrowed to one of the selection's spans.
type foundChunk struct {
	shardfile.Chunk
	whole            metric.Interval // before it was narrowed
	selection, index int             // index is that of the series in the selection's ids
}

// eachChunk calls use with the chunks of selections, in any order, and records their sizes.
func (s *Reader) eachChunk(ctx context.Context, selections []selection, use func(*foundChunk) error) error {
	bytes := make([]float64, len(selections))
	err := s.readChunks(ctx, selections, func(f *foundChunk) error {
		bytes[f.selection] += float64(len(f.Data)+batchChunkBytes) * float64(f.summary().Samples) / float64(f.Count)
		return use(f)
	})
	for i := range selections {
		if err == nil {
			s.sizes.record(&selections[i], bytes[i])
		} else if errors.Is(err, errBatchFull) {
			s.sizes.record(&selections[i], 2*bytes[i]) // a guess, until a read is complete
		}
	}
	return err
}

// readChunks passes the recent chunks to use, and reads the others with one statement for each form of the heads and
// one for each sealed file.
func (s *Reader) readChunks(ctx context.Context, selections []selection, use func(*foundChunk) error) error {
	var statements [len(shardfile.Forms)]chunksStatement
	var sealed sealedParts
	f := &foundChunk{}
	for i := range selections {
		p := &selections[i]
		for _, whole := range p.spans {
			span, recent := p.splitAtRecent(whole)
			if !recent.IsEmpty() {
				f.selection = i
				if err := p.eachRecent(ctx, recent, f, use); err != nil {
					return err
				}
			}
			if span.IsEmpty() {
				s.recentHits.Add(1)
				continue
			}
			for _, form := range shardfile.Forms {
				if oldest, newest := p.extent.Generations(form, span); oldest <= newest {
					st, part := &statements[form], *p
					part.durable = min(p.durable, uint64(newest))
					st.add(&part, i, span)
					st.oldest = append(st.oldest, oldest)
				}
			}
			sealed.add(p, i, span, span)
		}
	}
	for _, file := range sealed.files {
		st := chunksStatement{fileParts: *file, oldest: make([]int64, len(file.parts))}
		if err := st.run(ctx, s.files, shardfile.AsChunks, use); err != nil {
			return err
		}
	}
	for _, form := range shardfile.Forms {
		if len(statements[form].parts) == 0 {
			continue
		}
		if err := statements[form].run(ctx, s.files, form, use); err != nil {
			return err
		}
	}
	return nil
}

// eachRecent sets f to each chunk in memory that has samples in span, and calls use.
func (p *selection) eachRecent(
	ctx context.Context, span metric.Interval, f *foundChunk, use func(*foundChunk) error,
) error {
	for k, id := range p.ids {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		f.index = k
		if err := p.eachRecentOf(id, span, f, use); err != nil {
			return err
		}
	}
	return nil
}

// eachRecentOf is eachRecent for one series.
func (p *selection) eachRecentOf(
	id catalog.SeriesID, span metric.Interval, f *foundChunk, use func(*foundChunk) error,
) error {
	return retryIfLost(p.recent.Each(shardfile.PlaceOf(p.metric, id), span, p.durable, &f.Chunk, func() error {
		return f.emit(span, use)
	}))
}

// retryIfLost turns the loss of a spilled file into the error after which the query is retried.
func retryIfLost(err error) error {
	if err != nil && errors.Is(err, spill.ErrLost) {
		return ErrRewritten
	}
	return err
}

// summary describes the samples of the chunk in its narrowed span.
func (f *foundChunk) summary() rawdata.Summary { return summaryOf(f.Count, f.whole, f.Interval) }

// summaryOf describes part of a chunk, assuming evenly spaced samples. If every part counted as the whole chunk, a
// reader could never find parts that are small enough.
func summaryOf(count int, whole, piece metric.Interval) rawdata.Summary {
	if piece != whole {
		count = int(math.Ceil(float64(count) * float64(piece.To-piece.From+1) / float64(whole.To-whole.From+1)))
	}
	return rawdata.Summary{Samples: count, First: piece.From, Last: piece.To}
}

// emit narrows the chunk to a span, and calls use unless the result is empty.
func (f *foundChunk) emit(span metric.Interval, use func(*foundChunk) error) error {
	f.whole = f.Interval
	f.Interval = f.Intersect(span)
	if f.IsEmpty() {
		return nil
	}
	return use(f)
}

// chunksStatement reads the runs of one form.
type chunksStatement struct {
	fileParts
	oldest []int64 // the first generation that each part needs
}

func (st *chunksStatement) run(
	ctx context.Context, files Files, form shardfile.Form, use func(*foundChunk) error,
) error {
	series := newFinder(st.parts)
	var f foundChunk
	return files.Stream(ctx, st.From, func() (string, []any) {
		return st.sql(form)
	}, form.Scanner(func(p *shardfile.Chunk) error {
		if !series.find(p.Of) {
			return nil
		}
		if part := &st.parts[series.selection]; st.hides(part, part.ids[series.index], p.Gen, p.Since) {
			return nil
		}
		f = foundChunk{Chunk: *p, selection: st.of[series.selection], index: series.index}
		return f.emit(st.parts[series.selection].spans[0], use)
	}))
}

func (st *chunksStatement) sql(form shardfile.Form) (text string, args []any) {
	var a parameters
	filter := chooseSeriesFilter(st.parts)
	members := make([]string, len(st.parts))
	for i := range st.parts {
		p := &st.parts[i]
		from, to := a.bind(p.spans[0].From), a.bind(p.spans[0].To)
		members[i] = "SELECT series_id + " + a.bind(seriesNumber(i, 0)) + ", " + form.Columns() + " FROM " +
			form.Table(st.catalog(p)) +
			" WHERE " + a.where(p, filter) + " AND gen >= " + a.bind(st.oldest[i]) + " AND until >= " + from +
			" AND since <= " + to
		if form == shardfile.AsPoints {
			members[i] += " AND " + shardfile.TimeSQL + " BETWEEN " + from + " AND " + to
		}
	}
	return union(members), a
}
