package otlp

import (
	"encoding/hex"
	"unicode/utf16"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// scanner prepares a body for the generated decoders, which allocate whatever it asks for and fail on invalid text. It
// counts what they will allocate, and replaces invalid text by question marks in place.
type scanner struct {
	parts, numbers int   // of the current resource
	listed         int   // numbers of the current list element, such as a data point
	points         int   // of the body
	repaired       bool  // text was replaced
	largest        int64 // memory of the largest resource so far, once decoded

	replaced digest // of all that was replaced
}

// Estimates of memory, including the growth of lists and maps.
const (
	partBytes   = 160 // a decoded message
	numberBytes = 24
	pointBytes  = 32 // the note that a data point was rejected
)

// endResource starts the counts of the next resource.
func (s *scanner) endResource() {
	s.largest = max(s.largest, int64(s.parts)*partBytes+int64(s.numbers)*numberBytes)
	s.parts = 0
	s.numbers = 0
}

// decodingBytes estimates the memory for decoding the scanned body, one resource at a time.
func (s *scanner) decodingBytes() int64 {
	s.endResource()
	return s.largest + int64(s.points)*pointBytes
}

// message scans an encoded message.
func (s *scanner) message(of *schema, data []byte, depth int) error {
	if depth > depthMax && len(data) > 0 {
		return errMalformed
	}
	f := fields{data: data}
	for f.next() {
		if f.tag>>3 >= uint64(len(of.fields)) {
			continue
		}
		switch field := &of.fields[f.tag>>3]; {
		case f.tag&7 == asBytes:
			if err := s.field(field, f.content(), depth); err != nil {
				return err
			}
		case field.isList:
			s.listed++
			s.numbers++
		}
		if s.parts >= PartsMax || s.numbers > NumbersMax || s.points > PointsMax {
			return ErrTooManyParts
		}
	}
	if f.isMalformed() {
		return errMalformed
	}
	return nil
}

// field scans the content of a length-delimited field.
func (s *scanner) field(field *fieldSchema, content []byte, depth int) error {
	switch {
	case field.message != nil && field.message.isAttribute && depth+2 <= depthMax && isValidString(content):
		s.parts += 2 // with its value
	case field.message != nil:
		s.parts++
		if field.isPoint {
			s.points++
		}
		if !field.isList {
			return s.message(field.message, content, depth+1)
		}
		outer := s.listed
		s.listed = 0
		err := s.message(field.message, content, depth+1)
		s.listed = outer
		return err
	case field.kind == protoreflect.StringKind:
		s.repair(content)
		if field.isList {
			s.parts++
		}
	case field.isList:
		// A packed list may come in several pieces, and the decoder copies the whole list for each of them.
		s.listed += packedLen(field.kind, content)
		s.numbers += s.listed
	}
	return nil
}

// isValidString reports whether an attribute is a shortAttribute with a string, and needs no repair. Its tags and
// lengths are ASCII, so it is valid UTF-8 if key and value are.
func isValidString(attribute []byte) bool {
	_, value, isShort := shortAttribute(attribute)
	return isShort && isString(value) && utf8.Valid(attribute)
}

// packedLen returns the length of a packed list. OTLP has lists of varints and of 8-byte numbers.
func packedLen(kind protoreflect.Kind, content []byte) (n int) {
	if kind != protoreflect.Uint64Kind {
		return len(content) / 8
	}
	for _, b := range content {
		if b < 0x80 {
			n++
		}
	}
	return n
}

// json scans a whole body. It leaves syntax errors to the decoder.
func (s *scanner) json(body []byte) error {
	const resourceDepth = 2 // {"resourceMetrics":[
	s.repair(body)
	var depth, resources int
	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '"':
			i = s.jsonString(body, i+1)
		case '{':
			depth++
			s.parts++
			s.points++ // any object may be one
		case '[':
			depth++
		case '}', ']':
			depth--
		case ',':
			s.numbers++
			if depth <= resourceDepth {
				resources++
				s.endResource()
			}
		}
		if s.parts > PartsMax || s.numbers > NumbersMax || s.points > PointsMax || resources >= resourcesMax {
			return ErrTooManyParts
		}
	}
	return nil
}

// escapeBytes is the length of \uXXXX.
const escapeBytes = 6

// jsonString returns the index of the quote that ends the string at i. It replaces halves of surrogate pairs, which
// JavaScript produces when it truncates a string.
func (s *scanner) jsonString(body []byte, i int) int {
	for ; i < len(body) && body[i] != '"'; i++ {
		if body[i] != '\\' {
			continue
		}
		switch r := escapedRune(body[i:]); {
		case !utf16.IsSurrogate(r):
		case utf16.DecodeRune(r, escapedRune(body[i+escapeBytes:])) != utf8.RuneError:
			i += escapeBytes
		default:
			copy(body[i+2:], "003f")
			s.repaired = true
			s.replaced = s.replaced.numbers(uint64(r))
		}
		i++
	}
	return i
}

// escapedRune returns the value of the \uXXXX that text begins with, or 0.
func escapedRune(text []byte) rune {
	var code [2]byte
	if len(text) < escapeBytes || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	if _, err := hex.Decode(code[:], text[2:escapeBytes]); err != nil {
		return 0
	}
	return rune(code[0])<<8 | rune(code[1])
}

// repair replaces each byte of text that is not valid UTF-8.
func (s *scanner) repair(text []byte) {
	if utf8.Valid(text) {
		return
	}
	s.repaired = true
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			s.replaced = s.replaced.numbers(uint64(text[0]))
			text[0] = '?'
		}
		text = text[size:]
	}
}
