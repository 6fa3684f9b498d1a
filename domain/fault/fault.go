// Package fault defines the error type of the application. Each error has a kind, which adapters map to their protocol
// in one table, a machine-readable code and a human-readable message.
package fault

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Kind classifies an error by what its receiver can do about it.
type Kind uint8

// The kinds. Adapters map each of them in exactly one table (for HTTP: a status code).
const (
	// Internal is a bug or an unclassified failure. It is also the kind of every error from another package.
	Internal Kind = iota
	// Invalid is a request that can never succeed as it is written.
	Invalid
	// Unauthenticated is a request without valid credentials.
	Unauthenticated
	// Forbidden is a request that its credentials do not permit.
	Forbidden
	// NotFound names something that does not exist.
	NotFound
	// Conflict is a request that contradicts the current state of the system.
	Conflict
	// TooLarge exceeds a limit on size.
	TooLarge
	// Unsupported is a media type or encoding that is not understood.
	Unsupported
	// Unprocessable is a well-formed request that cannot be served, because of a limit or an overflow.
	Unprocessable
	// Exhausted is a request rejected because a limited resource is in use; it may be retried later.
	Exhausted
	// Unavailable means that there is no quorum, leader or node to serve the request; it may be retried.
	Unavailable
	// Timeout is a request that exceeded its deadline.
	Timeout
	// DiskFull is a write rejected because the disk is nearly full.
	DiskFull
	// Corrupt is stored data that fails its check; the replica that holds it must not serve.
	Corrupt
	// Canceled is a request that its caller canceled.
	Canceled
)

// Detail is a machine-readable field that accompanies an error's message.
type Detail struct {
	Name  string
	Value any
}

// Error is the one error type that leaves the application. It is immutable; the With methods return
// copies. Compare with errors.Is against a sentinel made by New (equal kind and code).
type Error struct {
	kind       Kind
	code       string
	message    string
	retryAfter time.Duration
	details    []Detail
	cause      error
}

// New returns an error of kind with a stable machine-readable code and a human-readable message that says what to do.
func New(kind Kind, code, message string) *Error {
	return &Error{kind: kind, code: code, message: message}
}

// Newf is New with a formatted message.
func Newf(kind Kind, code, format string, args ...any) *Error {
	return New(kind, code, fmt.Sprintf(format, args...))
}

// Wrap makes an error of kind that keeps cause for errors.Is and logs; clients do not
// see it.
func Wrap(cause error, kind Kind, code, message string) *Error {
	return &Error{kind: kind, code: code, message: message, cause: cause}
}

// Error implements error. It includes the cause, so it is for logs; clients are shown Message.
func (e *Error) Error() string {
	if e.cause != nil {
		return e.message + ": " + e.cause.Error()
	}
	return e.message
}

// Unwrap returns the cause, if any.
func (e *Error) Unwrap() error { return e.cause }

// Is reports whether target is a fault with the same kind and code.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.kind == e.kind && t.code == e.code
}

// Kind returns what class of error this is.
func (e *Error) Kind() Kind { return e.kind }

// Code returns the stable machine-readable code.
func (e *Error) Code() string { return e.code }

// Message returns the human-readable message, without the cause.
func (e *Error) Message() string { return e.message }

// RetryAfter returns how long a client should wait before it retries, or zero if unspecified.
func (e *Error) RetryAfter() time.Duration { return e.retryAfter }

// Details returns the machine-readable fields in the order they were added; callers must not change them.
func (e *Error) Details() []Detail { return e.details }

// WithRetryAfter returns a copy that advises clients to wait for d.
func (e *Error) WithRetryAfter(d time.Duration) *Error {
	c := *e
	c.retryAfter = d
	return &c
}

// WithDetail returns a copy with one more machine-readable field.
func (e *Error) WithDetail(name string, value any) *Error {
	c := *e
	c.details = append(slices.Clip(e.details), Detail{Name: name, Value: value})
	return &c
}

// WithKindAndMessage returns a copy with another kind and message.
func (e *Error) WithKindAndMessage(kind Kind, message string) *Error {
	c := *e
	c.kind, c.message = kind, message
	return &c
}

// WithCause returns a copy that keeps cause.
func (e *Error) WithCause(cause error) *Error {
	c := *e
	c.cause = cause
	return &c
}

// detailField is the detail that names the field of an error made by Field.
const detailField = "field"

// Field makes an Invalid error about one named input field; expected completes "expected …".
func Field(field, problem, expected string) *Error {
	field = omitMiddle(field, quotedBytesMax) // it may end in the key of a tag
	return New(Invalid, "invalid_argument", field+": "+Shorten(problem)+"; expected "+Shorten(expected)).
		WithDetail(detailField, field)
}

// WithFieldNames returns an error made by Field with its field renamed for the receiver; names maps internal field
// names to external ones. Other errors are returned unchanged.
func (e *Error) WithFieldNames(names map[string]string) *Error {
	i := slices.IndexFunc(e.details, func(d Detail) bool { return d.Name == detailField })
	if i < 0 {
		return e
	}
	field, _ := e.details[i].Value.(string)
	name, known := names[field]
	rest, leads := strings.CutPrefix(e.message, field+": ")
	if !known || !leads {
		return e
	}
	c := *e
	c.message = name + ": " + rest
	c.details = slices.Clone(e.details)
	c.details[i].Value = name
	return &c
}

// From returns the first fault in err's chain, or an Internal one that keeps err. From(nil) is nil.
func From(err error) *Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return Wrap(err, Internal, "internal", "internal error")
}

// KindOf returns the kind of the first fault in err's chain. Other errors, and nil, are Internal.
func KindOf(err error) Kind {
	if err == nil {
		return Internal
	}
	return From(err).Kind()
}
