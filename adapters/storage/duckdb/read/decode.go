package read

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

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
