//go:build clockoffset

package system

import (
	"os"
	"strings"
	"time"
	"unsafe"
)

// wall returns the wall-clock time, plus the duration in the file that CLOCK_OFFSET_FILE names, in whole seconds. Only
// tests build this, to simulate clock skew.
func wall() time.Time {
	now := time.Now()
	path := os.Getenv("CLOCK_OFFSET_FILE")
	if path == "" {
		return now
	}
	text, err := os.ReadFile(path)
	if err != nil {
		panic(err)
	}
	offset, err := time.ParseDuration(strings.TrimSpace(string(text)))
	if err != nil {
		panic(err)
	}
	// As when a real clock is set, the monotonic reading in now is unchanged. A time.Time begins with one bit that
	// marks that reading, 33 bits of seconds, and 30 bits of nanoseconds.
	*(*uint64)(unsafe.Pointer(&now)) += uint64(offset/time.Second) << 30
	return now
}
