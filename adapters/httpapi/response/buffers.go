package response

import "sync"

const (
	// PieceBytes is the size of the pieces in which most large responses are sent.
	PieceBytes = 64 << 10
	// largeBufferBytes is the piece size of responses that get a large buffer, so that most of them are sent at once.
	largeBufferBytes = 512 << 10
	// largeBuffersMax bounds the large buffers in use, because clients may read slowly. Further responses are sent in
	// small pieces.
	largeBuffersMax = 16
	// slackBytes is the spare capacity for bytes that are appended before a full piece is sent.
	slackBytes = 16 << 10
)

// largeBuffers are pooled, because allocating that much memory takes longer than filling it.
var largeBuffers = struct {
	used chan struct{}
	free sync.Pool // of *largeBuffer
}{used: make(chan struct{}, largeBuffersMax)}

type largeBuffer [largeBufferBytes + slackBytes]byte

// smallBuffers are pooled too, because a growing buffer leaves five times its size as garbage.
var smallBuffers = sync.Pool{New: func() any { return new(smallBuffer) }}

type smallBuffer [PieceBytes + slackBytes]byte

// acquireBuffer returns a buffer for a response of about the given size, and the size of the pieces in which to send
// it. The caller must call release once the response is sent.
func acquireBuffer(bytes int) (text []byte, piece int, release func()) {
	if bytes > PieceBytes {
		select {
		case largeBuffers.used <- struct{}{}:
			long, reused := largeBuffers.free.Get().(*largeBuffer)
			if !reused {
				long = new(largeBuffer)
			}
			return long[:0], largeBufferBytes, func() {
				largeBuffers.free.Put(long)
				<-largeBuffers.used
			}
		default:
		}
	}
	short, _ := smallBuffers.Get().(*smallBuffer)
	return short[:0], PieceBytes, func() { smallBuffers.Put(short) }
}
