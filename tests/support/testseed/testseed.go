// Package testseed chooses the seed of random tests.
package testseed

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
)

// freshMax keeps fresh seeds short, and exact in JavaScript.
const freshMax = 1_000_000_000

// Get returns the environment variable SEED, which the Makefile sets, or without it a fresh seed. The caller prints it.
func Get() uint64 {
	text := os.Getenv("SEED")
	if text == "" {
		return 1 + rand.Uint64N(freshMax)
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("SEED is %q, want a positive integer", text))
	}
	return seed
}
