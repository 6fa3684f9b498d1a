package outbound

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// CodeTimeout is the code of an error that only says that a deadline passed.
const CodeTimeout = "timeout"

// FaultOf returns err's fault, as fault.From does. In addition, it gives a bare context.DeadlineExceeded the kind
// Timeout and a bare context.Canceled the kind Canceled.
func FaultOf(err error) *fault.Error {
	known := (*fault.Error)(nil)
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, context.DeadlineExceeded):
		return fault.Wrap(err, fault.Timeout, CodeTimeout,
			"the deadline passed before there was a response; request less data or allow more time")
	case errors.Is(err, context.Canceled):
		return fault.Wrap(err, fault.Canceled, "canceled", "the request was canceled")
	}
	return fault.From(err)
}

// WaitError returns the error of a wait that ended because ctx did. That is late if ctx's deadline passed. If ctx was
// canceled it is ctx's cause, because then nobody knows whether the wait would have ended in time.
func WaitError(ctx context.Context, late *fault.Error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return late
	}
	return context.Cause(ctx)
}
