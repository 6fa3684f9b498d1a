package fleet

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// delayedChunksMax bounds what a delayLine holds.
const delayedChunksMax = 1024

// delayLine writes chunks in their order, each after its delay. Until the first delay it writes them directly.
type delayLine struct {
	to     io.Writer
	chunks chan delayedChunk
	writer sync.WaitGroup
}

type delayedChunk struct {
	data []byte
	due  time.Time
}

func (l *delayLine) write(data []byte, delay time.Duration) error {
	if l.chunks == nil && delay == 0 {
		_, err := l.to.Write(data)
		return err
	}
	if l.chunks == nil {
		l.chunks = make(chan delayedChunk, delayedChunksMax)
		l.writer.Go(func() {
			for c := range l.chunks {
				time.Sleep(time.Until(c.due))
				_, _ = l.to.Write(c.data) // The other direction notices that the connection has ended.
			}
		})
	}
	l.chunks <- delayedChunk{data: bytes.Clone(data), due: time.Now().Add(delay)}
	return nil
}

// drain returns once all chunks are written.
func (l *delayLine) drain() {
	if l.chunks != nil {
		close(l.chunks)
		l.writer.Wait()
	}
}
