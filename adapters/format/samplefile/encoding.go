package samplefile

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"errors"
	"io"
	"unicode/utf8"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/raftmetrics/raftmetrics/domain/fault"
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

// textEncoding is a file's character encoding and line ending.
type textEncoding struct {
	utf16       unicode.Endianness
	isUTF16     bool
	windows1252 bool // Windows-1252
	cr          bool // lines end with CR alone
}

// detectEncoding scans the input. It is decoded as Windows-1252 if it is not UTF-8; a mixture of both is an error.
func detectEncoding(in *bufio.Reader) (s textEncoding, err error) {
	head, err := in.Peek(peekBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return s, err
	}
	s.cr = bytes.IndexByte(head, '\r') >= 0 && bytes.IndexByte(head, '\n') < 0
	switch nul := bytes.IndexByte(head, 0); {
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}), nul == 1:
		s.utf16, s.isUTF16 = unicode.LittleEndian, true
		return s, nil
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}), nul == 0 && len(head) > 1 && head[1] != 0:
		s.utf16, s.isUTF16 = unicode.BigEndian, true
		return s, nil
	case nul >= 0 && !endsInQuotes(head[:nul]): // Some exporters pad label values with NUL.
		return s, invalid("the file is not text: it has a byte 0 at position %d", nul)
	}
	var wrong, wide int // lines of the first invalid and the first valid multi-byte UTF-8 character
	line, held, chunk := 1, 0, make([]byte, 64<<10)
	for err = nil; err == nil; {
		var n int
		if n, err = in.Read(chunk[held:]); err != nil && !errors.Is(err, io.EOF) {
			return s, err
		}
		text := chunk[:held+n]
		for len(text) > 0 && (err != nil || utf8.FullRune(text)) {
			size := 1
			switch c := text[0]; {
			case c == '\n':
				line++
			case c < utf8.RuneSelf:
			default:
				var r rune
				r, size = utf8.DecodeRune(text)
				if r == utf8.RuneError && size == 1 {
					wrong = cmp.Or(wrong, line)
				} else {
					wide = cmp.Or(wide, line)
				}
			}
			text = text[size:]
		}
		held = copy(chunk, text)
	}
	if wrong > 0 && wide == wrong {
		return s, invalid("line %d is only partly UTF-8; expected one encoding, so save the file as UTF-8", wrong)
	}
	if wrong > 0 && wide > 0 {
		return s, invalid("line %d is not UTF-8, but line %d is; expected one encoding", wrong, wide)
	}
	s.windows1252 = wrong > 0
	return s, nil
}

// endsInQuotes reports whether the last line of text has an unclosed double quote.
func endsInQuotes(text []byte) bool {
	line := text[bytes.LastIndexByte(text, '\n')+1:]
	return (bytes.Count(line, []byte(`"`))-bytes.Count(line, []byte(`\"`)))%2 == 1
}

// reader converts the input to UTF-8 without a byte order mark, with LF line endings.
func (s textEncoding) reader(in io.Reader) io.Reader {
	switch {
	case s.isUTF16:
		in = transform.NewReader(in, unicode.UTF16(s.utf16, unicode.UseBOM).NewDecoder())
	case s.windows1252:
		in = charmap.Windows1252.NewDecoder().Reader(in)
	default:
		in = transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	}
	if s.cr {
		return crReader{in}
	}
	return in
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
