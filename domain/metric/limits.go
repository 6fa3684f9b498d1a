package metric

import "github.com/raftmetrics/raftmetrics/domain/fault"

// Limits on what a sample may carry. They are part of the documented API.
const (
	// NameBytesMax bounds a metric name, in bytes of UTF-8.
	NameBytesMax = 4 << 10
	// TagsMax bounds the number of tags of one series.
	TagsMax = 500
	// TagKeyBytesMax bounds a tag key, in bytes of UTF-8.
	TagKeyBytesMax = NameBytesMax
	// SeriesKeyBytesMax bounds the canonical key of a series, in bytes.
	SeriesKeyBytesMax = 128 << 10
	// BatchSamplesMax bounds the samples of one write.
	BatchSamplesMax = 100_000
	// SeriesPerShardMax bounds the active series of one shard, by default.
	SeriesPerShardMax = 1_000_000
	// EndedSeriesPerShardMax bounds the ended series of one shard, by default.
	EndedSeriesPerShardMax = 20_000_000
)

// ErrTooManySamples is returned for a write of more than BatchSamplesMax samples.
var ErrTooManySamples = fault.Newf(fault.TooLarge, "too_many_samples",
	"the batch holds more than %d samples; send it in parts", BatchSamplesMax).WithDetail("limit", BatchSamplesMax)
