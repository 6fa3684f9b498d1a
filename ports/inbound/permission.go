package inbound

import (
	"context"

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

// WithPermission returns a context for the requests of a caller. Every port enforces the permission.
func WithPermission(ctx context.Context, p Permission) context.Context {
	return context.WithValue(ctx, permissionKey{}, p)
}

// PermissionOf returns the caller's permission. Without one the caller may read and store all series.
func PermissionOf(ctx context.Context) Permission {
	p, _ := ctx.Value(permissionKey{}).(Permission)
	return p
}
