package metric

import "fmt"

// SeriesParser parses series from the bytes in which a client sent them.
type SeriesParser interface {
	// ParseSeries returns the series that head and tail encode together. Equal bytes yield equal series.
	ParseSeries(head, tail []byte) (Series, error)
}

// LazySeries backs a handle of a series that is parsed only when its name, tags, key or hashes are needed. Most samples
// of known series are stored without them. Such a handle behaves like any other, except that it is not safe for
// concurrent use and is valid only as long as its LazySeries is unchanged.
type LazySeries struct {
	// Parser parses Head and Tail. It must have returned a series for them before, for which CanBeLazy holds.
	Parser     SeriesParser
	Head, Tail []byte
	// KeyBytesMax is an upper bound of the length of the key.
	KeyBytesMax int
	// Within identifies a Part that is known to have the series, or is 0. Part.Has sets and uses it.
	Within uint64

	data seriesData
}

// Handle returns a handle of the series that carries attached, as after Series.Attach.
func (l *LazySeries) Handle(attached any) Series {
	l.data = seriesData{attached: attached, lazy: l}
	return Series{data: &l.data}
}

// CanBeLazy reports whether a LazySeries may stand for s. Excluding the cluster's state here lets every write test
// for it without parsing.
func (s Series) CanBeLazy() bool { return !s.IsClusterState() }

// IsLazy reports whether s is the handle of a LazySeries.
func (s Series) IsLazy() bool { return s.data.lazy != nil }

// KeyBytesMax returns an upper bound of the length of the key, without parsing a lazy series.
func (s Series) KeyBytesMax() int {
	if s.data.key == "" {
		return s.data.lazy.KeyBytesMax
	}
	return len(s.data.key)
}

// parsed returns the complete data of s. No key is empty, so only an unparsed lazy series has none.
func (s Series) parsed() *seriesData {
	if s.data.key == "" {
		s.data.parse()
	}
	return s.data
}

func (d *seriesData) parse() {
	series, err := d.lazy.Parser.ParseSeries(d.lazy.Head, d.lazy.Tail)
	if err != nil {
		panic(fmt.Sprintf("metric: a series that was valid before cannot be parsed: %v", err))
	}
	from := series.parsed()
	d.name, d.tags, d.key, d.nameHash, d.keyHash = from.name, from.tags, from.key, from.nameHash, from.keyHash
}
