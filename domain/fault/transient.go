package fault

import (
	"context"
	"errors"
)

// IsTransient reports whether the same operation may succeed if it is retried soon. The first fault in err's chain
// decides; an error without one is transient if it is that of a context.
//
// DiskFull is not transient, because it lasts until somebody frees space. A caller that waits for that tests for it.
func IsTransient(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	}
	return e.kind == Unavailable || e.kind == Exhausted || e.kind == Timeout || e.kind == Canceled
}
