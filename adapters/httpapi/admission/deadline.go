package admission

import (
	"context"
	"net/http"
	"time"
)

// RecordTimeoutMax is how long a write may take once its body is read.
const RecordTimeoutMax = 4 * time.Second

// Bounded returns the request's context with a timeout of timeoutMax, or less if the client requested it.
func Bounded(r *http.Request, requested, timeoutMax time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.Context(), Shorter(requested, timeoutMax))
}

// Shorter returns the requested timeout, capped at timeoutMax. Zero selects timeoutMax.
func Shorter(requested, timeoutMax time.Duration) time.Duration {
	if requested == 0 {
		return timeoutMax
	}
	return min(requested, timeoutMax)
}
