package admission

import (
	"context"
	"net/http"
	"time"
)

// RecordTimeoutMax is how long a write may take once its body is read.
const RecordTimeoutMax = 4 * time.Second

// Bounded returns the request's context with a deadline: timeoutMax from now, or earlier if the client asked for it.
func Bounded(r *http.Request, asked, timeoutMax time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.Context(), Shorter(asked, timeoutMax))
}

// Shorter returns timeoutMax, or less if the client asked for it; asked is 0 if it did not.
func Shorter(asked, timeoutMax time.Duration) time.Duration {
	if asked == 0 {
		return timeoutMax
	}
	return min(asked, timeoutMax)
}
