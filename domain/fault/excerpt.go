package fault

import (
	"bytes"
	"strconv"
	"strings"
)

const (
	// excerptBytesMax bounds the length of an excerpt.
	excerptBytesMax = 64
	// quotedBytesMax is enough for ordinary names and parameters to be quoted whole.
	quotedBytesMax = 256
	// shortenedBytesMax is enough for the ordinary messages of parsers and of DuckDB.
	shortenedBytesMax = 2 << 10
)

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

// Quote is strconv.Quote for a client's value in a message. It omits the middle of a long one.
func Quote(value string) string { return strconv.Quote(omitMiddle(value, quotedBytesMax)) }

// Shorten bounds text that may contain a client's whole value, such as the message of a library. It keeps both ends,
// which say what is wrong.
func Shorten(text string) string { return omitMiddle(text, shortenedBytesMax) }

func omitMiddle(text string, bytesMax int) string {
	if len(text) <= bytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:bytesMax/2]+"…"+text[len(text)-bytesMax/2:], "")
}
