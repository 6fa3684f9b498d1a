package link

import (
	"errors"
	"fmt"
)

// Reason says why a connection was refused, in one word that both sides log.
type Reason string

// The reasons.
const (
	WrongCluster   Reason = "wrong_cluster"          // the ends belong to different clusters
	WrongKey       Reason = "wrong_key"              // the ends hold different keys or secrets
	WrongNode      Reason = "wrong_node"             // another node than expected answers at this address
	NotAMember     Reason = "not_a_member"           // the cluster has no such node, or knows it by another key
	Removed        Reason = "removed"                // the cluster's newest state has no such node
	WrongVersion   Reason = "wrong_version"          // the ends speak different versions
	NotAdopted     Reason = "not_adopted"            // the node belongs to no cluster yet
	AlreadyAdopted Reason = "already_adopted"        // the node to be adopted belongs to another cluster
	NoAdoption     Reason = "no_adoption"            // the node cannot be adopted: it has no secret
	NotServed      Reason = "not_served"             // the node accepts no connections of this purpose
	Busy           Reason = "busy"                   // too many connections, or the node is changing its identity
	Stopping       Reason = "stopping"               // the node is shutting down
	Malformed      Reason = "malformed"              // the other end breaks the protocol
	Rejected       Reason = "refused"                // a rule of the node, named in the message
	NotANode       Reason = "not_a_raftmetrics_node" // the server at the address is no RaftMetrics node
)

// RejectionError is the error of a connection that one end refuses. errors.Is compares refusals by their reasons.
type RejectionError struct {
	Reason  Reason
	Message string // for people; says what to do and holds no secret
	// Remote is true when the other end refused. It is not authenticated then.
	Remote bool
}

// Reject returns a refusal by this end.
func Reject(reason Reason, format string, args ...any) *RejectionError {
	return &RejectionError{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// Error implements error.
func (r *RejectionError) Error() string {
	by := "refused here"
	if r.Remote {
		by = "refused by the other node"
	}
	return by + " (" + string(r.Reason) + "): " + r.Message
}

// Is reports whether target is a refusal for the same reason.
func (r *RejectionError) Is(target error) bool {
	t, ok := target.(*RejectionError)
	return ok && t.Reason == r.Reason
}

// ReasonOf returns why err refused a connection; "" when err is not a refusal.
func ReasonOf(err error) Reason {
	if r, ok := errors.AsType[*RejectionError](err); ok {
		return r.Reason
	}
	return ""
}

func rejectionOf(err error) *RejectionError {
	if r, ok := errors.AsType[*RejectionError](err); ok {
		return r
	}
	return &RejectionError{Reason: Rejected, Message: err.Error()}
}
