// Package intmath has the integer arithmetic that the standard library lacks.
package intmath

// GCD returns the greatest common divisor. That of 0 and b is b.
func GCD[T int64 | uint64](a, b T) T {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
