package response

import "sync"

const (
	// PieceBytes is the size of the pieces in which most long answers are sent.
	PieceBytes = 64 << 10
	// longTextBytes is the size of the pieces of answers that have a long text, so most of them are sent as a whole.
	longTextBytes = 512 << 10
	// longTextsMax bounds the long texts, because clients may read slowly. Further answers are sent in small pieces.
	longTextsMax = 16
	// slackBytes is the room for what is appended before a full piece is sent.
	slackBytes = 16 << 10
)

// longTexts are reused, because the system takes longer to hand out so much memory than it takes to fill it.
var longTexts = struct {
	used chan struct{}
	free sync.Pool // of *longText
}{used: make(chan struct{}, longTextsMax)}

type longText [longTextBytes + slackBytes]byte

// pieces are reused, too: a text that grows leaves five times its size as garbage.
var pieces = sync.Pool{New: func() any { return new(pieceText) }}

type pieceText [PieceBytes + slackBytes]byte

// textMemory returns the memory for the text of an answer of about so many bytes, and the size of the pieces in which to send
// it. The caller must call release when the text is sent.
func textMemory(bytes int) (text []byte, piece int, release func()) {
	if bytes > PieceBytes {
		select {
		case longTexts.used <- struct{}{}:
			long, reused := longTexts.free.Get().(*longText)
			if !reused {
				long = new(longText)
			}
			return long[:0], longTextBytes, func() {
				longTexts.free.Put(long)
				<-longTexts.used
			}
		default:
		}
	}
	short, _ := pieces.Get().(*pieceText)
	return short[:0], PieceBytes, func() { pieces.Put(short) }
}
