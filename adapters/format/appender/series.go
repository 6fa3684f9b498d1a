package appender

import (
	"encoding/binary"
	"hash/maphash"
	"sync/atomic"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Cache holds series and metadata between requests. It is safe for concurrent use.
type Cache struct {
	series   *seriescache.Cache              // by labels
	encoded  *seriescache.Of[*encodedSeries] // by digest of the encoded labels; see Batch.CacheSeries
	tags     *seriescache.Of[metric.Tags]    // by labels without the name, which many series share
	metadata *seriescache.Of[int64]          // by content: the hour for which it was last stored
}

// tagsKnownMax bounds the cached tag sets that new series can share.
const tagsKnownMax = 1 << 15

// NewCache returns an empty cache.
func NewCache() (*Cache, error) {
	series, err := seriescache.New(seriescache.Config{})
	if err != nil {
		return nil, err
	}
	encoded, err := seriescache.NewOf(seriescache.ForAllSeries(), func(s *encodedSeries) int { return 2 * len(s.series.Key()) })
	if err != nil {
		return nil, err
	}
	encoded.OnEvicted(func(s *encodedSeries) { s.next.Store(nil) })
	tags, err := seriescache.NewOf(seriescache.Config{EntriesMax: tagsKnownMax}, func(metric.Tags) int { return 0 })
	if err != nil {
		return nil, err
	}
	metadata, err := seriescache.NewOf(seriescache.Config{EntriesMax: metadataKnownMax, BytesMax: metadataKnownBytesMax}, func(int64) int { return 0 })
	return &Cache{series: series, encoded: encoded, tags: tags, metadata: metadata}, err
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

// Series returns the series with the given labels, as written by AppendLabel. Labels with empty values are ignored.
func (b *Batch) Series(labels []byte) (metric.Series, error) {
	if series, ok := b.known.series.Get(labels); ok {
		return series, nil
	}
	series, err := b.NewSeries(labels)
	if err == nil {
		b.known.series.Put(labels, series)
	}
	return series, err
}

// NewSeries is like Series, for callers that cache the series themselves.
func (b *Batch) NewSeries(labels []byte) (metric.Series, error) {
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
	set, err := b.known.tagsOf(tags)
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

// digest replaces the encoded labels of a series, which would otherwise be the largest part of a cache entry.
//
// Risk: a digest is never verified against the labels, so after a collision this gateway would silently store the
// samples of one series in another. That is accepted because the digest is two 64-bit hashes whose random seeds never
// leave this process: a client cannot construct a collision, and the probability of one among ten million label sets
// is 1 in 10^25.
type digest [16]byte

var digestSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(bytes []byte) (d digest) {
	binary.LittleEndian.PutUint64(d[:8], maphash.Bytes(digestSeeds[0], bytes))
	binary.LittleEndian.PutUint64(d[8:], maphash.Bytes(digestSeeds[1], bytes))
	return d
}

// encodedSeries is a series identified by its labels as a client encodes them. Clients send their series in the same
// order every time, so each entry links to the one that last followed it, which saves a lookup.
type encodedSeries struct {
	digest digest
	series metric.Series
	next   atomic.Pointer[encodedSeries] // nil after eviction, so that no chain of evicted entries stays alive
}

// CacheSeries caches series under the labels as the client encoded them, so that they need not be decoded again. All
// encoded labels of a batch must use the same protocol. An empty key is not cached.
func (b *Batch) CacheSeries(bytes []byte, series metric.Series) {
	if len(bytes) > 0 {
		s := &encodedSeries{digest: digestOf(bytes), series: series}
		b.known.encoded.Put(s.digest[:], s)
	}
}

// CachedSeries returns the series that CacheSeries stored for these encoded labels, and whether there is one.
func (b *Batch) CachedSeries(bytes []byte) (metric.Series, bool) {
	if len(bytes) == 0 {
		return metric.Series{}, false
	}
	before, d := b.lastHit, digestOf(bytes)
	if before != nil {
		if next := before.next.Load(); next != nil && next.digest == d {
			b.lastHit = next
			return next.series, true
		}
	}
	found, ok := b.known.encoded.Get(d[:])
	if b.lastHit = found; !ok {
		return metric.Series{}, false
	}
	if before != nil {
		before.next.Store(found)
	}
	return found.series, true
}

// exemplarSeries returns the series that holds the exemplars of another series.
func (b *Batch) exemplarSeries(of metric.Series) (metric.Series, error) {
	b.buf = AppendLabel(b.buf[:0], model.MetricNameLabel, payload.ExemplarsMetric)
	b.buf = AppendLabel(b.buf, payload.MetricTag, of.Name().String())
	tags := of.Tags()
	for i := range tags.Len() {
		b.buf = AppendLabel(b.buf, tags.At(i).Key, tags.At(i).Value)
	}
	return b.Series(b.buf)
}
