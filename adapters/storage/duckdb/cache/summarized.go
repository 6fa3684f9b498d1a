package cache

import (
	"context"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// scansBeforeSummaries is how often the chunks of a metric in a segment or file must be needed until they are
	// summarized, which costs about as much as one scan.
	scansBeforeSummaries = 2
	// A read of less than 1/selectedDivisor of the series finds its chunks faster than it skips the other summaries.
	selectedDivisor = 32
)

// Scan describes a read of recent chunks whose order does not matter.
type Scan struct {
	Owner      uint64 // see Key
	Metric     catalog.MetricID
	Series     []catalog.SeriesID // ascending
	Spans      metric.Intervals
	Generation uint64 // the last one that is read
	// WindowMicros is the width of the query's windows, or 0. A summary of a longer chunk saves nothing.
	WindowMicros int64
	// BytesMax bounds the summaries of the scan, if it has to compute some. With 0 it does not count as a scan.
	BytesMax int64
}

// Summarized is a segment or a spilled file with the summaries of a metric.
type Summarized struct {
	*Summaries
	Span    metric.Interval // a hull of the times of all samples
	segment *segment        // nil for a file, whose summaries are all plain samples
}

// Data returns the chunk of a summary. Nothing writes to the bytes up to its capacity.
func (s Summarized) Data(of *Summary) []byte { return shardfile.WithoutOrder(s.segment.chunk(of.head)) }

// summarizable has the chunks of one metric in a segment or a spilled file.
type summarizable interface {
	Number() uint64
	CountNeeded(of catalog.MetricID, chunks, threshold int) (isReached bool)

	// suits reports whether a scan may use the summaries, and gains by them.
	suits(scan *Scan) bool
	chunkCount() int
	// estimateNeeded estimates the chunks of a scan that their summaries would replace.
	estimateNeeded(scan *Scan) int
	summariesSize(ctx context.Context) (summariesSize, error)
	summarize(ctx context.Context, size summariesSize) (*Summaries, error)
}

// summaryBlock has the summaries of one metric in a shard, by the number of their segment or file. Those are immutable,
// so summaries are valid as long as a query finds them. The block refers to no segment, which it would keep in memory.
type summaryBlock map[uint64]*Summaries

func (b summaryBlock) Version() Version { return Version{} }

func (b summaryBlock) Bytes() (bytes int64) {
	for _, s := range b {
		bytes += s.bytes()
	}
	return bytes
}

// Summarize divides the chunks of a scan. It returns the segments and files whose summaries it has or computes, and r
// without those. The latter serves only this scan. Summarize may return spill.ErrLost.
func (c *Cache) Summarize(ctx context.Context, r *Recent, scan Scan) (found []Summarized, rest *Recent, _ error) {
	summarizer := c.newSummarizer(r, &scan)
	rest = &Recent{Version: r.Version, From: r.From}
	for _, s := range r.segments {
		if !slices.ContainsFunc(scan.Spans, s.times.Overlaps) {
			continue
		}
		part := s.partOf(scan.Metric)
		if part.first == part.end {
			continue
		}
		switch summaries, err := summarizer.summariesOf(ctx, part); {
		case err != nil:
			return nil, nil, err
		case summaries == nil:
			rest.segments = append(rest.segments, s)
		default:
			found = append(found, Summarized{Summaries: summaries, Span: s.times, segment: s})
		}
	}
	for _, f := range r.files {
		if !slices.ContainsFunc(scan.Spans, f.Times().Overlaps) {
			continue
		}
		part := spilledPartOf(f, scan.Metric)
		if part.chunks == 0 {
			continue
		}
		switch summaries, err := summarizer.summariesOf(ctx, part); {
		case err != nil:
			return nil, nil, err
		case summaries == nil:
			rest.files = append(rest.files, f)
		default:
			found = append(found, Summarized{Summaries: summaries, Span: f.Times()})
		}
	}
	return found, rest, nil
}

// summarizer finds or computes the summaries for one scan.
type summarizer struct {
	cache *Cache
	scan  *Scan
	key   Key
	kept  summaryBlock
	room  int64 // for further summaries
}

// newSummarizer drops the summaries of the segments and files that r no longer has.
func (c *Cache) newSummarizer(r *Recent, scan *Scan) *summarizer {
	key := Key{Owner: scan.Owner, Metric: scan.Metric, kind: summaries}
	cached := c.summariesOf(key)
	kept := make(summaryBlock, len(cached))
	keep := func(number uint64) {
		if known := cached[number]; known != nil {
			kept[number] = known
		}
	}
	for _, s := range r.segments {
		keep(s.Number())
	}
	for _, f := range r.files {
		keep(f.Number())
	}
	if len(kept) < len(cached) {
		c.putSummaries(key, kept)
	}
	room := min(scan.BytesMax, c.bytesMax/limitDivisor) - kept.Bytes()
	return &summarizer{cache: c, scan: scan, key: key, kept: kept, room: room}
}

// summariesOf returns the summaries of a part, or nil if the scan has to read the part's chunks.
func (s *summarizer) summariesOf(ctx context.Context, part summarizable) (*Summaries, error) {
	if !part.suits(s.scan) {
		return nil, nil
	}
	if known := s.kept[part.Number()]; known != nil || s.room <= 0 {
		return known, nil
	}
	// The count starts over, so concurrent scans do not summarize too, and evicted summaries have to be earned again.
	if !part.CountNeeded(s.scan.Metric, part.estimateNeeded(s.scan), scansBeforeSummaries*part.chunkCount()) {
		return nil, nil
	}
	computed, err := s.compute(ctx, part)
	if computed == nil || err != nil {
		return nil, err
	}
	s.kept[part.Number()] = computed
	s.cache.putSummaries(s.key, s.kept)
	s.room -= computed.bytes()
	return computed, nil
}

// compute returns the summaries of a part, or nil if there is no room.
func (s *summarizer) compute(ctx context.Context, part summarizable) (*Summaries, error) {
	size, err := part.summariesSize(ctx)
	if err != nil || size.bytes() > s.room {
		return nil, err
	}
	release, ok := s.cache.Reserve(size.bytes())
	if !ok {
		return nil, nil
	}
	defer release()
	return part.summarize(ctx, size)
}

func (c *Cache) summariesOf(key Key) summaryBlock {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.mu.blocks[key]
	if !ok {
		return nil
	}
	c.mu.recent.MoveToFront(e)
	found, _ := e.Value.(*entry)
	b, _ := found.block.(summaryBlock)
	return b
}

func (c *Cache) putSummaries(key Key, b summaryBlock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.mu.blocks[key]; ok {
		c.drop(e)
	}
	if len(b) > 0 && c.evictFor(b.Bytes()) {
		c.insert(key, maps.Clone(b))
	}
}

func (p metricPart) suits(scan *Scan) bool {
	return p.generation <= scan.Generation && selectedDivisor*len(scan.Series) >= p.end-p.first
}

func (p metricPart) estimateNeeded(scan *Scan) (chunks int) {
	hull, ids := scan.Spans.Hull(), scan.Series
	from, to, width := coarseTime(hull.From), coarseTime(hull.To), int64(coarseTime(scan.WindowMicros))
	for i := p.first; i < p.end; i++ {
		id := shardfile.SeriesAt(p.series[i])
		for len(ids) > 0 && ids[0] < id {
			ids = ids[1:]
		}
		if len(ids) == 0 || ids[0] != id {
			continue
		}
		for _, h := range p.heads[p.offsets[i]:p.offsets[i+1]] {
			fitsWindow := scan.WindowMicros == 0 || int64(h.to)-int64(h.from) <= width+1
			if fitsWindow && h.from <= to && h.to >= from {
				chunks++
			}
		}
	}
	return chunks
}

// HasFewSamples reports whether r has a span in memory, with about samplesMax samples of a metric or fewer. Estimates
// from a shard's runs cannot tell, since other metrics may have far more samples in each series.
func (r *Recent) HasFewSamples(of catalog.MetricID, span metric.Interval, samplesMax int) bool {
	if slices.ContainsFunc(r.files, func(f *spill.File) bool { return f.Times().Overlaps(span) }) {
		return false
	}
	for _, s := range r.segments {
		if s.times.Overlaps(span) {
			samplesMax -= s.partOf(of).estimateSamples()
		}
		if samplesMax < 0 {
			return false
		}
	}
	return true
}

// estimateSamples extrapolates from the heads of a few chunks.
func (p metricPart) estimateSamples() int {
	const probesMax = 32
	chunks, samples := p.chunkCount(), 0
	probes := min(chunks, probesMax)
	for i := range probes {
		k := p.offsets[p.first] + uint32(chunks*(2*i+1)/(2*probes))
		head, _ := chunk.HeadOf(shardfile.WithoutOrder(p.chunk(k))) // It was parsed before it was added.
		samples += head.Count
	}
	return samples * chunks / max(1, probes)
}

// Reaches reports whether r may have samples in a span.
func (r *Recent) Reaches(span metric.Interval) bool {
	for _, f := range r.files {
		if f.Times().Overlaps(span) {
			return true
		}
	}
	return slices.ContainsFunc(r.segments, func(s *segment) bool { return s.times.Overlaps(span) })
}
