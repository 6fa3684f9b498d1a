package spool

import (
	"bytes"
	"context"
	"io"
	"sync"
	"time"
)

// queue is the part of one result that the client has not read. It has one writer and one sender.
type queue struct {
	owner        *Statements
	canceled     <-chan struct{}
	added, taken chan struct{} // signal a change of blocks; added is closed at the end of the result

	written int           // bytes, up to progressBytes
	waited  time.Duration // while these were written

	mu struct {
		sync.Mutex
		blocks    [][]byte
		heldBytes int64 // of all blocks but the first, so that a result advances when no memory is left
	}
}

// Write implements io.Writer. It blocks while the queue is full.
func (q *queue) Write(b []byte) (int, error) {
	for !q.push(b) {
		began := time.Now()
		select {
		case <-q.taken:
		case <-time.After(waitMax / 10):
		case <-q.canceled:
			return 0, context.Canceled
		}
		q.waited += time.Since(began)
		if q.waited >= waitMax && q.owner.active.Load() > q.owner.options.Slots {
			return 0, ErrSlowClient
		}
	}
	q.written += len(b)
	if q.written >= progressBytes {
		q.written = 0
		q.waited = 0
	}
	return len(b), nil
}

func (q *queue) push(b []byte) (fits bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if size := int64(len(b)); len(q.mu.blocks) > 0 {
		if q.mu.heldBytes+size > q.owner.options.BytesMax/ResultDivisor || !q.owner.take(size) {
			return false
		}
		q.mu.heldBytes += size
	}
	q.mu.blocks = append(q.mu.blocks, bytes.Clone(b))
	signal(q.added)
	return true
}

func (q *queue) pop() (block []byte, found bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.blocks) == 0 {
		return nil, false
	}
	block = q.mu.blocks[0]
	q.mu.blocks[0] = nil
	q.mu.blocks = q.mu.blocks[1:]
	if len(q.mu.blocks) > 0 {
		size := int64(len(q.mu.blocks[0]))
		q.mu.heldBytes -= size
		q.owner.release(size)
	}
	signal(q.taken)
	return block, true
}

func (q *queue) discard() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.owner.release(q.mu.heldBytes)
	q.mu.heldBytes = 0
	q.mu.blocks = nil
}

// send writes the blocks to the client, until the result ends.
func (q *queue) send(ctx context.Context, to io.Writer) error {
	for range q.added {
		for block, found := q.pop(); found; block, found = q.pop() {
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := to.Write(block); err != nil {
				return err
			}
		}
	}
	return nil
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
