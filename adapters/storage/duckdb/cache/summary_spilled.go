package cache

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/spill"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// spilledPart is the part of a spilled file that has the series of one metric. A Summary would need the file whenever
// it does not suffice, so all chunks become plain samples. Only short chunks are worth that memory.
type spilledPart struct {
	*spill.File
	first, last shardfile.Place
	chunks      int
	samples     int64
}

func spilledPartOf(f *spill.File, id catalog.MetricID) spilledPart {
	chunks, samples := f.SizeOf(id)
	return spilledPart{
		File: f, first: shardfile.PlaceOf(id, 0), last: shardfile.PlaceOf(id+1, 0) - 1,
		chunks: chunks, samples: samples,
	}
}

func (p spilledPart) suits(scan *Scan) bool {
	areChunksShort := p.samples <= pointsMax*int64(p.chunks)
	return areChunksShort && p.Generation() <= scan.Generation && selectedDivisor*len(scan.Series) >= p.chunks
}

func (p spilledPart) chunkCount() int { return p.chunks }

// estimateNeeded assumes that the blocks have equally many chunks, and that a series has one chunk.
func (p spilledPart) estimateNeeded(scan *Scan) int {
	ids := scan.Series
	begin, end := p.BlocksOf(p.first, p.last)
	beginNeeded, endNeeded := p.BlocksOf(
		shardfile.PlaceOf(scan.Metric, ids[0]), shardfile.PlaceOf(scan.Metric, ids[len(ids)-1]))
	return min(len(ids), p.chunks*(endNeeded-beginNeeded)/(end-begin))
}

func (p spilledPart) summariesSize(context.Context) (summariesSize, error) {
	return summariesSize{points: int(p.samples)}, nil
}

func (p spilledPart) summarize(ctx context.Context, size summariesSize) (*Summaries, error) {
	all := newSummaries(size)
	var samples chunk.Samples
	return all, p.EachBetween(p.first, p.last, func(c *shardfile.Chunk) error {
		if err := workload.YieldUntil(ctx, c.Count); err != nil {
			return err
		}
		return all.addPoints(c, &samples)
	})
}
