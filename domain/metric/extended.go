package metric

import "strings"

// The limits of basic series, which also have no control characters in tag values but tabs and line breaks. They decide
// the identity of stored series, such as OTLP's target_info, so they must not change.
const (
	basicNameBytesMax = 255 // of metric names and tag keys
	basicTagsMax      = 64
	basicKeyBytesMax  = 8 << 10
)

// IsExtended reports whether the series exceeds the limits of basic series. It reads all tags.
func (s Series) IsExtended() bool {
	tags := s.Tags()
	if len(s.Name().text) > basicNameBytesMax || tags.Len() > basicTagsMax || len(s.Key()) > basicKeyBytesMax {
		return true
	}
	for i := range tags.Len() {
		if tag := tags.At(i); len(tag.Key) > basicNameBytesMax || !isBasicValue(tag.Value) {
			return true
		}
	}
	return false
}

// isBasicValue reports whether a basic series may have the characters of a tag value.
func isBasicValue(value string) bool { return isPlain(value) || isPlain(breaks.Replace(value)) }

// breaks replaces tabs and line breaks.
var breaks = strings.NewReplacer("\t", " ", "\r", " ", "\n", " ")
