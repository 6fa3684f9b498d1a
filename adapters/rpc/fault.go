package rpc

import (
	"errors"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectproto"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// codes maps fault kinds to connect codes. Clients ignore the code and use the error detail instead.
var codes = map[fault.Kind]connect.Code{
	fault.Internal:        connect.CodeInternal,
	fault.Invalid:         connect.CodeInvalidArgument,
	fault.Unauthenticated: connect.CodeUnauthenticated,
	fault.Forbidden:       connect.CodePermissionDenied,
	fault.NotFound:        connect.CodeNotFound,
	fault.Conflict:        connect.CodeAborted,
	fault.TooLarge:        connect.CodeResourceExhausted,
	fault.Unsupported:     connect.CodeUnimplemented,
	fault.Unprocessable:   connect.CodeFailedPrecondition,
	fault.Exhausted:       connect.CodeResourceExhausted,
	fault.Unavailable:     connect.CodeUnavailable,
	fault.Timeout:         connect.CodeDeadlineExceeded,
	fault.DiskFull:        connect.CodeResourceExhausted,
	fault.Corrupt:         connect.CodeDataLoss,
	fault.Canceled:        connect.CodeCanceled,
}

// encodeFault converts err to a connect error with a code and a workerpb.Fault as its detail.
func encodeFault(err error) error {
	message := workerpb.NewFault(err)
	failed := connect.NewError(codes[fault.Kind(message.GetKind())], message.GetMessage())
	if detail, err := connectproto.NewErrorDetail(message); err == nil {
		return failed.WithDetail(detail)
	}
	return failed
}

// decodeFault returns the fault that another node responded with, or nil if err is not such a response.
func decodeFault(err error) *fault.Error {
	failed, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return nil
	}
	for _, detail := range failed.Details() {
		value, err := connectproto.UnmarshalErrorDetail(detail)
		if err != nil {
			continue
		}
		if message, ok := value.(*workerpb.Fault); ok {
			return message.Restore()
		}
	}
	return nil
}
