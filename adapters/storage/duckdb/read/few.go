package read

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// fewColumns and fewSamples bound what one statement of fetchFew reads: columns, one per series and window, and
	// rows.
	fewColumns = 256
	fewSamples = 1 << 17
)

// fetchFew reads and caches the missing windows of metrics with few samples, such as those with few series, batching
// several metrics per statement. The overhead of a statement over all files exceeds the cost of reading so little, so
// it pays neither to count the samples first nor to wait for a second query. Windows that are too large remain missing.
func (s *Reader) fetchFew(ctx context.Context, w *lookup[rawdata.Column], selections []selection) error {
	most := s.fewSamples()
	if most == 0 {
		return nil
	}
	missing, of := w.missingSelections(selections)
	next := fewRead{}
	for len(missing) > 0 {
		n := 1
		for n < len(missing) && missing[n].query.Metric() == missing[0].query.Metric() {
			n++
		}
		columns, samples := columnsMax(missing[:n]), estimateSamples(missing[:n])
		if columns <= fewColumns && samples <= most && !s.knownTooLarge(missing[:n]) {
			if next.columns+columns > fewColumns || next.samples+samples > most {
				if err := s.readFew(ctx, w, next, most); err != nil {
					return err
				}
				next = fewRead{}
			}
			next.gaps, next.of = append(next.gaps, missing[:n]...), append(next.of, of[:n]...)
			next.columns, next.samples = next.columns+columns, next.samples+samples
		}
		missing, of = missing[n:], of[n:]
	}
	return s.readFew(ctx, w, next, most)
}

// fewSamples returns the bound for the samples of one statement.
func (s *Reader) fewSamples() int64 { return min(fewSamples, s.cacheBytesMax/8/sampleBytes) }

// fewRead describes what one statement reads.
type fewRead struct {
	gaps             []selection
	of               []int // their indexes in the query's selections
	columns, samples int64
}

// estimateSamples estimates the samples in the selections' first spans, assuming that all series of a file have equally
// many.
func estimateSamples(selections []selection) (n int64) {
	for i := range selections {
		p := &selections[i]
		n += int64(p.extent.EstimateRows(p.spans[0]) * float64(len(p.ids)) / float64(max(1, len(p.ids),
			p.view.Series().Stored())))
	}
	return n
}

// samplesLimit returns the read limit for an estimated number of samples.
func samplesLimit(about int64) int64 { return 2*about + 1024 }

func (s *Reader) readFew(ctx context.Context, w *lookup[rawdata.Column], what fewRead, most int64) error {
	if len(what.gaps) == 0 {
		return nil
	}
	most = min(most, samplesLimit(what.samples))
	release, ok := s.cache.Reserve(most * sampleBytes)
	if !ok {
		return nil
	}
	defer release()
	files := gather(what.gaps)
	together := make([]selection, len(files))
	for i := range files {
		together[i] = files[i].selection
	}
	chunks, err := s.loadChunks(ctx, together, most)
	if err != nil {
		return err
	}
	for i := range chunks {
		for _, n := range files[i].of {
			gap := &what.gaps[n]
			blocks, err := gap.decode(gap.windows(), func(k int) []shardfile.Chunk {
				at, _ := slices.BinarySearch(files[i].ids, gap.ids[k])
				return chunks[i][at]
			})
			if err == nil {
				err = w.fill(s, gap, what.of[n], gap.windows(), blocks)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// fileRead is what a statement reads from one file in one time range, on behalf of several selections.
type fileRead struct {
	selection
	of []int // indexes of the selections
}

// gather joins selections of the same files and times, each of which has one span, ascending by shard.
func gather(selections []selection) (files []fileRead) {
	type part struct {
		of      shard.ID
		span    metric.Interval
		durable uint64
	}
	known := map[part]int{}
	for i := range selections {
		p := &selections[i]
		key := part{of: p.shard.ID(), span: p.spans[0], durable: p.durable}
		at, joins := known[key]
		isMasked := p.extent.Masks(p.metric)
		if !joins || isMasked || len(files[at].metrics.ids) == fewMax || files[at].isRecent(key.span) {
			// Chunks in memory are found by metric, and so are masks.
			if !isMasked {
				known[key] = len(files)
			}
			at, files = len(files), append(files, fileRead{selection: *p})
			files[at].ids, files[at].metrics.all = nil, true
		}
		file, id := &files[at], p.metric
		file.metrics.all = file.metrics.all && p.all()
		if !slices.Contains(file.metrics.ids, id) {
			file.metrics.ids = append(file.metrics.ids, id)
		}
		file.ids, file.of = append(file.ids, p.ids...), append(file.of, i)
	}
	slices.SortStableFunc(files, func(a, b fileRead) int { return cmp.Compare(a.shard.ID(), b.shard.ID()) })
	for i := range files {
		slices.Sort(files[i].ids)
		files[i].ids = slices.Compact(files[i].ids)
		slices.Sort(files[i].metrics.ids)
	}
	return files
}
