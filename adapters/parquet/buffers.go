package parquet

import (
	"math/bits"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/memory"
)

var _ memory.Allocator = (*bufferPools)(nil)

// pageBuffers serves the library's readers, which would allocate and clear new buffers for each column of a row group.
var pageBuffers bufferPools

// bufferPools reuses buffers, without clearing them. Pool i has those of 2^i bytes.
type bufferPools [bits.UintSize]sync.Pool

func classOf(bytes int) int { return bits.Len(uint(max(bytes, 1) - 1)) }

// Allocate implements memory.Allocator.
func (p *bufferPools) Allocate(bytes int) []byte {
	class := classOf(bytes)
	if b, ok := p[class].Get().(*[]byte); ok {
		return (*b)[:bytes]
	}
	return make([]byte, bytes, 1<<class)
}

// Reallocate implements memory.Allocator.
func (p *bufferPools) Reallocate(bytes int, b []byte) []byte {
	if bytes <= cap(b) {
		return b[:bytes]
	}
	larger := p.Allocate(bytes)
	copy(larger, b)
	p.Free(b)
	return larger
}

// Free implements memory.Allocator.
func (p *bufferPools) Free(b []byte) {
	if class := classOf(cap(b)); cap(b) == 1<<class {
		p[class].Put(&b)
	}
}
