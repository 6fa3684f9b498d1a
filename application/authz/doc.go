// Package authz keeps callers to their part of the series, which an inbound.Permission says.
//
// Questions, Recorder, Administration and Health stand in front of the other use cases. Adapters get only them, so no request
// passes them by: questions are asked about the caller's part, other samples are refused, and what cannot be
// divided is refused as a whole. For callers without limits they pass everything on.
package authz
