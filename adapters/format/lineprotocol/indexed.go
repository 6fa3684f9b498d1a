package lineprotocol

import (
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// indexFormat encodes a series as the prefix of its line and the key of its field, including the =.
var indexFormat = seriescache.NewFormat()

// seriesParser implements metric.SeriesParser for indexFormat.
type seriesParser struct{}

// ParseSeries implements metric.SeriesParser.
func (seriesParser) ParseSeries(prefix, key []byte) (metric.Series, error) {
	g, err := newGroup(prefix)
	if err != nil {
		return metric.Series{}, err
	}
	f, err := g.newField(key)
	return f.series, err
}

// indexedFields is like fields for a line whose group is not cached. It succeeds only if the line has numbers, the
// index has all their series, and the fields are well-formed. Otherwise the line must be read again with its group.
func (p *point) indexedFields(text []byte, i int, options Options) (end int, ok bool) {
	prefix, ok := p.resolver.Copy(p.prefix)
	for ok {
		i, ok = p.indexedField(prefix, text, i, options)
		if ok && (i == len(text) || text[i] != ',') {
			return i, len(p.values) > 0
		}
		i++
	}
	return 0, false
}

// indexedField reads the field that starts at from and returns the index after it.
func (p *point) indexedField(prefix, text []byte, from int, options Options) (end int, ok bool) {
	i, problem := fieldKey(text, from)
	if problem != nil {
		return 0, false
	}
	if isFirst := len(p.values)+p.stringCount == 0; isString(text[from:i-1], text, i, isFirst) {
		end, problem = p.skipString(text[from:i-1], text, i, options)
		return end, problem == nil
	}
	key, ok := p.resolver.Copy(text[from:i])
	if !ok || len(p.values) == metric.BatchSamplesMax {
		return 0, false
	}
	series, ok := p.resolver.Find(prefix, key)
	if !ok {
		return 0, false
	}
	value, end, problem := parseNumber(text, i)
	p.values = append(p.values, fieldValue{series: series, value: value})
	return end, problem == nil
}
