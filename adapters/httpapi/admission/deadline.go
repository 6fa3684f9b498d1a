package admission

import (
	"context"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// RecordTimeoutMax is how long a small write may take once its body is read.
const RecordTimeoutMax = 4 * time.Second

// WriteMargin is the part of a connection's write timeout that covers reading the body and sending the response.
const WriteMargin = ReadTimeoutMax + 15*time.Second

// RecordTimeout returns how long a write of so many samples may take once its body is read.
func RecordTimeout(samples int) time.Duration {
	if samples < inbound.LargeWriteSamples {
		return RecordTimeoutMax
	}
	return inbound.LargeWriteWaitMax + RecordTimeoutMax + inbound.TransferTime(samples)
}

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
