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

// Known remembers series and metadata between requests. It is safe for concurrent use.
type Known struct {
	series   *seriescache.Cache           // by their labels
	spelled  *seriescache.Of[*spelling]   // by the digest of their labels as clients send them, see Batch.Spell
	tags     *seriescache.Of[metric.Tags] // by labels without the name: many series have the same
	metadata *seriescache.Of[int64]       // by its text: the hour for which it was stored last
}

// tagsKnownMax bounds the sets of tags that new series may share.
const tagsKnownMax = 1 << 15

// NewKnown returns an empty memory.
func NewKnown() (*Known, error) {
	series, err := seriescache.New(seriescache.Config{})
	if err != nil {
		return nil, err
	}
	spelled, err := seriescache.NewOf(seriescache.ForAllSeries(), func(s *spelling) int { return 2 * len(s.series.Key()) })
	if err != nil {
		return nil, err
	}
	spelled.OnEvicted(func(s *spelling) { s.next.Store(nil) })
	tags, err := seriescache.NewOf(seriescache.Config{EntriesMax: tagsKnownMax}, func(metric.Tags) int { return 0 })
	if err != nil {
		return nil, err
	}
	metadata, err := seriescache.NewOf(seriescache.Config{EntriesMax: metadataKnownMax, BytesMax: metadataKnownBytesMax}, func(int64) int { return 0 })
	return &Known{series: series, spelled: spelled, tags: tags, metadata: metadata}, err
}

// AppendLabel appends a label to labels, for Batch.Series.
func AppendLabel[T string | []byte](labels []byte, name, value T) []byte {
	labels = append(binary.AppendUvarint(labels, uint64(len(name))), name...)
	return append(binary.AppendUvarint(labels, uint64(len(value))), value...)
}

// takeText takes a text off labels.
func takeText[T string | []byte](labels T) (text, rest T) {
	length, n := binary.Uvarint([]byte(labels[:min(len(labels), binary.MaxVarintLen64)]))
	end := n + int(length)
	return labels[n:end], labels[end:]
}

// errNameless refuses series without a metric.
var errNameless = fault.Field(model.MetricNameLabel, "is missing or empty in a series", "the name of a metric")

// Series returns the series with labels, which AppendLabel has written. Labels without a value do not count.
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

// NewSeries is Series for callers that remember it themselves.
func (b *Batch) NewSeries(labels []byte) (metric.Series, error) {
	var name string
	tags := make([]byte, 0, len(labels))
	for rest := labels; len(rest) > 0; {
		var key, value []byte
		key, rest = takeText(rest)
		value, rest = takeText(rest)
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

// tagsOf returns labels as tags.
func (k *Known) tagsOf(labels []byte) (metric.Tags, error) {
	if set, ok := k.tags.Get(labels); ok {
		return set, nil
	}
	text := string(labels) // All keys and values are parts of it.
	var tags []metric.Tag
	for rest := text; rest != ""; {
		var tag metric.Tag
		tag.Key, rest = takeText(rest)
		tag.Value, rest = takeText(rest)
		tags = append(tags, tag)
	}
	set, err := metric.NewTags(tags)
	if err == nil {
		k.tags.PutText(text, set)
	}
	return set, err
}

// digest stands for the bytes with which a client names a series, which would be the largest part of what is kept of it. It has
// two hashes whose seeds stay in this process. That two of ten million spellings have the same one is as likely as 1 in 10^25.
type digest [16]byte

var digestSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func digestOf(bytes []byte) (d digest) {
	binary.LittleEndian.PutUint64(d[:8], maphash.Bytes(digestSeeds[0], bytes))
	binary.LittleEndian.PutUint64(d[8:], maphash.Bytes(digestSeeds[1], bytes))
	return d
}

// spelling is a series as a client names it. Clients send their series in the same order again and again, so it knows the one
// that followed it last, which is found without a search.
type spelling struct {
	digest digest
	series metric.Series
	next   atomic.Pointer[spelling] // nil once this one has left the cache, so that no chain of those stays in memory
}

// Spell remembers series for the bytes with which a client names it, so that they need not be decoded again. All bytes of a
// batch must be of the same protocol. No bytes are not remembered.
func (b *Batch) Spell(bytes []byte, series metric.Series) {
	if len(bytes) > 0 {
		s := &spelling{digest: digestOf(bytes), series: series}
		b.known.spelled.Put(s.digest[:], s)
	}
}

// Spelled returns the series that Spell has remembered for these bytes, and whether there is one.
func (b *Batch) Spelled(bytes []byte) (metric.Series, bool) {
	if len(bytes) == 0 {
		return metric.Series{}, false
	}
	before, d := b.spelled, digestOf(bytes)
	if before != nil {
		if next := before.next.Load(); next != nil && next.digest == d {
			b.spelled = next
			return next.series, true
		}
	}
	found, ok := b.known.spelled.Get(d[:])
	if b.spelled = found; !ok {
		return metric.Series{}, false
	}
	if before != nil {
		before.next.Store(found)
	}
	return found.series, true
}

// exemplars returns the series that has the exemplars of another one.
func (b *Batch) exemplars(of metric.Series) (metric.Series, error) {
	b.text = AppendLabel(b.text[:0], model.MetricNameLabel, payload.ExemplarsMetric)
	b.text = AppendLabel(b.text, payload.MetricTag, of.Name().String())
	tags := of.Tags()
	for i := range tags.Len() {
		b.text = AppendLabel(b.text, tags.At(i).Key, tags.At(i).Value)
	}
	return b.Series(b.text)
}
