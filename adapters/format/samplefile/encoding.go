package samplefile

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"errors"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

const (
	// peekBytes is how much of a file is inspected to detect its type.
	peekBytes = 4 << 10
	// zstdWindowMax bounds the memory that a compressed file can demand.
	zstdWindowMax = 128 << 20
)

func invalid(format string, args ...any) error {
	return fault.Newf(fault.Invalid, "invalid_file", format, args...)
}

// binaries holds the magic numbers of binary files, with advice for the user.
var binaries = []struct{ magic, advice string }{
	{"PK\x03\x04", "is a spreadsheet or an archive; save the sheet as CSV, or unpack it"},
	{"\xd0\xcf\x11\xe0", "is a spreadsheet in an old format; save the sheet as CSV"},
	{"%PDF", "is a PDF; expected text"},
	{"SQLite format 3", "is a database; expected text"},
}

// decompress returns the content of a reader, decompressed if necessary.
func decompress(from io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(from, 64<<10)
	head, err := in.Peek(peekBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	var plain io.Reader
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		plain, err = gzip.NewReader(in)
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		var d *zstd.Decoder
		if d, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxWindow(zstdWindowMax)); err == nil {
			plain = d // without concurrency it has nothing to close
		}
	case bytes.HasPrefix(head, []byte("BZh")):
		plain = bzip2.NewReader(in)
	default:
		for _, b := range binaries {
			if bytes.HasPrefix(head, []byte(b.magic)) {
				return nil, invalid("the file %s", b.advice)
			}
		}
		return in, nil
	}
	if err != nil {
		return nil, invalid("the file looks compressed but cannot be decompressed: %v", err)
	}
	return bufio.NewReaderSize(plain, 64<<10), nil
}

// decode returns a file's content as UTF-8 without a byte order mark, with LF line endings. A mark overrides the named
// encoding, whose default is UTF-8.
func decode(raw io.Reader, name string) (*bufio.Reader, error) {
	named, err := htmlindex.Get(cmp.Or(name, "utf-8"))
	if err != nil {
		return nil, fault.Field("--encoding", "is "+quote(name), "a name such as windows-1252, shift_jis or utf-16le")
	}
	checked := &checkedText{line: 1}
	var decoder transform.Transformer = transform.Nop // That of UTF-8 would replace invalid bytes.
	if named != unicode.UTF8 {
		decoder, checked.encoding = named.NewDecoder(), name
	}
	if _, isCodePage := named.(*charmap.Charmap); isCodePage {
		decoder = transform.Chain(&utf8Rejecter{encoding: name}, decoder)
	}
	checked.Reader = transform.NewReader(raw, transform.Chain(unicode.BOMOverride(decoder), encoding.UTF8Validator))
	text := bufio.NewReaderSize(checked, 64<<10)
	head, err := text.Peek(peekBytes)
	if nul := bytes.IndexByte(head, 0); nul >= 0 && !endsInQuotes(head[:nul]) { // Exporters pad label values with NUL.
		return nil, invalid("the file is not text: it has a byte 0 at position %d; for UTF-16 without a byte order "+
			"mark, add --encoding utf-16le or utf-16be", nul)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if bytes.IndexByte(head, '\r') >= 0 && bytes.IndexByte(head, '\n') < 0 {
		return bufio.NewReader(crReader{text}), nil
	}
	return text, nil
}

// checkedText names the line of the first bytes that are no text in their encoding.
type checkedText struct {
	io.Reader

	encoding string // unless it is UTF-8
	line     int
	wideLine int // the first one with a character beyond ASCII, or 0
}

// Read implements io.Reader.
func (c *checkedText) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	if c.encoding != "" { // Decoders replace what they cannot read, which would merge series.
		if at := bytes.Index(b[:n], []byte(string(utf8.RuneError))); at >= 0 {
			return 0, invalid("line %d is not %s; expected the file's encoding in --encoding",
				c.line+bytes.Count(b[:at], []byte("\n")), c.encoding)
		}
	}
	if c.wideLine == 0 {
		if at := slices.IndexFunc(b[:n], isBeyondASCII); at >= 0 {
			c.wideLine = c.line + bytes.Count(b[:at], []byte("\n"))
		}
	}
	c.line += bytes.Count(b[:n], []byte("\n"))
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = c.notUTF8()
	}
	return n, err
}

// notUTF8 returns the stop at the current line. It offers no code page that would garble earlier lines.
func (c *checkedText) notUTF8() error {
	if c.wideLine > 0 && c.wideLine < c.line {
		return invalid("line %d is not UTF-8, but line %d is; correct the line, since --encoding applies to the "+
			"whole file", c.line, c.wideLine)
	}
	return stop(invalid("line %d is not UTF-8; name the file's encoding with --encoding", c.line),
		guess.NewChoice("for Western European text", "encoding", "windows-1252"),
		guess.NewChoice("for Central European text", "encoding", "windows-1250"))
}

func isBeyondASCII(b byte) bool { return b >= utf8.RuneSelf }

// utf8Rejecter copies its input, and fails at the end if all of it is UTF-8 and not just ASCII. A code page would
// decode that without an error, into other names and thus other series.
type utf8Rejecter struct {
	encoding           string
	isWide, isCodePage bool
}

// Reset implements transform.Transformer.
func (r *utf8Rejecter) Reset() { r.isWide, r.isCodePage = false, false }

// Transform implements transform.Transformer.
func (r *utf8Rejecter) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if !r.isCodePage {
		written, read, err = encoding.UTF8Validator.Transform(dst, src, atEOF)
		r.isCodePage = errors.Is(err, encoding.ErrInvalidUTF8)
	}
	if r.isCodePage {
		return transform.Nop.Transform(dst, src, atEOF)
	}
	r.isWide = r.isWide || slices.ContainsFunc(src[:read], isBeyondASCII)
	if err == nil && atEOF && r.isWide {
		err = invalid("the file is UTF-8, not %s; import it on its own, without --encoding", r.encoding)
	}
	return written, read, err
}

// endsInQuotes reports whether the last line of text has an unclosed double quote.
func endsInQuotes(text []byte) bool {
	line := text[bytes.LastIndexByte(text, '\n')+1:]
	return (bytes.Count(line, []byte(`"`))-bytes.Count(line, []byte(`\"`)))%2 == 1
}

// crReader reads CR as LF.
type crReader struct{ io.Reader }

// Read implements io.Reader.
func (r crReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	for i, c := range b[:n] {
		if c == '\r' {
			b[i] = '\n'
		}
	}
	return n, err
}
