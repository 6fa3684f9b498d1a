package link

import (
	"errors"
	"fmt"
)

// Reason is the code of a rejected connection, which both sides log.
type Reason string

// The reasons.
const (
	WrongCluster   Reason = "wrong_cluster"          // the ends belong to different clusters
	WrongKey       Reason = "wrong_key"              // the ends hold different keys or secrets
	WrongNode      Reason = "wrong_node"             // an unexpected node listens at this address
	NotAMember     Reason = "not_a_member"           // the cluster has no such node, or knows it by another key
	Removed        Reason = "removed"                // the latest cluster state has no such node
	WrongVersion   Reason = "wrong_version"          // the ends speak different versions
	NotAdopted     Reason = "not_adopted"            // the node belongs to no cluster yet
	AlreadyAdopted Reason = "already_adopted"        // the node to be adopted belongs to another cluster
	NoAdoption     Reason = "no_adoption"            // the node cannot be adopted: it has no secret
	NotServed      Reason = "not_served"             // the node accepts no connections of this purpose
	Busy           Reason = "busy"                   // too many connections, or the node is changing its identity
	Starting       Reason = "starting"               // the node is opening its data
	Stopping       Reason = "stopping"               // the node is shutting down
	Malformed      Reason = "malformed"              // the other end breaks the protocol
	Rejected       Reason = "refused"                // any other reason, given in the message
	NotANode       Reason = "not_a_raftmetrics_node" // the server at the address is not a RaftMetrics node
)

// RejectionError is the error for a connection that one end rejects. errors.Is compares rejections by their Reason.
type RejectionError struct {
	Reason  Reason
	Message string // human-readable advice; holds no secret
	// Remote is true if the other end rejected the connection. Such a rejection is not authenticated.
	Remote bool
	// OtherCluster is true if an adoption has the wrong key, and the ends belong to different clusters.
	OtherCluster bool
}

// Reject returns a rejection by this end.
func Reject(reason Reason, format string, args ...any) *RejectionError {
	return &RejectionError{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// Error implements error.
func (r *RejectionError) Error() string {
	by := "rejected here"
	if r.Remote {
		by = "rejected by the other node"
	}
	return by + " (" + string(r.Reason) + "): " + r.Message
}

// Is reports whether target is a rejection with the same reason.
func (r *RejectionError) Is(target error) bool {
	t, ok := target.(*RejectionError)
	return ok && t.Reason == r.Reason
}

// ReasonOf returns the reason of a rejection, or "" if err is not one.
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

// Advice implements outbound.AdviceError for a node whose release speaks another version of the protocol.
func (r *RejectionError) Advice() string {
	if r.Reason == WrongVersion {
		return r.Message
	}
	return ""
}
