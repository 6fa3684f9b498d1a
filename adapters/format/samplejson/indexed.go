package samplejson

import (
	"bytes"
	"cmp"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// indexFormat encodes a series as its name without the quotes and its object of tags, both as the client wrote them.
var indexFormat = seriescache.NewFormat()

// indexedSeries looks up the series of d.cacheKey, whose name has nameBytes, in the index.
func (d *Decoder) indexedSeries(nameBytes int) (metric.Series, bool) {
	key, ok := d.resolver.Copy(d.cacheKey)
	if !ok {
		return metric.Series{}, false
	}
	return d.resolver.Find(key[:nameBytes], key[nameBytes+1:])
}

// seriesParser implements metric.SeriesParser for indexFormat.
type seriesParser struct{}

// ParseSeries implements metric.SeriesParser.
func (seriesParser) ParseSeries(name, tags []byte) (metric.Series, error) {
	f := fields{name: name, escaped: bytes.IndexByte(name, '\\') >= 0}
	if len(tags) > 0 {
		f.tags = tags
	}
	d := Decoder{scan: scanner{data: tags}}
	series, problem, err := d.series(&f)
	return series, cmp.Or(problem, err)
}
