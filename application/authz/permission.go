package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Unrestricted is the permission of the node's own work, such as rules and scrapes, which concerns all series.
var Unrestricted = inbound.Permission{}

// errRestricted rejects a request that concerns all series.
var errRestricted = fault.New(fault.Forbidden, "missing_scope",
	"this request is about all series, and the token is restricted to some of them; use one without a pattern")

// permissionOf returns the permission that an internal caller has named, or else that of the context.
func permissionOf(ctx context.Context, named *inbound.Permission) (inbound.Permission, error) {
	if named != nil {
		return *named, nil
	}
	return inbound.PermissionOf(ctx)
}

// isUnrestricted reports whether p allows reading and writing all series.
func isUnrestricted(p inbound.Permission) bool { return p.Reads.IsAll() && p.Writes.IsAll() }

// requireUnrestricted returns an error unless the caller may read and write all series.
func requireUnrestricted(ctx context.Context) error {
	p, err := inbound.PermissionOf(ctx)
	if err == nil && !isUnrestricted(p) {
		return errRestricted
	}
	return err
}
