package otlp

import "unsafe"

const (
	// A pool allocates poolItemsFirst items at first, and then twice as many each time, until it has poolBytesMax. That
	// is also what it keeps between resources.
	poolItemsFirst = 16
	poolBytesMax   = 2 << 20
)

// pool is memory for the messages or lists of a resource, which the next resource reuses. A pool of messages uses take,
// and one of lists add and since.
type pool[T any] struct{ items []T }

// take returns a zero item that does not move.
func (p *pool[T]) take() *T {
	if len(p.items) == cap(p.items) {
		p.items = make([]T, 0, min(max(poolItemsFirst, 2*cap(p.items)), p.itemsMax()))
	}
	p.items = p.items[:len(p.items)+1]
	return &p.items[len(p.items)-1]
}

func (p *pool[T]) add(item T) { p.items = append(p.items, item) }

func (p *pool[T]) len() int { return len(p.items) }

// since returns the items that were added since len returned first.
func (p *pool[T]) since(first int) []T { return p.items[first:len(p.items):len(p.items)] }

func (p *pool[T]) reset() {
	clear(p.items)
	p.items = p.items[:0]
	if cap(p.items) > p.itemsMax() {
		p.items = nil
	}
}

func (p *pool[T]) itemsMax() int { return poolBytesMax / int(unsafe.Sizeof(*new(T))) }
