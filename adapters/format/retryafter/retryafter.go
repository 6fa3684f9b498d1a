// Package retryafter reads the Retry-After header of HTTP responses.
package retryafter

import (
	"math"
	"net/http"
	"strconv"
	"time"
)

// Parse returns the pause that a response asks for, or 0 if it has no valid header. A date is compared with the
// server's own clock, and gives a negative pause if it has passed.
func Parse(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 { // Chat services send fractions.
		return time.Duration(min(seconds, math.MaxUint32) * float64(time.Second))
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if now, err := http.ParseTime(header.Get("Date")); err == nil {
		return until.Sub(now)
	}
	return time.Until(until)
}
