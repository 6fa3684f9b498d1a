// Package authz restricts callers to the series that their inbound.Permission allows.
//
// Recorder, Administration and Health wrap the other use cases, and Reader is the only source of the query service that
// clients use. Adapters receive nothing else, so no request bypasses them: reads are narrowed to the caller's series,
// samples of other series are rejected, and requests that concern all series are rejected as a whole. Requests of
// unrestricted callers pass through unchanged.
package authz
