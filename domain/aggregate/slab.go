package aggregate

// Queries with many groups would spend their time on one small allocation per group and window, so they allocate in
// bulk.

const (
	// slabMax bounds one allocation of a slab when the demand is unknown.
	slabMax = 256
	// slabKnownMax bounds one allocation when the demand is known, so that a huge result is not one block of memory.
	slabKnownMax = 1 << 16
)

// slab hands out slices of shared arrays. The zero slab at most doubles its memory with each allocation. Slices never
// move, and each keeps its whole array alive.
type slab[T any] struct {
	free     []T
	taken    int
	expected int // remaining demand, if known
}

// alloc returns an empty, non-nil slice with capacity exactly n, so that appending more reallocates it instead of
// overwriting its neighbor.
func (s *slab[T]) alloc(n int) []T {
	if s.free == nil || len(s.free) < n {
		s.free = make([]T, max(n, min(s.taken, slabMax), min(s.expected, slabKnownMax)))
	}
	s.taken += n
	s.expected -= n
	piece := s.free[:0:n]
	s.free = s.free[n:]
	return piece
}

// one returns a pointer to a new zero value.
func (s *slab[T]) one() *T { return &s.alloc(1)[:1][0] }
