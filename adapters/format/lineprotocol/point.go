package lineprotocol

import (
	"bytes"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const lineForm = "measurement[,tag=value…] field=value[,field=value…] [timestamp]"

// point parses one line and holds its values. It is reused for the next line.
type point struct {
	prefix      []byte // measurement and tags, as written
	values      []fieldValue
	stringCount int      // skipped string fields
	stringKeys  [][]byte // their first few distinct keys
	at          metric.Timestamp
	nanos       uint16 // after at
	timed       bool
	innerLines  int // newlines inside strings

	resolver      *seriescache.Resolver
	created       fieldList // fields that are not in the line's group yet
	longKeysBytes int       // of the long series keys that were built for this request

	// These let most lines avoid the shared cache.
	last     *group             // group of the previous line
	lastFrom int                // position in last of the line's first field
	lastEnd  int                // position in last after the line's last field
	local    [localSlots]*group // groups of earlier lines, indexed by hash modulo localSlots
}

const (
	// localSlots is the number of groups that a decoder keeps outside the shared cache.
	localSlots = 2048
	// localBytesMax bounds the size of such a group.
	localBytesMax = 8 << 10
	// lineFieldsKeptMax bounds the memory that Reset keeps, in fields of a line.
	lineFieldsKeptMax = 4096
	// Each field repeats the tags of its line in its series key, so a small request could take gigabytes. Keys longer
	// than longKeyBytes may total longKeysBytesMax, which is more than one write allows.
	longKeyBytes     = 8 << 10
	longKeysBytesMax = 64 << 20
)

var errKeysTooLarge = fault.New(fault.TooLarge, "batch_too_large",
	"the names and tags of the batch are too large, counted once for each field; send smaller batches")

// fieldValue is one number of a line.
type fieldValue struct {
	series metric.Series
	value  float64
}

// release drops the references to the last line.
func (p *point) release() {
	clear(p.values)
	clear(p.created.fields)
	clear(p.stringKeys)
	p.begin()
	p.resolver.Reset()
	p.prefix, p.last, p.longKeysBytes = nil, nil, 0
	if cap(p.values) > lineFieldsKeptMax {
		p.values, p.created.fields = nil, nil
	}
}

// begin prepares for the next line.
func (p *point) begin() {
	p.values, p.timed, p.innerLines = p.values[:0], false, 0
	if len(p.created.fields) > 0 {
		p.created.fields, p.created.index = p.created.fields[:0], nil
	}
	if p.stringCount > 0 {
		p.stringCount, p.stringKeys = 0, p.stringKeys[:0]
	}
}

// read reads the line that starts at from. It returns the index of the line's end (its \n, or the end of text), or of
// the error.
func (p *point) read(cache *Cache, text []byte, from int, options Options) (end int, problem error) {
	p.begin()
	i := skipSpaces(text, from)
	switch {
	case i == len(text) || text[i] == '\n':
		return i, nil
	case text[i] == '\r':
		return lineEnd(text, i)
	case text[i] == '#':
		if length := bytes.IndexByte(text[i:], '\n'); length >= 0 {
			return i + length, nil
		}
		return len(text), nil
	}
	p.prefix, problem = prefixOf(text[i:])
	if problem != nil {
		return i, problem
	}
	fieldsFrom := skipSpaces(text, i+len(p.prefix))
	g, indexed := p.cachedGroup(cache), false
	if g == nil {
		end, indexed = p.indexedFields(text, fieldsFrom, options)
	}
	if g == nil && !indexed {
		p.begin()
		g, problem = p.newGroup(cache)
		if problem != nil {
			return i, problem
		}
	}
	if !indexed {
		end, problem = p.fields(cache, g, text, fieldsFrom, options)
		if problem != nil {
			return end, problem
		}
	}
	if len(p.created.fields) > 0 {
		p.cacheLocally(cache.Hash(p.prefix), p.last.with(p.created.fields))
		cache.Replace(p.prefix, p.last)
	}
	i = skipSpaces(text, end)
	if i < len(text) && text[i] != '\n' && text[i] != '\r' {
		i, problem = p.timestamp(text, i, options)
		if problem != nil {
			return i, problem
		}
		i = skipSpaces(text, i)
	}
	return lineEnd(text, i)
}

// prefixWindowBytes is how far to search for a space at first, so that input without spaces is not scanned to its end
// for every line.
const prefixWindowBytes = 512

// prefixOf returns the text up to the first space that is not escaped.
func prefixOf(text []byte) ([]byte, error) {
	end := -1
	for window := prefixWindowBytes; ; window *= 2 {
		part := text[:min(window, len(text))]
		for {
			length := bytes.IndexByte(part[end+1:], ' ')
			if length < 0 {
				break
			}
			// A backslash cannot be escaped, so one before a space always escapes the space.
			end += 1 + length
			if end == 0 || text[end-1] != '\\' {
				return text[:end], nil
			}
		}
		if len(part) == len(text) || bytes.IndexByte(part, '\n') >= 0 {
			return nil, fault.Field("line", "holds no fields", lineForm)
		}
	}
}

// cachedGroup returns the group of the line, or nil if it is not cached. It sets lastEnd to the likely position of the
// group's next field.
func (p *point) cachedGroup(cache *Cache) *group {
	prefix := p.prefix
	if p.last != nil && p.last.prefix == string(prefix) {
		return p.last
	}
	p.lastEnd = p.lastFrom
	hash := cache.Hash(prefix)
	local := &p.local[hash%localSlots]
	if *local != nil && (*local).prefix == string(prefix) {
		p.last = *local
		return p.last
	}
	g, known := cache.GetHashed(hash, prefix)
	if known {
		p.cacheLocally(hash, g)
	}
	return g
}

// newGroup builds the group of the line, without fields.
func (p *point) newGroup(cache *Cache) (*group, error) {
	if bytes.IndexByte(p.prefix, '\n') >= 0 {
		return nil, fault.Field("line", "holds no fields", lineForm)
	}
	g, err := newGroup(p.prefix)
	if err == nil {
		p.cacheLocally(cache.Hash(p.prefix), g)
	}
	return g, err
}

// cacheLocally keeps the group of the current line for later lines.
func (p *point) cacheLocally(hash uint64, g *group) {
	p.last = g
	if g.bytes > localBytesMax {
		g = nil
	}
	p.local[hash%localSlots] = g
}

// fields reads the fields that start at i and returns the index after the last one.
func (p *point) fields(cache *Cache, g *group, text []byte, i int, options Options) (end int, problem error) {
	// Most lines of a group have the same fields in the same order. A line with one field usually has the next field of
	// the group, or the same field as the previous line.
	guess := p.lastEnd
	if guess >= len(g.fields) {
		guess = 0
	}
	p.lastFrom = guess
	for first := true; ; first = false {
		var series metric.Series
		keyFrom := i
		if guess < len(g.fields) && startsWith(text, i, g.fields[guess].key) {
			series = g.fields[guess].series
			i += len(g.fields[guess].key)
			guess++
		} else {
			i, problem = fieldKey(text, i)
			if problem != nil {
				return i, problem
			}
			at, known := g.find(text[keyFrom:i], guess)
			if known {
				guess, series = at+1, g.fields[at].series
			}
			if first && known {
				p.lastFrom = at
			}
		}
		key := text[keyFrom : i-1]
		if isString(key, text, i, first) {
			i, problem = p.skipString(key, text, i, options)
			if problem != nil {
				return i, problem
			}
		} else {
			var value float64
			value, i, problem = parseNumber(text, i)
			if problem != nil {
				return i, problem
			}
			if series.IsZero() {
				series, problem = p.create(cache, text[keyFrom:keyFrom+len(key)+1])
				if problem != nil {
					return i, problem
				}
				g = p.last
			}
			if len(p.values) == metric.BatchSamplesMax {
				return i, metric.ErrTooManySamples
			}
			p.values = append(p.values, fieldValue{series: series, value: value})
		}
		if i == len(text) || text[i] != ',' {
			p.lastEnd = guess
			return i, nil
		}
		i++
	}
}

// startsWith reports whether text has prefix at i.
func startsWith(text []byte, i int, prefix string) bool {
	return len(text)-i >= len(prefix) && string(text[i:i+len(prefix)]) == prefix
}

// fieldKey reads the key that starts at i and returns the index after its =.
func fieldKey(text []byte, i int) (end int, problem error) {
	for end = i; end < len(text); end++ {
		switch text[end] {
		case '\\':
			if end+1 < len(text) && strings.IndexByte(tagEscaped, text[end+1]) >= 0 {
				end++
			}
		case '=':
			if end == i {
				return i, fault.Field("field", "has no key", "key=value")
			}
			return end + 1, nil
		case ' ', ',', '\n':
			return i, errNoValue(text[i:end])
		}
	}
	return len(text), errNoValue(text[i:])
}

func errNoValue(key []byte) error {
	return fault.Field("field "+quote(key), "has no value",
		"key=value, with commas, spaces and = in the key written \\, \\  and \\=")
}

// create returns the series of a field that is missing in the decoder's copy of the group. key includes its =. Another
// decoder may have added the field to the shared cache in the meantime.
func (p *point) create(cache *Cache, key []byte) (metric.Series, error) {
	if at, known := p.created.find(key, 0); known { // the same field twice on one line
		return p.created.fields[at].series, nil
	}
	if len(p.created.fields) == 0 { // once per line is enough
		prefix := []byte(p.last.prefix)
		hash := cache.Hash(prefix)
		if shared, known := cache.GetHashed(hash, prefix); known && shared != p.last {
			p.cacheLocally(hash, shared)
			if at, known := shared.find(key, 0); known {
				return shared.fields[at].series, nil
			}
		}
	}
	made, err := p.last.newField(key)
	if err != nil {
		return metric.Series{}, err
	}
	if size := len(made.series.Key()); size > longKeyBytes {
		p.longKeysBytes += size
	}
	if p.longKeysBytes > longKeysBytesMax {
		return metric.Series{}, errKeysTooLarge
	}
	p.resolver.Add(p.prefix, key, made.series)
	p.created.fields = append(p.created.fields, made)
	if p.created.needsIndex() {
		p.created.extendIndex()
	}
	return made.series, nil
}

// skipString skips the string value that starts at i.
func (p *point) skipString(key, text []byte, i int, options Options) (end int, problem error) {
	if options.RejectStrings {
		return i, fault.Field("field "+quote(key), "is a string, which strings=error rejects", "a number or a boolean")
	}
	for end = i + 1; end < len(text); end++ {
		switch text[end] {
		case '\\':
			end++
		case '\n':
			p.innerLines++
		case '"':
			end++
			if end < len(text) && !isValueEnd(text[end]) {
				return end, fault.Field("field "+quote(key), "has text after its string",
					"a comma, a space or the end of the line there")
			}
			p.stringCount++
			if len(p.stringKeys) < SkippedNamesMax && !slices.ContainsFunc(p.stringKeys, func(k []byte) bool {
				return bytes.Equal(k, key)
			}) {
				p.stringKeys = append(p.stringKeys, key)
			}
			return end, nil
		}
	}
	return len(text), fault.Field("field "+quote(key), "is an unterminated string",
		`a " after it, and " and \ in it written \" and \\`)
}

// skipSpaces returns the index of the first byte at or after i that is neither a space nor a tab.
func skipSpaces(text []byte, i int) int {
	for i < len(text) && (text[i] == ' ' || text[i] == '\t') {
		i++
	}
	return i
}

// lineEnd checks that the line ends at i, with \n, \r\n or the end of text.
func lineEnd(text []byte, i int) (int, error) {
	if i < len(text) && text[i] == '\r' {
		i++
	}
	if i == len(text) || text[i] == '\n' {
		return i, nil
	}
	return i, fault.Field("line", "has text after its end", lineForm)
}
