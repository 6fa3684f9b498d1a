package otlp

import (
	"encoding/binary"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// knownBytesMax bounds each half of a key in the Cache.
const knownBytesMax = 2 << 10

// Cache has the series of number points by their encoded attributes, so that these need not be decoded. The key begins
// with everything else that the labels depend on. It is safe for concurrent use.
//
// A series enters it only when it is parsed, which the index of series makes rare. So if there are more series than
// fit, the excess costs just a lookup more.
type Cache = seriescache.Of[knownSeries]

// NewCache returns an empty cache.
func NewCache() (*Cache, error) {
	config := seriescache.Config{BytesMax: seriescache.FrontBytesMax}
	return seriescache.NewOf(config, func(k knownSeries) int { return 2 * len(k.series.Key()) })
}

// knownSeries has everything that a Decoder derives from the attributes of a number point.
type knownSeries struct {
	series     metric.Series
	size       labelSize
	hash       uint64 // see seriesHash
	probeHash  uint64
	attributes digest // only of a delta
}

// lookup is the search of the Cache for the number points of one metric.
type lookup struct {
	key        []byte
	prefixLen  int         // of the part of key that the points share; 0 if they are not looked up
	found      knownSeries // of the current data point, if isKnown
	isKnown    bool
	shouldKeep bool // the current data point, under key
}

// beginLookups prepares the lookups for the current metric.
func (d *Decoder) beginLookups(name string) {
	l := &d.lookup
	l.prefixLen = 0
	if d.options.Known == nil || d.repaired || d.hasLabelsByPoint() {
		return
	}
	var flags byte
	for i, isSet := range [...]bool{
		d.isDelta, d.names.UTF8Allowed, d.names.PreserveMultipleUnderscores,
		d.options.Translation.LabelNameUnderscoreSanitization,
	} {
		if isSet {
			flags |= 1 << i
		}
	}
	l.key = appender.AppendLabel(append(l.key[:0], flags), name, "")
	if d.isDelta {
		l.key = binary.LittleEndian.AppendUint64(l.key, uint64(d.stream))
	}
	for _, labels := range [...][]label{d.fixed, d.promotedOfPoint()} {
		l.key = binary.AppendUvarint(l.key, uint64(len(labels)))
		for _, one := range labels {
			if len(l.key)+len(one.name)+len(one.value) > knownBytesMax {
				return
			}
			l.key = appender.AppendLabel(l.key, one.name, one.value)
		}
	}
	l.prefixLen = len(l.key)
}

// findSeries looks up the series of p. Unless it is known, it decodes the attributes of p.
func (d *Decoder) findSeries(p *metrics.NumberDataPoint) error {
	l := &d.lookup
	encoded := encodedAttributes(p)
	if l.prefixLen > 0 && len(p.GetAttributes()) == 0 && len(encoded) <= knownBytesMax {
		l.key = append(l.key[:l.prefixLen], encoded...)
		l.found, l.isKnown = d.options.Known.Get(l.key)
		l.shouldKeep = !l.isKnown
	}
	if l.isKnown {
		return nil
	}
	return d.messages.decodeAttributes(p)
}

// keepSeries adds the series of the current data point to the Cache, if it was missing there and has been parsed.
func (d *Decoder) keepSeries(name string, p *metrics.NumberDataPoint, series metric.Series) {
	if !d.lookup.shouldKeep || series.IsLazy() {
		return
	}
	k := knownSeries{series: series, size: d.labelSize(), hash: d.seriesHash(name), probeHash: d.probeHash(name)}
	if d.isDelta {
		k.attributes = d.attributesDigest(p)
	}
	d.options.Known.Put(d.lookup.key, k)
}

// endPoint forgets what findSeries has found.
func (l *lookup) endPoint() {
	l.isKnown = false
	l.shouldKeep = false
}
