package admission

import (
	"bytes"
	"sync"
)

const (
	// headerMemoryMax bounds the memory of all large headers whose token has not been accepted. Beyond it the
	// connection with the largest is closed. Those up to headerMemoryFree are not large.
	headerMemoryMax, headerMemoryFree = 64 << 20, 128 << 10
	// Estimates of the memory that net/http needs: for a byte and a line of HTTP/1; for a byte of HTTP/2, which may
	// stand for a whole field; and at most for the fields of one request of HTTP/2.
	byteCost, lineCost, packedCost, blockCostMax = 4, 128, 64, 4 << 20

	// See RFC 9113.
	preface                         = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	frameHeaders, frameContinuation = 1, 9
)

// headerBudget enforces headerMemoryMax. net/http reads headers before anything can check a token, and limits only
// those of each request.
type headerBudget struct {
	mu struct {
		sync.Mutex
		large map[*limitedConn]int64
		total int64
	}
}

// charge adds to the memory of a connection, and returns the connection to close, if any.
func (b *headerBudget) charge(c *limitedConn, cost int64) (largest *limitedConn) {
	if cost == 0 || c.charged.Add(cost) <= headerMemoryFree {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(c)
	if b.mu.total <= headerMemoryMax {
		return nil
	}
	for other, charged := range b.mu.large {
		if charged > b.mu.large[largest] {
			largest = other
		}
	}
	return largest
}

func (b *headerBudget) release(c *limitedConn) {
	if c.charged.Swap(0) > headerMemoryFree {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.update(c)
	}
}

// update records the memory of a connection. The caller holds the lock.
func (b *headerBudget) update(c *limitedConn) {
	b.mu.total -= b.mu.large[c]
	delete(b.mu.large, c)
	if charged := c.charged.Load(); charged > headerMemoryFree {
		b.mu.large[c] = charged
		b.mu.total += charged
	}
}

// headerMeter finds the headers in the bytes that a client sends.
type headerMeter struct {
	matched int // bytes of the preface
	http1   bool
	frame   [9]byte // the head of the current frame of HTTP/2
	filled  int     // bytes of it
	left    int     // bytes of its payload
	block   int     // the cost of the current request's fields
}

// cost returns the memory for the headers in the next bytes. inBody is for HTTP/1, which has no frames.
func (m *headerMeter) cost(p []byte, inBody bool) int64 {
	if !m.http1 && m.matched < len(preface) {
		n := min(len(p), len(preface)-m.matched)
		m.http1 = string(p[:n]) != preface[m.matched:m.matched+n]
		m.matched += n
		p = p[n:]
	}
	switch {
	case !m.http1:
		return m.costOfFrames(p)
	case inBody:
		return 0
	}
	return int64(len(p)*byteCost + bytes.Count(p, []byte{'\n'})*lineCost)
}

func (m *headerMeter) costOfFrames(p []byte) (cost int64) {
	for len(p) > 0 {
		skipped := min(m.left, len(p))
		m.left -= skipped
		n := copy(m.frame[m.filled:], p[skipped:])
		m.filled += n
		p = p[skipped+n:]
		if m.filled < len(m.frame) {
			break
		}
		m.filled = 0
		m.left = int(m.frame[0])<<16 | int(m.frame[1])<<8 | int(m.frame[2])
		kind := m.frame[3]
		if kind == frameHeaders {
			m.block = 0
		}
		if kind == frameHeaders || kind == frameContinuation {
			more := min(m.left*packedCost, blockCostMax-m.block)
			m.block += more
			cost += int64(more)
		}
	}
	return cost
}
