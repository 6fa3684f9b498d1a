// Package optional lets a read do without the archive, so that work on local days needs no store. The permission
// travels in the context of a call, on one node.
package optional

import (
	"context"
	"sync/atomic"
)

// Archive records whether reads have omitted archived days. The zero value is ready, and safe for concurrent use.
type Archive struct{ cause atomic.Pointer[error] }

type archiveKey struct{}

// Allow returns a context whose reads omit the archived days that they cannot read, and do not wait for a store that
// stalls. The caller must not present their results as complete if Omitted returns an error.
func (a *Archive) Allow(ctx context.Context) context.Context {
	return context.WithValue(ctx, archiveKey{}, a)
}

// Of returns the Archive of a context, or nil if its reads need all days.
func Of(ctx context.Context) *Archive {
	a, _ := ctx.Value(archiveKey{}).(*Archive)
	return a
}

// Omit records that days were omitted.
func (a *Archive) Omit(cause error) { a.cause.CompareAndSwap(nil, &cause) }

// Omitted returns the cause of the first omission, or nil.
func (a *Archive) Omitted() error {
	if cause := a.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}
