package lineprotocol

import (
	"bytes"
	"maps"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// groupFieldsMax bounds the fields that a group caches. The series of further fields are built every time.
	groupFieldsMax = 1024
	// indexStep is how many fields are searched linearly before they are indexed.
	indexStep = 16
	// fieldOverheadBytes is the approximate memory of one field of a group, excluding its strings.
	fieldOverheadBytes = 128
	// valueField is the field whose metric has the name of the measurement alone.
	valueField = "value"
)

// Cache maps "measurement,tags", as clients send it, to its group.
type Cache = seriescache.Of[*group]

// NewCache returns an empty cache.
func NewCache(config seriescache.Config) (*Cache, error) {
	return seriescache.NewOf(config, func(g *group) int { return g.bytes })
}

// group holds the series that share "measurement,tags", by field. A cached group is immutable.
type group struct {
	prefix      string // as written
	measurement string
	tags        metric.Tags
	fieldList
	bytes int
}

// fieldList is a list of fields with an index of all but the last few.
type fieldList struct {
	fields []field
	index  map[string]int // position in fields by key; nil for a short list
}

// field is one field and the series that its samples belong to.
type field struct {
	key    string // as written, with the trailing =, which no key contains unescaped
	series metric.Series
}

// newGroup parses and validates prefix, the part of a line before the fields.
func newGroup(prefix []byte) (*group, error) {
	end := delimiter(prefix, ',')
	g := &group{prefix: string(prefix), measurement: measurementOf(prefix)}
	if g.measurement == "" {
		return nil, fault.Field("measurement", "is empty",
			"measurement[,tag=value…] field=value[,field=value…] [timestamp]")
	}
	var tags []metric.Tag
	for end < len(prefix) {
		if len(tags) == metric.TagsMax {
			return nil, seriescache.ErrTooManyTags
		}
		rest := prefix[end+1:]
		length := delimiter(rest, ',')
		equals := delimiter(rest[:length], '=')
		if equals == length {
			return nil, fault.Field("tag "+quote(rest[:length]), "is missing its value",
				"key=value, with commas, spaces and = in either written \\, \\  and \\=")
		}
		key, value := unescaped(rest[:equals], tagEscaped), rest[equals+1:length]
		if delimiter(value, '=') < len(value) {
			return nil, fault.Field("tags."+quote([]byte(key)), "holds an unescaped =", "= in a value written \\=")
		}
		tags = append(tags, metric.Tag{Key: key, Value: unescaped(value, tagEscaped)})
		end += 1 + length
	}
	var err error
	if g.tags, err = metric.NewTags(tags); err != nil {
		return nil, err
	}
	g.bytes = 4 * len(prefix)
	return g, nil
}

// find returns the position of the field with key, which includes its =. The search starts at guess.
func (l *fieldList) find(key []byte, guess int) (at int, found bool) {
	if l.index != nil {
		at, found = l.index[string(key)]
		if found {
			return at, true
		}
	}
	first := len(l.index)
	guess = max(guess, first)
	for n := range len(l.fields) - first {
		at = guess + n
		if at >= len(l.fields) {
			at -= len(l.fields) - first
		}
		if l.fields[at].key == string(key) {
			return at, true
		}
	}
	return 0, false
}

// needsIndex reports whether at least indexStep fields are not indexed yet.
func (l *fieldList) needsIndex() bool { return len(l.fields)-len(l.index) >= indexStep }

// extendIndex puts all fields into the index.
func (l *fieldList) extendIndex() {
	if l.index == nil {
		l.index = make(map[string]int, len(l.fields))
	}
	for i := len(l.index); i < len(l.fields); i++ {
		l.index[l.fields[i].key] = i
	}
}

// measurementOf returns the measurement in the prefix of a line.
func measurementOf(prefix []byte) string { return unescaped(prefix[:delimiter(prefix, ',')], ", ") }

// metricName returns the name of the metric of a field.
func metricName(measurement string, key []byte) string {
	name := unescaped(key, tagEscaped)
	if name == valueField {
		return measurement
	}
	return measurement + "_" + name
}

// newField builds a field. key is as written and includes its =.
func (g *group) newField(key []byte) (field, error) {
	name, err := metric.New(metricName(g.measurement, key[:len(key)-1]))
	if err != nil {
		return field{}, err
	}
	series, err := metric.NewSeries(name, g.tags)
	if err != nil {
		return field{}, err
	}
	return field{key: string(key), series: series.Attach(&inbound.SeriesMemo{})}, nil
}

// with returns a copy of the group with more fields.
func (g *group) with(more []field) *group {
	more = more[:min(len(more), groupFieldsMax-len(g.fields))]
	if len(more) == 0 {
		return g
	}
	grown := *g
	grown.fields = make([]field, 0, len(g.fields)+len(more))
	grown.fields = append(append(grown.fields, g.fields...), more...)
	for i := range more {
		grown.bytes += fieldOverheadBytes + 2*len(more[i].key) + len(more[i].series.Key())
	}
	if grown.needsIndex() { // not for every field, because copying the index takes linear time
		grown.index = maps.Clone(g.index)
		grown.extendIndex()
	}
	return &grown
}

// tagEscaped are the characters that a backslash escapes in tags and the keys of fields.
const tagEscaped = ", ="

// delimiter returns the index of the first unescaped end in text, or the length of text.
func delimiter(text []byte, end byte) int {
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) && strings.IndexByte(tagEscaped, text[i+1]) >= 0 {
			i++
		} else if text[i] == end {
			return i
		}
	}
	return len(text)
}

// unescaped returns text without the backslashes before characters in escaped. Other backslashes stay.
func unescaped(text []byte, escaped string) string {
	if bytes.IndexByte(text, '\\') < 0 {
		return string(text)
	}
	b := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) && strings.IndexByte(escaped, text[i+1]) >= 0 {
			i++
		}
		b = append(b, text[i])
	}
	return string(b)
}
