package admission

import "testing"

func TestShorterQueriesEvictLongerOnes(t *testing.T) {
	const size = 4 * ReserveStepBytes
	f := func(budget *Bodies, length int64, want bool) {
		t.Helper()
		isAborted := false
		long, _ := budget.Admit(0, func() { isAborted = true })
		long.expect(2 * size)
		long.Reach(size)
		next, _ := budget.Admit(0, func() {})
		next.expect(length)
		if _, got := next.Reach(1); got != want || isAborted != want {
			t.Errorf("a body of %d bytes got memory: %v, by an eviction: %v, want %v", length, got, isAborted, want)
		}
	}
	f(NewReadBodies(size), size, true)
	f(NewReadBodies(size), 2*size, false)
	f(NewBodies(size, nil), size, false)
}
