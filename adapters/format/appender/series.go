package appender

import (
	"encoding/binary"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Cache holds series and metadata between requests. It is safe for concurrent use.
type Cache struct {
	index    *seriescache.Index           // may be nil
	series   *seriescache.Cache           // by labels: those that the index does not hold
	tags     *seriescache.Of[metric.Tags] // by labels without the name, which many series share
	metadata *seriescache.Of[int64]       // by content: the hour for which it was last stored
}

// tagsKnownMax bounds the cached tag sets that new series can share.
const tagsKnownMax = 1 << 15

// NewCache returns an empty cache. With an index, the series of its batches may be lazy.
func NewCache(index *seriescache.Index) (*Cache, error) {
	series, err := seriescache.New(seriescache.Config{})
	if err != nil {
		return nil, err
	}
	tags, err := seriescache.NewOf(seriescache.Config{EntriesMax: tagsKnownMax}, func(metric.Tags) int { return 0 })
	if err != nil {
		return nil, err
	}
	metadata, err := seriescache.NewOf(seriescache.Config{
		EntriesMax: metadataKnownMax, BytesMax: metadataKnownBytesMax,
	}, func(int64) int { return 0 })
	return &Cache{index: index, series: series, tags: tags, metadata: metadata}, err
}

// AppendLabel appends a label to labels, for Batch.Series.
func AppendLabel[T string | []byte](labels []byte, name, value T) []byte {
	labels = append(binary.AppendUvarint(labels, uint64(len(name))), name...)
	return append(binary.AppendUvarint(labels, uint64(len(value))), value...)
}

// cutString splits the first length-prefixed string off labels.
func cutString[T string | []byte](labels T) (text, rest T) {
	length, n := binary.Uvarint([]byte(labels[:min(len(labels), binary.MaxVarintLen64)]))
	end := n + int(length)
	return labels[n:end], labels[end:]
}

// errNameless rejects a series without a metric name.
var errNameless = fault.Field(model.MetricNameLabel, "is missing or empty in a series", "the name of a metric")

// labelsFormat is the encoding that AppendLabel writes.
var labelsFormat = seriescache.NewFormat()

// Series returns the series with the given labels, as written by AppendLabel. Labels with empty values are ignored. The
// series is valid until Reset.
func (b *Batch) Series(labels []byte) (metric.Series, error) {
	if kept, ok := b.resolver.Copy(labels); ok {
		if series, ok := b.resolver.Find(kept, nil); ok {
			return series, nil
		}
	}
	series, err := b.known.ParseSeries(labels, nil)
	if err == nil {
		b.resolver.Add(labels, nil, series)
	}
	return series, err
}

// Cache returns the cache that the batch uses.
func (b *Batch) Cache() *Cache { return b.known }

// Index returns the index of the cache, which may be nil. Decoders use it for encodings of their own.
func (k *Cache) Index() *seriescache.Index { return k.index }

// ParseSeries implements metric.SeriesParser for labels as written by AppendLabel. It caches the series only if the
// index cannot hold it.
func (k *Cache) ParseSeries(labels, _ []byte) (metric.Series, error) {
	if series, ok := k.series.Get(labels); ok {
		return series, nil
	}
	series, err := k.newSeries(labels)
	if err == nil && (k.index == nil || !series.CanBeLazy()) {
		k.series.Put(labels, series)
	}
	return series, err
}

// internedSeries is like ParseSeries, but always caches the series, so that its handles compare equal.
func (k *Cache) internedSeries(labels []byte) (metric.Series, error) {
	if series, ok := k.series.Get(labels); ok {
		return series, nil
	}
	series, err := k.newSeries(labels)
	if err == nil {
		k.series.Put(labels, series)
	}
	return series, err
}

// newSeries parses labels.
func (k *Cache) newSeries(labels []byte) (metric.Series, error) {
	var name string
	tags := make([]byte, 0, len(labels))
	for rest := labels; len(rest) > 0; {
		var key, value []byte
		key, rest = cutString(rest)
		value, rest = cutString(rest)
		switch {
		case len(value) == 0:
		case string(key) != model.MetricNameLabel:
			tags = AppendLabel(tags, key, value)
		case name != "":
			return metric.Series{}, fault.Field(model.MetricNameLabel, "is given twice", "each label once")
		default:
			name = string(value)
		}
	}
	if name == "" {
		return metric.Series{}, errNameless
	}
	of, err := metric.New(name)
	if err != nil {
		return metric.Series{}, err
	}
	set, err := k.tagsOf(tags)
	if err != nil {
		return metric.Series{}, err
	}
	series, err := metric.NewSeries(of, set)
	if err != nil {
		return metric.Series{}, err
	}
	return series.Attach(&inbound.SeriesMemo{}), nil
}

// tagsOf converts labels to tags.
func (k *Cache) tagsOf(labels []byte) (metric.Tags, error) {
	if set, ok := k.tags.Get(labels); ok {
		return set, nil
	}
	text := string(labels) // All keys and values are substrings of it.
	var tags []metric.Tag
	for rest := text; rest != ""; {
		var tag metric.Tag
		tag.Key, rest = cutString(rest)
		tag.Value, rest = cutString(rest)
		tags = append(tags, tag)
	}
	set, err := metric.NewTags(tags)
	if err == nil {
		k.tags.PutString(text, set)
	}
	return set, err
}

// exemplarSeries returns the series that holds the exemplars of another series.
func (b *Batch) exemplarSeries(of metric.Series) (metric.Series, error) {
	b.buf = AppendLabel(b.buf[:0], model.MetricNameLabel, payload.ExemplarsMetric)
	b.buf = AppendLabel(b.buf, payload.MetricTag, of.Name().String())
	tags := of.Tags()
	for i := range tags.Len() {
		b.buf = AppendLabel(b.buf, tags.At(i).Key, tags.At(i).Value)
	}
	return b.known.internedSeries(b.buf)
}
