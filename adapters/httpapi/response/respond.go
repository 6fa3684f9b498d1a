package response

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/klauspost/compress/gzip"
)

// Content types of responses.
const (
	ContentTypeJSON    = "application/json"
	ContentTypeParquet = "application/vnd.apache.parquet"
	contentTypeText    = "text/plain; charset=utf-8"
)

const (
	// compressBytesMin is the smallest response worth compressing; smaller ones fit in one packet anyway.
	compressBytesMin = 1400
	hexDigits        = "0123456789abcdef"
)

// ShortBytes is a buffer size that fits most short responses.
const ShortBytes = 256

var compressors sync.Pool // of *gzip.Writer

// compressor returns a gzip writer for w. The caller returns it to compressors.
func compressor(w io.Writer) *gzip.Writer {
	if z, ok := compressors.Get().(*gzip.Writer); ok {
		z.Reset(w)
		return z
	}
	z, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
	if err != nil {
		panic("gzip rejects its own constant: " + err.Error())
	}
	return z
}

// SendJSON sends a JSON body with a trailing newline, which reads better in terminals.
func (x *Exchange) SendJSON(r *http.Request, status int, body []byte) {
	x.Send(r, status, ContentTypeJSON, append(body, '\n'))
}

// SendValue sends a value encoded by encoding/json. It is slower than the append functions and meant for infrequent
// responses.
func (x *Exchange) SendValue(r *http.Request, status int, value any) error {
	body, err := AppendValue(nil, value)
	if err != nil {
		return err
	}
	x.SendJSON(r, status, body)
	return nil
}

// AppendValue appends a value encoded by encoding/json.
func AppendValue(b []byte, value any) ([]byte, error) {
	text := bytes.NewBuffer(b)
	encoder := json.NewEncoder(text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return b, fmt.Errorf("encode the response: %w", err)
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), nil
}

// Send sends body, compressed if the client accepts gzip and the body is large enough.
func (x *Exchange) Send(r *http.Request, status int, contentType string, body []byte) {
	if x.Pretty && contentType == ContentTypeJSON {
		body = new(Indenter).Append(make([]byte, 0, 2*len(body)), body)
	}
	long := len(body) >= compressBytesMin
	if !x.Begin(r, contentType, long) {
		// For other responses net/http adds the length itself, which is faster.
		if long || x.RejectedEarly || r.Method == http.MethodHead {
			x.Header().Set("Content-Length", strconv.Itoa(len(body)))
		}
		x.WriteHeader(status)
		if r.Method != http.MethodHead {
			_, _ = x.Write(body) // fails only when the client is gone
		}
		return
	}
	x.WriteHeader(status)
	w := compressor(x)
	if _, err := w.Write(body); err == nil {
		_ = w.Close()
	}
	compressors.Put(w)
}

// Begin sets the response headers except Content-Length, and reports whether the body must be compressed. long means
// that the body is large enough for compression.
func (x *Exchange) Begin(r *http.Request, contentType string, long bool) (compressed bool) {
	h := x.Header()
	h.Set("Content-Type", contentType)
	if !long || contentType == ContentTypeParquet { // Parquet is already compressed
		return false
	}
	h.Set("Vary", "Accept-Encoding")
	if r.Method == http.MethodHead || !acceptsGzip(r.Header.Values("Accept-Encoding")) {
		return false
	}
	h.Set("Content-Encoding", "gzip")
	return true
}

// acceptsGzip reports whether Accept-Encoding headers name gzip with a weight above zero.
func acceptsGzip(headers []string) bool {
	for _, header := range headers {
		for part := range strings.SplitSeq(header, ",") {
			coding, weight, weighted := strings.Cut(part, ";")
			if !strings.EqualFold(strings.TrimSpace(coding), "gzip") {
				continue
			}
			if !weighted {
				return true
			}
			_, q, ok := strings.Cut(strings.ToLower(strings.TrimSpace(weight)), "q=")
			v, err := strconv.ParseFloat(strings.TrimSpace(q), 64)
			return ok && err == nil && v > 0
		}
	}
	return false
}

// AppendText appends text as a JSON string and replaces invalid UTF-8 with U+FFFD. Runs without escapes, usually the
// whole string, are appended in one step.
func AppendText(b []byte, text string) []byte {
	b = append(b, '"')
	plain := 0 // start of the pending run
	for i := 0; i < len(text); {
		c := text[i]
		if c >= utf8.RuneSelf {
			r, size := utf8.DecodeRuneInString(text[i:])
			if r == utf8.RuneError {
				b = utf8.AppendRune(append(b, text[plain:i]...), r)
				plain = i + size
			}
			i += size
			continue
		}
		i++
		if c >= ' ' && c != '"' && c != '\\' && c != 0x7f {
			continue
		}
		b = append(b, text[plain:i-1]...)
		plain = i
		switch c {
		case '"', '\\':
			b = append(b, '\\', c)
		case '\n':
			b = append(b, '\\', 'n')
		default:
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xf])
		}
	}
	b = append(b, text[plain:]...)
	return append(b, '"')
}

// SendText sends one line of plain text.
func (x *Exchange) SendText(r *http.Request, status int, line string) {
	x.Send(r, status, contentTypeText, []byte(line+"\n"))
}

var _ http.ResponseWriter = (*Exchange)(nil)
