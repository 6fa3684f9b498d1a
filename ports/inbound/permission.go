package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Permission says which series a caller may read, and which it may store. The zero Permission is for all.
type Permission struct {
	Reads, Writes metric.Part
	// Name is that of the caller's token. Dashboards are shared with it.
	Name string
	// NoClusterState excludes the metrics that hold the cluster's monitoring state from Writes.
	NoClusterState bool
	// Admit counts samples that are to be stored, or returns an error of kind Exhausted. If nil, there is no limit.
	Admit func(samples int) error
}

// permissionKey is the key of a Permission in a context.
type permissionKey struct{}

// WithPermission returns a context for the requests of a caller. Every port enforces the permission, and rejects a
// read or write without one.
func WithPermission(ctx context.Context, p Permission) context.Context {
	return context.WithValue(ctx, permissionKey{}, p)
}

// ErrNoPermission is the error of a call whose context has no Permission. That is a bug of the adapter.
var ErrNoPermission = fault.New(fault.Internal, "internal", "the call has no permission; see inbound.WithPermission")

// PermissionOf returns the caller's permission, or ErrNoPermission.
func PermissionOf(ctx context.Context) (Permission, error) {
	p, ok := ctx.Value(permissionKey{}).(Permission)
	if !ok {
		return p, ErrNoPermission
	}
	return p, nil
}
