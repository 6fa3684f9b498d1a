package metric

import "cmp"

// escapes is the set of contexts in which a byte is escaped.
type escapes uint8

const (
	nameEscapes escapes = 1 << iota // in names and keys
	valueEscapes
)

// escaped is a lookup table, because it is consulted for every byte of every key.
var escaped = [256]escapes{
	'\\': nameEscapes | valueEscapes, '"': nameEscapes | valueEscapes,
	'{': nameEscapes, '}': nameEscapes, '=': nameEscapes, ',': nameEscapes,
}

func canonicalKey(name Metric, tags Tags) string {
	const usualBytesMax = 256 // on the stack
	return string(AppendSeriesKey(make([]byte, 0, usualBytesMax), name, tags))
}

// AppendSeriesKey appends the canonical key of a series to b, as Series.Key returns it.
func AppendSeriesKey(b []byte, name Metric, tags Tags) []byte {
	b = appendEscaped(b, name.text, nameEscapes)
	for i := range tags.sorted {
		t := &tags.sorted[i].tag
		if i == 0 {
			b = append(b, '{')
		} else {
			b = append(b, ',')
		}
		b = AppendTag(b, *t)
	}
	if len(tags.sorted) > 0 {
		b = append(b, '}')
	}
	return b
}

// AppendTag appends a tag to b as it stands in series keys.
func AppendTag(b []byte, t Tag) []byte {
	b = appendEscaped(b, t.Key, nameEscapes)
	b = append(b, `="`...)
	b = appendEscaped(b, t.Value, valueEscapes)
	return append(b, '"')
}

func appendEscaped(b []byte, text string, where escapes) []byte {
	plain := 0
	for i := range len(text) {
		if escaped[text[i]]&where != 0 {
			b = append(append(b, text[plain:i]...), '\\')
			plain = i
		}
	}
	return append(b, text[plain:]...)
}

// CompareSeriesKeys orders two series, given by their parts, by their canonical keys, without building the keys.
func CompareSeriesKeys(nameA Metric, tagsA Tags, nameB Metric, tagsB Tags) int {
	if nameA == nameB {
		return CompareTags(tagsA, tagsB)
	}
	return compareEscaped(nameA.text, nameB.text, nameEscapes, nameEnd(tagsA), nameEnd(tagsB))
}

// nameEnd returns the byte that follows the name in the key of a series with these tags, or 0, which no name contains,
// if the key ends there.
func nameEnd(tags Tags) byte {
	if tags.Len() == 0 {
		return 0
	}
	return '{'
}

// CompareTags orders two sets of tags by the canonical keys that they would give series of one metric, without building
// the keys.
func CompareTags(a, b Tags) int {
	for i := range min(len(a.sorted), len(b.sorted)) {
		ta, tb := &a.sorted[i].tag, &b.sorted[i].tag
		if order := compareEscaped(ta.Key, tb.Key, nameEscapes, '=', '='); order != 0 {
			return order
		}
		if order := compareEscaped(ta.Value, tb.Value, valueEscapes, '"', '"'); order != 0 {
			return order
		}
	}
	switch {
	case len(a.sorted) == 0 || len(b.sorted) == 0:
		return cmp.Compare(len(a.sorted), len(b.sorted)) // A bare name sorts before one with tags.
	default:
		return cmp.Compare(len(b.sorted), len(a.sorted)) // A comma comes before the closing brace.
	}
}

// compareEscaped compares two strings in their encoded form: escaped, and followed by endA and endB, which never occur
// unescaped in them.
func compareEscaped(a, b string, where escapes, endA, endB byte) int {
	if a == b {
		return 0
	}
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	ca, cb := encodedByteAt(a, i, where, endA), encodedByteAt(b, i, where, endB)
	if ca == cb { // Both are escaped.
		return cmp.Compare(a[i], b[i])
	}
	return cmp.Compare(ca, cb)
}

// encodedByteAt returns the first byte of the encoding of text[i], or end if i is past the end.
func encodedByteAt(text string, i int, where escapes, end byte) byte {
	switch {
	case i == len(text):
		return end
	case escaped[text[i]]&where != 0:
		return '\\'
	}
	return text[i]
}
