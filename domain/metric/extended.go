package metric

import "strings"

// The limits of format levels up to 3, which also allow no control characters in tag values but tabs and line breaks.
// Nodes of those levels reject a series that exceeds them, so such an extended series must not enter their logs.
const (
	basicNameBytesMax = 255 // of metric names and tag keys
	basicTagsMax      = 64
	basicKeyBytesMax  = 8 << 10
)

// BasicLimits describes the series that are not extended, for error messages.
const BasicLimits = "names of at most 255 bytes, at most 64 tags, 8 KiB in all, and no control characters"

// IsExtended reports whether the name exceeds the limit of format level 3.
func (n Metric) IsExtended() bool { return len(n.text) > basicNameBytesMax }

// IsExtended reports whether the series exceeds the limits of format level 3. It reads all tags.
func (s Series) IsExtended() bool {
	if s.IsLazy() {
		return false
	}
	tags := s.Tags()
	if s.Name().IsExtended() || tags.Len() > basicTagsMax || len(s.Key()) > basicKeyBytesMax {
		return true
	}
	for i := range tags.Len() {
		if tag := tags.At(i); len(tag.Key) > basicNameBytesMax || !isBasicValue(tag.Value) {
			return true
		}
	}
	return false
}

// isBasicValue reports whether format level 3 accepts the characters of a tag value.
func isBasicValue(value string) bool { return isPlain(value) || isPlain(breaks.Replace(value)) }

// breaks replaces tabs and line breaks.
var breaks = strings.NewReplacer("\t", " ", "\r", " ", "\n", " ")
