//go:build !clockoffset

package system

import "time"

// wall returns the wall-clock time.
func wall() time.Time { return time.Now() }
