package fault

import (
	"bytes"
	"strconv"
)

// excerptBytesMax bounds the length of an excerpt.
const excerptBytesMax = 64

// Excerpt returns the beginning of text as valid UTF-8, with quotes and control characters escaped.
func Excerpt(text []byte) string {
	cut := text[:min(len(text), excerptBytesMax)]
	quoted := strconv.Quote(string(bytes.ToValidUTF8(cut, []byte("?"))))
	inner := quoted[1 : len(quoted)-1]
	if len(text) > excerptBytesMax {
		inner += "…"
	}
	return inner
}
