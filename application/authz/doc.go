// Package authz restricts callers to the series that their inbound.Permission allows.
//
// Recorder, Administration and Health wrap the other use cases, and Reader is the only source of the query service that
// clients use. Adapters receive nothing else, so no request bypasses them: reads are narrowed to the caller's series,
// samples of other series are rejected, and requests that concern all series are rejected as a whole. Requests of
// unrestricted callers pass through unchanged.
//
// A call without a permission gets inbound.ErrNoPermission, except from Health. Adapters put that of the token into the
// context, and internal callers name theirs with Reader.As and Recorder.As. Requests between nodes do not pass here:
// the gateway has restricted them.
package authz
