package system

import (
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
)

// AnonymousBytes returns the resident memory of this process that no file backs, or 0 if that is unknown.
func AnonymousBytes() int64 {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	var size, resident, shared int64 // in pages
	if _, err := fmt.Sscan(string(text), &size, &resident, &shared); err != nil {
		return 0
	}
	return (resident - shared) * int64(os.Getpagesize())
}

// FreeHeapBytes returns the free memory that Go's heap has not returned to the operating system.
func FreeHeapBytes() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}

// ReleaseFreeBytes collects garbage, and returns the free memory of all allocators to the operating system.
func ReleaseFreeBytes() {
	debug.FreeOSMemory()
	ReleaseForeignBytes()
}
