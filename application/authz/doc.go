// Package authz restricts callers to the series that their inbound.Permission allows.
//
// Queries, Recorder, Administration and Health wrap the other use cases. Adapters receive only the wrappers, so no
// request bypasses them: queries are narrowed to the caller's series, samples of other series are rejected, and
// requests that concern all series are rejected as a whole. Requests of unrestricted callers pass through unchanged.
package authz
