package metric

import (
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Series is one metric name with one set of tags. It is a small handle to shared immutable data:
// copy it freely. Two handles of the same series are equal by Key; they are == only when they come
// from the same NewSeries call (which an interning cache makes the usual case).
// The zero Series is not valid. Handles that decoders return for a write may be lazy; see LazySeries.
type Series struct{ data *seriesData }

type seriesData struct {
	name     Metric
	tags     Tags
	key      string
	nameHash uint64
	keyHash  uint64
	attached any
	lazy     *LazySeries // nil unless the data is part of one
}

// NewSeries builds a series; its canonical key must not exceed SeriesKeyBytesMax.
func NewSeries(name Metric, tags Tags) (Series, error) {
	if name.IsZero() {
		return Series{}, fault.Field("metric_name", "is empty", "a metric name")
	}
	s := UncheckedSeries(name, tags)
	if n := len(s.data.key); n > SeriesKeyBytesMax {
		return Series{}, fault.Field("tags", "make a series key of "+strconv.Itoa(n)+" bytes",
			"at most "+strconv.Itoa(SeriesKeyBytesMax)+" with the metric name")
	}
	return s, nil
}

// UncheckedSeries rebuilds a series from the name and tags of a valid one. It does not validate them. It keeps both, so
// tags must not change any more (see UncheckedTags).
func UncheckedSeries(name Metric, tags Tags) Series {
	key := canonicalKey(name, tags)
	return Series{data: &seriesData{
		name: name, tags: tags, key: key, nameHash: hashString(name.text), keyHash: hashString(key),
	}}
}

// Name returns the metric's name.
func (s Series) Name() Metric { return s.parsed().name }

// Tags returns the tags.
func (s Series) Tags() Tags { return s.parsed().tags }

// Key returns the canonical key: the name alone, or name{key="value",…} with keys in order. In names and keys the
// characters \ { } = , " are escaped by a backslash, in values \ and ". Different series have different keys, and
// ParseSeriesKey is its inverse.
func (s Series) Key() string { return s.parsed().key }

// NameHash returns a hash of the name that is the same on every machine and version.
func (s Series) NameHash() uint64 { return s.parsed().nameHash }

// KeyHash returns a hash of the key that is the same on every machine and version.
func (s Series) KeyHash() uint64 { return s.parsed().keyHash }

// Attach returns another handle of the series, which carries value as well. The value is not part of the series.
func (s Series) Attach(value any) Series {
	data := *s.parsed()
	data.attached, data.lazy = value, nil
	if n := len(data.name.text); data.key[:n] == data.name.text {
		// Such handles are long-lived, so share the name with the key.
		data.name.text = data.key[:n]
	}
	return Series{data: &data}
}

// Attached returns the value that was attached to this handle, or nil.
func (s Series) Attached() any { return s.data.attached }

// IsZero reports whether s is the zero Series.
func (s Series) IsZero() bool { return s.data == nil }

// Hash returns the hash of a name as NameHash does.
func (n Metric) Hash() uint64 { return hashString(n.text) }

// ParseSeriesKey rebuilds a series from its canonical key. It accepts exactly what Key returns. The series shares key's
// memory, so at high cardinality each costs little more than its key.
func ParseSeriesKey(key string) (Series, error) {
	p := keyParser{rest: key}
	name, err := New(p.text('{'))
	if err != nil {
		return Series{}, err
	}
	var tags []Tag
	if p.take('{') {
		for {
			k := p.text('=')
			if !p.take('=') || !p.take('"') {
				return Series{}, errSeriesKey(key)
			}
			v := p.text('"')
			if !p.take('"') {
				return Series{}, errSeriesKey(key)
			}
			tags = append(tags, Tag{Key: k, Value: v})
			if !p.take(',') {
				break
			}
		}
		if !p.take('}') {
			return Series{}, errSeriesKey(key)
		}
	}
	set, err := NewTags(tags)
	if err != nil {
		return Series{}, err
	}
	s, err := NewSeries(name, set)
	if err != nil {
		return Series{}, err
	}
	if p.rest != "" || s.Key() != key {
		return Series{}, errSeriesKey(key)
	}
	s.data.key = key
	return s, nil
}

func errSeriesKey(key string) error {
	return fault.Newf(fault.Invalid, "invalid_series_key",
		"series key %q is not canonical; expected name{key=\"value\",…}", key)
}

type keyParser struct{ rest string }

// text consumes up to an unescaped end character or the end of the input.
func (p *keyParser) text(end byte) string {
	i := strings.IndexByte(p.rest, end)
	if i < 0 {
		i = len(p.rest)
	}
	if text := p.rest[:i]; strings.IndexByte(text, '\\') < 0 {
		p.rest = p.rest[i:]
		return text
	}
	return p.unescape(end)
}

// unescape is the slow path of text, for input with backslashes.
func (p *keyParser) unescape(end byte) string {
	var b strings.Builder
	for i := 0; i < len(p.rest); i++ {
		c := p.rest[i]
		if c == end {
			p.rest = p.rest[i:]
			return b.String()
		}
		if c == '\\' && i+1 < len(p.rest) {
			i++
			c = p.rest[i]
		}
		b.WriteByte(c)
	}
	p.rest = ""
	return b.String()
}

func (p *keyParser) take(c byte) bool {
	if p.rest == "" || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

// hashString is FNV-1a (Fowler, Noll, Vo) followed by the 64-bit finalizer of MurmurHash3, which spreads its weak high
// bits. It decides placement, so it must never change.
func hashString(text string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
